// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.schema.Keyword;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The result of importing another load balancer's configuration: a Weir configuration, and notes on what differs. */
public final class Import {

    /** The ways in which Weir can behave differently from the original load balancer. */
    public enum Effect {
        /** Weir does not serve the old load balancer's status or error pages. */
        OWN_PAGE,
        /** Backends on this host will see the client's IP instead of the load balancer's. */
        CLIENT_ADDRESS,
        /** Weir may treat IPv4 clients differently than the original load balancer does. */
        IPV4_CLIENTS,
        /** The original load balancer and Weir may accept, refuse or route IPv6 clients differently. */
        IPV6_CLIENTS,
        /** Weir does not serve clients that run on the balancer's own host. */
        LOCAL_CLIENTS,
        /**
         * An SNI pattern matches more names in the original load balancer than in Weir. For example, *.example.com also
         * matches a.b.example.com there.
         */
        LONGER_NAMES,
        /** While a server is down, Weir treats clients differently than the original load balancer does. */
        SERVER_DOWN,
        /** The effect is unknown, because a configuration line could not be converted. */
        ANYTHING;

        static Effect clientsOf(IpAddress.Family family) {
            return family == IpAddress.Family.V4 ? IPV4_CLIENTS : IPV6_CLIENTS;
        }
    }

    /** Thrown if the imported file is unreadable, or is invalid even for the original load balancer. */
    public static final class UnreadableException extends Exception {

        private static final long serialVersionUID = 1;

        private final transient List<String> problems;

        UnreadableException(Collection<String> problems) {
            super(problems.iterator().next());
            this.problems = problems.stream().map(Forms::printable).toList();
        }

        public List<String> problems() {
            return problems;
        }
    }

    /**
     * The host on which the import runs.
     *
     * @param environment a function that looks up an environment variable
     * @param check a function that runs {@code weir check} on a text, and returns the errors by line (0 for the whole
     *     file)
     */
    public record Host(
            String name,
            Function<String, Optional<String>> environment,
            Function<String, Map<Integer, String>> check) {}

    /**
     * A keepalived configuration file, adapted for running with Weir.
     *
     * @param notifyFifo the value of Weir's {@code :vrrp-notify-fifo}, as EDN; empty if another program reads
     *     keepalived's FIFO
     * @param addresses the VIPs in the file
     * @param notes remarks for the operator, one line each
     */
    public record VrrpFile(String text, Optional<String> notifyFifo, List<IpAddress> addresses, List<String> notes) {}

    private static final int MAX_LINE_REFS = 12;

    private static final String UNKNOWN_FORMAT =
            "this does not look like a keepalived, HAProxy or nginx file; if it is one, specify the format with --from";

    private final Dialect dialect;
    final Draft draft;
    private final ImportedText text;
    private final Optional<VrrpFile> keepalived;

    private Import(Dialect dialect, Draft draft, ImportedText text, Optional<VrrpFile> keepalived) {
        this.dialect = dialect;
        this.draft = draft;
        this.text = text;
        this.keepalived = keepalived;
    }

    public static Import of(Path file, Optional<Dialect> format, Host host) throws UnreadableException {
        Draft draft = new Draft();
        try {
            List<String> lines = draft.files.lines(file);
            Dialect dialect = format.or(() -> Dialect.of(lines))
                    .orElseThrow(() -> new InvalidInput(new Line(file, 1), UNKNOWN_FORMAT));
            Optional<VrrpFile> keepalived = read(dialect, file, lines, host, draft);
            if (draft.remarks.errors.isEmpty()) {
                if (draft.services.isEmpty() && !draft.remarks.anyBreaks()) {
                    Directive wholeFile = draft.remarks.dummy(new Line(file, 1), "the whole file");
                    wholeFile.breaks(
                            "the file has no TCP or UDP service, so Weir would serve nothing; import the file that defines the services");
                }
                ImportedText text = new ImportedText(draft, file);
                text.disableInvalid(host.check());
                return new Import(dialect, draft, text, keepalived);
            }
        } catch (InvalidInput error) {
            draft.remarks.addError(error);
        } catch (IOException unreadable) {
            throw new UnreadableException(
                    List.of(file + " " + InputFiles.reason(unreadable) + "; name the balancer's main file"));
        }
        throw new UnreadableException(draft.remarks.errors);
    }

    private static Optional<VrrpFile> read(Dialect dialect, Path file, List<String> lines, Host host, Draft draft) {
        switch (dialect) {
            case HAPROXY ->
                new HaproxyFile(draft).read(new HaproxyReader(draft, host.environment()).sections(file, lines));
            case NGINX -> new NginxFile(draft, new NginxReader(draft, file).directives(lines)).read();
            case KEEPALIVED -> {
                KeepalivedReader reader = new KeepalivedReader(draft, host.name());
                List<Directive> directives = reader.directives(file, lines);
                new KeepalivedVirtualServers(draft).read(directives);
                return new VrrpText(draft, reader, directives).withoutIpvs();
            }
        }
        return Optional.empty();
    }

    public Dialect dialect() {
        return dialect;
    }

    /** Returns the text of Weir's configuration file, with the additional {@code settings} (values in EDN). */
    public String configuration(Map<String, String> settings) {
        return text.text(settings);
    }

    /** Returns the imported keepalived configuration, adapted to work with Weir. Empty if it has no VRRP instance. */
    public Optional<String> keepalived() {
        return keepalived.map(VrrpFile::text);
    }

    /** Returns keepalived's configuration, adapted to Weir. Empty if VRRP is not used. */
    public Optional<VrrpFile> vrrp(Path hostFile, Host host) throws UnreadableException {
        if (dialect == Dialect.KEEPALIVED || !Files.exists(hostFile)) {
            return keepalived;
        }
        Draft hostDraft = new Draft();
        try {
            KeepalivedReader reader = new KeepalivedReader(hostDraft, host.name());
            List<Directive> directives = reader.directives(hostFile, hostDraft.files.lines(hostFile));
            Optional<VrrpFile> file = new VrrpText(hostDraft, reader, directives)
                    .withoutTracking(Optional.of(dialect.program()).filter(_ -> !mayHaveSites()));
            if (hostDraft.remarks.errors.isEmpty()) {
                return file;
            }
        } catch (InvalidInput error) {
            hostDraft.remarks.addError(error);
        } catch (IOException unreadable) {
            throw new UnreadableException(
                    List.of(hostFile + " " + InputFiles.reason(unreadable) + "; run the command as root"));
        }
        throw new UnreadableException(hostDraft.remarks.errors);
    }

    /** Whether the original load balancer (nginx) may also serve websites, which Weir cannot do. */
    public boolean mayHaveSites() {
        return draft.mayHaveSites;
    }

    public boolean hasBreakingRemarks() {
        return draft.remarks.anyBreaks();
    }

    public List<String> remarks() {
        List<String> lines = new ArrayList<>();
        Remarks.grouped(draft.remarks.all()).forEach(group -> lines.add(formatGroup(group)));
        List<String> ignored =
                draft.remarks.ignored.stream().map(Import::title).distinct().toList();
        if (!ignored.isEmpty()) {
            lines.add("ignored (not applicable to Weir): " + String.join(", ", ignored));
        }
        return lines.stream().map(Forms::printable).toList();
    }

    private static String formatGroup(List<Remarks.Remark> group) {
        Remarks.Remark first = group.getFirst();
        List<String> numbers = Remarks.lineNumbers(group);
        List<String> listed = numbers.subList(1, Math.min(numbers.size(), MAX_LINE_REFS));
        String rest = numbers.size() > MAX_LINE_REFS ? " and " + (numbers.size() - MAX_LINE_REFS) + " more" : "";
        String text = first.line() + ": " + Keyword.nameOf(first.severity()) + ": " + first.message();
        String also = listed.size() == 1 ? " (also line " : " (also lines ";
        return listed.isEmpty() ? text : text + also + String.join(", ", listed) + rest + ")";
    }

    /** Returns a directive's name without its values, because the values may be passwords. */
    private static String title(Directive directive) {
        int words = switch (directive.keyword()) {
            case "tcp-request", "tcp-response" -> 3;
            case "option", "timeout", "listen", "frontend", "backend" -> 2;
            default -> 1;
        };
        return directive.words.stream().limit(words).collect(Collectors.joining(" "));
    }
}
