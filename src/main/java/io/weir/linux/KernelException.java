package io.weir.linux;

import java.util.Optional;
import java.util.regex.Pattern;

/** A failed kernel or libbpf call. The message has the operation, the errno, advice, and the end of libbpf's log. */
public final class KernelException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** The message includes only the last lines of the verifier log, which give the reason for a rejection. */
    private static final int LINES_IN_MESSAGE = 24;

    private static final Pattern FAILED_PROGRAM = Pattern.compile("prog '(\\w+)': BPF program load failed");

    private final int errno;
    private final String log;

    /** Describes a failed operation, such as "attach weir_xdp to eth0". The errno's sign is ignored; 0 means none. */
    public KernelException(String operation, int errno) {
        this(operation, errno, "");
    }

    /** @param log the output of libbpf and the verifier, of any length */
    public KernelException(String operation, int errno, String log) {
        super(message(operation, errno, log));
        this.errno = Math.abs(errno);
        this.log = log;
    }

    /** Returns the errno as a positive number, or 0 if there is none. */
    public int errno() {
        return errno;
    }

    public String errorName() {
        return Errno.of(errno).name();
    }

    public Errno.Category category() {
        return Errno.of(errno).category();
    }

    /** The complete output of libbpf and the verifier; may be empty. */
    public String log() {
        return log;
    }

    /** Returns the name of the BPF program that failed to load; empty for any other failure. */
    public Optional<String> program() {
        return FAILED_PROGRAM.matcher(log).results().findFirst().map(match -> match.group(1));
    }

    private static String advice(Errno error, String log) {
        if (log.contains("Failed to bump RLIMIT_MEMLOCK")) {
            return "CAP_BPF is missing: " + PermissionAdvice.MISSING;
        }
        return error.number() == Errno.EPERM
                ? PermissionAdvice.advice(PermissionAdvice.hasCapabilities())
                : error.advice();
    }

    private static String message(String operation, int errno, String log) {
        StringBuilder text = new StringBuilder(operation).append(" failed");
        if (errno != 0) {
            Errno error = Errno.of(errno);
            String advice = advice(error, log);
            text.append(": ").append(error.name()).append(advice.isEmpty() ? "" : " (" + advice + ")");
        }
        String[] lines = log.strip().split("\n");
        for (int i = Math.max(0, lines.length - LINES_IN_MESSAGE); i < lines.length; i++) {
            if (!lines[i].isBlank()) {
                text.append("\n  ").append(lines[i].stripTrailing());
            }
        }
        return text.toString();
    }
}
