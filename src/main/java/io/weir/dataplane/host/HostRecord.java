package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Libc;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.LockFile;
import io.weir.linux.files.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An undo log of Weir's changes to interfaces and sysctls. Each change is logged before it is made, so {@code weir
 * detach} can undo it even after a crash.
 */
public final class HostRecord {

    private static final String NAMESPACE = "namespace";

    public static final String CLSACT = "clsact";

    /** A reboot undoes the logged changes anyway, so the log is kept in {@code /run}. */
    private static final Path DIRECTORY = OwnFiles.RUN_DIR.resolve("data-paths");

    /** The file size limit. It is ten times what a host with thousands of interfaces needs. */
    private static final int MAX_BYTES = 16 << 20;

    /** Matches a valid interface name. It excludes "/", "." and "..", because names are used in paths. */
    static final String INTERFACE_REGEX = "(?!\\.{1,2}(/|$))[^/:\\s]{1,15}";

    private static final Logger LOG = LoggerFactory.getLogger(HostRecord.class);

    private static final LockFile HOST_LOCK =
            new LockFile(OwnFiles.RUN_DIR.resolve("data-paths.lock"), OwnFiles.RUN_DIR.resolve("host.lock"));

    private final PinDirectory pins;
    private final LineFile file;
    private final List<Entry> entries = new ArrayList<>();

    /**
     * One change to the host, for example to a sysctl.
     *
     * @param subject the name of the changed object
     * @param oldValue the object's value before the change
     */
    public record Entry(String kind, String subject, String oldValue) {}

    public HostRecord(Path pinPath) {
        this.pins = new PinDirectory(pinPath);
        String name = pins.root().toString().substring(1).replace("%", "%25").replace("/", "%2f");
        this.file = new LineFile(DIRECTORY.resolve(name), OwnFiles.FOR_ALL, MAX_BYTES);
        try {
            file.read()
                    .orElse("")
                    .lines()
                    .map(line -> line.split("\t", -1))
                    .filter(parts -> parts.length == 3)
                    .map(parts -> new Entry(parts[0], parts[1], parts[2]))
                    .filter(this::isValid)
                    .forEach(entries::add);
        } catch (IOException e) {
            throw new DataplaneException("cannot read " + file.path() + ": " + e.getMessage(), 0, e);
        }
    }

    /** Entries are validated because Weir later acts on them as root. */
    private boolean isValid(Entry entry) {
        boolean isValid = switch (entry.kind()) {
            case NAMESPACE -> entry.subject().matches("[0-9]{1,20}");
            case Sysctls.KIND -> Sysctls.isValid(entry);
            case OwnedInterfaces.KIND ->
                entry.subject().matches(INTERFACE_REGEX) && entry.oldValue().matches("[0-9]{1,9}");
            case CLSACT -> entry.subject().matches(INTERFACE_REGEX);
            case DelayInterfaces.KIND -> DelayInterfaces.isValid(this, entry);
            default -> true; // an unknown kind of entry, from another Weir version; this version never acts on it
        };
        if (!isValid) {
            LOG.warn("{}: ignoring the invalid '{}' entry for '{}'", file.path(), entry.kind(), entry.subject());
        }
        return isValid;
    }

    public PinDirectory pins() {
        return pins;
    }

    public void requireSameNamespace() {
        if (namespace().filter(currentNamespace()::equals).isPresent()) {
            return;
        }
        Optional<String> hint = otherNamespaceHint();
        if (hint.isPresent()) {
            throw new DataplaneException(
                    "the data path under " + pins.root() + " " + hint.get() + ", or set another :pin-path", 0);
        }
        // This record was written in another network namespace, where Weir is no longer attached. Discard it.
        entries.clear();
        store();
    }

    /** If the data path is attached in another network namespace, returns advice on entering that namespace. */
    public Optional<String> otherNamespaceHint() {
        return namespace()
                .filter(cookie -> !cookie.equals(currentNamespace()))
                // A BPF link reports the interface index 0 if its interface was deleted.
                .filter(_ -> pins.links().values().stream()
                        .anyMatch(pin -> BpfLink.info(pin).interfaceIndex() != 0))
                .map(cookie -> "is attached in another network namespace: enter that namespace ("
                        + DataPathLocations.nsenterCommand(cookie).orElse("nsenter --net") + ")");
    }

    /** Records our network namespace, so that other Weir instances can find us. */
    public void open() {
        add(List.of(new Entry(NAMESPACE, currentNamespace(), "")));
    }

    public void close() {
        entries(NAMESPACE).forEach(this::remove);
    }

    public List<HostRecord> others() {
        return allPinPaths().stream()
                .filter(other -> !other.equals(pins.root()))
                .map(HostRecord::new)
                .filter(other ->
                        other.namespace().filter(currentNamespace()::equals).isPresent())
                .toList();
    }

    /**
     * Lists the directories in which Weir instances have pinned their BPF objects. Finds only those visible in this
     * mount namespace.
     */
    static List<Path> allPinPaths() {
        if (!Files.isDirectory(DIRECTORY)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            return files.map(file -> Path.of(
                            "/", PinDirectory.name(file).replace("%2f", "/").replace("%25", "%")))
                    .filter(Files::isDirectory)
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new DataplaneException("cannot read " + DIRECTORY + ": " + e.getMessage(), 0, e);
        }
    }

    public List<Entry> entries(String kind) {
        return entries.stream().filter(entry -> entry.kind().equals(kind)).toList();
    }

    Optional<Entry> find(String kind, String subject) {
        return entries.stream()
                .filter(entry -> entry.kind().equals(kind) && entry.subject().equals(subject))
                .findFirst();
    }

    public boolean has(String kind, String subject) {
        return find(kind, subject).isPresent();
    }

    /**
     * Records changes to the host. Call this before making them. If a setting is changed twice, only the first change
     * is recorded, because that entry holds the original value.
     */
    public void add(List<Entry> changes) {
        int oldSize = entries.size();
        for (Entry change : changes) {
            if (!has(change.kind(), change.subject())) {
                entries.add(change);
            }
        }
        if (entries.size() > oldSize) {
            store();
        }
    }

    public void remove(Entry entry) {
        if (entries.remove(entry)) {
            store();
        }
    }

    /** Returns the kernel's unique ID (cookie) of the recorded network namespace, as a decimal number. */
    Optional<String> namespace() {
        return entries(NAMESPACE).stream().map(Entry::subject).findFirst();
    }

    private static String currentNamespace() {
        return Long.toUnsignedString(Libc.networkNamespaceCookie());
    }

    private void store() {
        List<String> lines = entries.stream()
                .map(entry -> entry.kind() + "\t" + entry.subject() + "\t" + entry.oldValue())
                .toList();
        // Keep the temporary file outside DIRECTORY, where other processes treat every file as a HostRecord.
        Path temporary = DIRECTORY.resolveSibling(PinDirectory.name(file.path()) + ".new");
        KernelErrors.io("cannot write " + file.path(), () -> {
            if (lines.isEmpty()) {
                OwnFiles.remove(file.path());
            } else {
                OwnFiles.replaceVia(temporary, file.path(), lines, OwnFiles.FOR_ALL);
            }
        });
    }

    /**
     * Runs a task under a non-reentrant lock that all Weir instances on this host share. The lock protects the files in
     * which the instances record their changes to the host.
     */
    static synchronized <T> T withHostLock(Supplier<T> task) {
        try (LockFile.HeldLock _ = HOST_LOCK.lock()) {
            return task.get();
        } catch (IOException e) {
            throw new DataplaneException("cannot lock the data paths of this host: " + e.getMessage(), 0, e);
        }
    }
}
