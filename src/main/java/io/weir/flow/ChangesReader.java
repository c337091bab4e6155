package io.weir.flow;

import static io.weir.flow.Frames.require;

import io.weir.flow.ChangesWriter.Listener;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Parses the list of opened and closed flows that {@link ChangesWriter} writes. */
final class ChangesReader {

    /** Matches a valid proxy name, or the empty name that is sent for flows of a removed proxy. */
    private static final Pattern PROXY = Pattern.compile("[A-Za-z0-9._-]{0,64}");

    private ChangesReader() {}

    static List<FlowFrame.Change> read(ByteBuffer frame) {
        List<Listener> listeners = Frames.list(frame, ChangesReader::listener);
        List<Endpoint> targets = Frames.list(frame, ChangesReader::target);
        return Frames.list(frame, bytes -> change(bytes, listeners, targets));
    }

    private static Listener listener(ByteBuffer frame) {
        int bits = Frames.flags(frame, ChangesWriter.UDP | ChangesWriter.V6);
        Flow.Peer vip = new Flow.Peer(address(frame, (bits & ChangesWriter.V6) != 0), frame.getChar());
        String proxy = Frames.text(frame, 255);
        require(PROXY.matcher(proxy).matches(), "invalid proxy name");
        return new Listener((bits & ChangesWriter.UDP) != 0 ? Protocol.UDP : Protocol.TCP, vip, proxy);
    }

    private static Endpoint target(ByteBuffer frame) {
        int bits = Frames.flags(frame, ChangesWriter.V6);
        IpAddress address = address(frame, (bits & ChangesWriter.V6) != 0);
        int port = frame.getChar();
        String zone = Frames.text(frame, 255);
        return new Endpoint(address, zone.isEmpty() ? Optional.empty() : Optional.of(zone), port);
    }

    private static FlowFrame.Change change(ByteBuffer frame, List<Listener> listeners, List<Endpoint> targets) {
        int bits = Frames.flags(
                frame,
                ChangesWriter.CLOSED
                        | ChangesWriter.SPLICED
                        | ChangesWriter.TRANSLATED
                        | ChangesWriter.DIRECT
                        | ChangesWriter.TUNNEL
                        | ChangesWriter.CLOSE_FLAGS);
        Listener listener = byIndex(listeners, frame);
        Endpoint target = byIndex(targets, frame);
        IpAddress client = address(frame, listener.vip().address().family() == IpAddress.Family.V6);
        Flow.Peer peer = new Flow.Peer(client, frame.getChar());
        return new FlowFrame.Change(
                (bits & ChangesWriter.CLOSED) == 0,
                new FlowRecord(
                        listener.protocol(),
                        peer,
                        listener.vip(),
                        target,
                        listener.proxy(),
                        millis(frame),
                        millis(frame),
                        (bits & ChangesWriter.SPLICED) == 0 ? Optional.empty() : Optional.of(splice(frame, listener)),
                        (bits & ChangesWriter.TRANSLATED) == 0
                                ? Optional.empty()
                                : Optional.of(source(frame, target.address())),
                        directReturn(frame, bits),
                        (bits & ChangesWriter.CLOSE_FLAGS) == 0 ? CloseFlags.NONE : closeFlags(frame, listener)));
    }

    private static CloseFlags closeFlags(ByteBuffer frame, Listener listener) {
        CloseFlags flags = new CloseFlags(Frames.flags(frame, CloseFlags.ALL));
        require(
                !flags.isEmpty() && listener.protocol() == Protocol.TCP,
                "close flags are empty, or the flow is not TCP");
        return flags;
    }

    private static Optional<DirectReturn> directReturn(ByteBuffer frame, int bits) {
        if ((bits & (ChangesWriter.DIRECT | ChangesWriter.TUNNEL)) == 0) {
            return Optional.empty();
        }
        int modes = bits & (ChangesWriter.DIRECT | ChangesWriter.SPLICED | ChangesWriter.TRANSLATED);
        require(modes == ChangesWriter.DIRECT, "a flow has flags of two modes");
        return Optional.of(
                (bits & ChangesWriter.TUNNEL) == 0 ? DirectReturn.BY_MAC : DirectReturn.tunnel(frame.getChar()));
    }

    private static TranslatedSource source(ByteBuffer frame, IpAddress target) {
        Flow.Peer source = new Flow.Peer(address(frame, target.family() == IpAddress.Family.V6), frame.getChar());
        require(source.port() != 0, "a translated source has no port");
        return new TranslatedSource(source, false);
    }

    private static Flow.Splice splice(ByteBuffer frame, Listener listener) {
        int offset = frame.getInt();
        int scales = frame.get() & 0xff;
        require(scales != 0 && listener.protocol() == Protocol.TCP, "a spliced flow has no scales, or is not TCP");
        return new Flow.Splice(offset, scales);
    }

    private static <T> T byIndex(List<T> list, ByteBuffer frame) {
        int index = frame.getChar();
        require(index < list.size(), "listener or target index is out of range");
        return list.get(index);
    }

    private static IpAddress address(ByteBuffer frame, boolean v6) {
        return v6
                ? new IpAddress(IpAddress.Family.V6, frame.getLong(), frame.getLong())
                : new IpAddress(IpAddress.Family.V4, 0, frame.getInt() & 0xffff_ffffL);
    }

    private static long millis(ByteBuffer frame) {
        return frame.getInt() & 0xffff_ffffL;
    }
}
