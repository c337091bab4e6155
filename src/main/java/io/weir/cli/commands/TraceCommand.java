// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.DiagnosisRoutes.FrameView;
import io.weir.admin.routes.DiagnosisRoutes.OmittedView;
import io.weir.admin.routes.DiagnosisRoutes.PacketView;
import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ViewReader;
import io.weir.cli.client.QueryString;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.PcapFile;
import io.weir.model.Plural;
import io.weir.stats.Reason;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Base64;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "trace", description = """
        Trace packets through the data path

        Shows each packet before and after, with the verdict and its reason. Unlike tcpdump, it works in every XDP \
        mode. It shows at most 1,000 packets a second and counts the rest. It needs the full-access key, and only \
        one trace can run at a time. It ends with Ctrl-C, or when its output is closed.

        Example:
          weir trace --client 198.51.100.7 --pcap client.pcapng""")
final class TraceCommand extends NodeCommand {

    private static final DateTimeFormatter TIME_FORMAT = DateTimeFormatter.ofPattern("HH:mm:ss.SSSSSS", Locale.ROOT);

    @Option(names = "--client", paramLabel = "PREFIX", description = "Only packets of this client address or prefix")
    private @Nullable String client;

    @Option(names = "--proxy", paramLabel = "NAME", description = "Only packets of this proxy")
    private @Nullable String proxy;

    @Option(
            names = "--target",
            paramLabel = "TARGET",
            description = "Only packets of this target, given with or without its port")
    private @Nullable String target;

    @Option(names = "--pcap", paramLabel = "FILE", description = """
            Also write the first 256 bytes of each packet, before and after, to a file for Wireshark, with the \
            verdict as a comment; - writes to stdout instead of the text""")
    private @Nullable Path pcap;

    @Option(names = "-n", paramLabel = "N", description = "Exit after this many packets")
    private int maxPackets = Integer.MAX_VALUE;

    private int packetCount;
    private long omitted = -1;
    private Optional<PcapFile> file = Optional.empty();

    @Override
    void run() {
        refuseIf(maxPackets < 1, "-n must be at least 1, not " + maxPackets);

        NodeStatus.backupNote(node()).ifPresent(this::note);
        QueryString query =
                QueryString.of("client", client).with("proxy", proxy).with("target", target);
        try {
            if (!node().stream("trace" + query.text(), this::handleEvent)) {
                throw CommandFailure.unreachable(
                        "the node has ended the trace: it is stopping, its keys have changed, the proxy was removed, or this reader has stalled; start it again");
            }
        } finally {
            file.ifPresent(PcapFile::close);
        }
    }

    /** Returns whether the trace should continue. */
    private boolean handleEvent(JsonNode event) {
        try {
            // The node allows one trace at a time. Open the file only after the node has accepted this trace, or we
            // could truncate the file of a running trace.
            if (pcap != null && file.isEmpty()) {
                file = Optional.of(new PcapFile(isPiped() ? Path.of("/dev/stdout") : pcap));
            }
            return show(event);
        } catch (IOException e) {
            if (isPiped() && file.isPresent()) {
                return false;
            }
            throw CommandFailure.failed(
                    "--pcap: cannot write " + pcap + "; choose a writable directory with free space", e);
        }
    }

    private boolean isPiped() {
        return Path.of("-").equals(pcap) || Path.of("/dev/stdout").equals(pcap);
    }

    private boolean show(JsonNode event) throws IOException {
        Optional<Long> reportedOmitted =
                ViewReader.read(event, OmittedView.class).omitted();
        if (reportedOmitted.isPresent()) {
            long total = reportedOmitted.get();
            if (total > omitted) {
                String packets = Plural.of(total - omitted, "packet was", "packets were");
                note(omitted < 0 ? "tracing; Ctrl-C ends it" : packets + " not shown; narrow the filter");
            }
            omitted = total;
            return true;
        }
        PacketView packet = ViewReader.read(event, PacketView.class);
        String verdict = packet.verdict()
                + packet.reason().map(reason -> " (" + reason + ")").orElse("");
        if (file.isPresent()) {
            write(file.get(), packet, packet.in(), true, verdict);
            if (packet.out().isPresent()) {
                write(file.get(), packet, packet.out().get(), false, verdict);
            }
        }
        if (!isPiped()) {
            out().println(isJson() ? CliJson.line(event) : ControlCharacters.replaceAll(format(packet, verdict)));
        }
        return ++packetCount < maxPackets && !out().checkError();
    }

    private static String format(PacketView packet, String verdict) {
        String in = packet.in().text();
        String out = packet.out().map(FrameView::text).orElse("");
        // With direct server return, the packet's addresses do not show which target was chosen, so print the target.
        if (out.equals(in)
                && packet.verdict().equals(Reason.Verdict.FORWARDED.text())
                // Exclude packets that are about to be fragmented: they are unchanged only because NAT comes later.
                && !packet.reason().equals(Optional.of(Reason.FRAGMENTED.text()))
                // An ICMP error may be going to the client instead of the target.
                && !packet.in().icmp()) {
            out = "to " + packet.target().orElse("-");
        }
        String time = TIME_FORMAT.format(Instant.parse(packet.time()).atZone(ZoneId.systemDefault()));
        String proxy = packet.proxy().orElse("-");
        String change = out.isEmpty() || out.equals(in) ? in : in + " => " + out;
        return String.join(" ", time, packet.interfaceName(), packet.hook(), proxy, change, verdict);
    }

    private static void write(PcapFile file, PacketView packet, FrameView frame, boolean inbound, String verdict)
            throws IOException {
        byte[] head = Base64.getDecoder().decode(frame.head());
        file.write(Instant.parse(packet.time()), head, frame.length(), inbound, (inbound ? "in: " : "out: ") + verdict);
    }
}
