package io.weir.flow;

import static io.weir.flow.ChangesWriter.CLOSED;
import static io.weir.flow.ChangesWriter.CLOSE_FLAGS;
import static io.weir.flow.ChangesWriter.DIRECT;
import static io.weir.flow.ChangesWriter.SPLICED;
import static io.weir.flow.ChangesWriter.TRANSLATED;
import static io.weir.flow.ChangesWriter.TUNNEL;
import static io.weir.flow.Frames.require;

import io.weir.flow.ChangesWriter.Listener;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Parses the list of opened and closed flows that {@link ChangesWriter} writes. */
final class ChangesReader {

    /** Matches a valid proxy name, or the empty name that is sent for flows of a removed proxy. */
    private static final Pattern PROXY_NAME = Pattern.compile("[A-Za-z0-9._-]{0,64}");

    private ChangesReader() {}

    /** @param version the version in the frame's header; it must be the oldest one that can encode all the flows */
    static List<FlowFrame.Change> read(ByteBuffer frame, int version) {
        // Arrays, because the C1 compiler cannot inline the methods of List.
        Listener[] listeners = Frames.list(frame, ChangesReader::listener).toArray(new Listener[0]);
        Endpoint[] targets = Frames.list(frame, ChangesReader::target).toArray(new Endpoint[0]);
        int count = frame.getChar();
        if (count > frame.remaining()) { // the count is untrusted, so check it before allocating
            throw new BufferUnderflowException();
        }
        FlowFrame.Change[] changes = new FlowFrame.Change[count];
        int neededVersion = FlowFrameWriter.VERSION;
        for (int i = 0; i < changes.length; i++) {
            changes[i] = change(frame, listeners, targets);
            neededVersion = Math.max(neededVersion, FlowFrameWriter.versionFor(changes[i].flow()));
        }
        require(neededVersion == version, FlowFrameReader.WRONG_VERSION);
        return Arrays.asList(changes);
    }

    private static Listener listener(ByteBuffer frame) {
        int bits = Frames.flags(frame, ChangesWriter.UDP | ChangesWriter.V6);
        Flow.Peer vip = peer(frame, family(bits));
        String proxy = Frames.text(frame, 255);
        require(PROXY_NAME.matcher(proxy).matches(), "invalid proxy name");
        return new Listener((bits & ChangesWriter.UDP) != 0 ? Protocol.UDP : Protocol.TCP, vip, proxy);
    }

    private static Endpoint target(ByteBuffer frame) {
        Flow.Peer target = peer(frame, family(Frames.flags(frame, ChangesWriter.V6)));
        String zone = Frames.text(frame, 255);
        return new Endpoint(target.address(), zone.isEmpty() ? Optional.empty() : Optional.of(zone), target.port());
    }

    private static FlowFrame.Change change(ByteBuffer frame, Listener[] listeners, Endpoint[] targets) {
        int bits = Frames.flags(frame, CLOSED | SPLICED | TRANSLATED | DIRECT | TUNNEL | CLOSE_FLAGS);
        int indices = frame.getInt();
        Listener listener = byIndex(listeners, indices >>> 16);
        Endpoint target = byIndex(targets, indices & 0xffff);
        Flow.Peer client = peer(frame, listener.vip().address().family());
        long times = frame.getLong();
        FlowRecord flow = new FlowRecord(
                listener.protocol(),
                client,
                listener.vip(),
                target,
                listener.proxy(),
                times >>> 32,
                times & 0xffff_ffffL,
                (bits & SPLICED) == 0 ? Optional.empty() : Optional.of(splice(frame, listener)),
                (bits & TRANSLATED) == 0 ? Optional.empty() : Optional.of(source(frame, target.address())),
                directReturn(frame, bits),
                (bits & CLOSE_FLAGS) == 0 ? CloseFlags.NONE : closeFlags(frame, listener));
        return new FlowFrame.Change((bits & CLOSED) == 0, flow);
    }

    private static CloseFlags closeFlags(ByteBuffer frame, Listener listener) {
        CloseFlags flags = new CloseFlags(Frames.flags(frame, CloseFlags.ALL));
        require(
                !flags.isEmpty() && listener.protocol() == Protocol.TCP,
                "close flags are empty, or the flow is not TCP");
        return flags;
    }

    private static Optional<DirectReturn> directReturn(ByteBuffer frame, int bits) {
        if ((bits & (DIRECT | TUNNEL)) == 0) {
            return Optional.empty();
        }
        int modes = bits & (DIRECT | SPLICED | TRANSLATED);
        require(modes == DIRECT, "a flow has flags of two modes");
        return Optional.of((bits & TUNNEL) == 0 ? DirectReturn.BY_MAC : DirectReturn.tunnel(frame.getChar()));
    }

    private static TranslatedSource source(ByteBuffer frame, IpAddress target) {
        Flow.Peer source = peer(frame, target.family());
        require(source.port() != 0, "a translated source has no port");
        return new TranslatedSource(source, false);
    }

    private static Flow.Splice splice(ByteBuffer frame, Listener listener) {
        int offset = frame.getInt();
        int scales = frame.get() & 0xff;
        require(scales != 0 && listener.protocol() == Protocol.TCP, "a spliced flow has no scales, or is not TCP");
        return new Flow.Splice(offset, scales);
    }

    private static <T> T byIndex(T[] values, int index) {
        require(index < values.length, "listener or target index is out of range");
        return values[index];
    }

    private static IpAddress.Family family(int flags) {
        return (flags & ChangesWriter.V6) == 0 ? IpAddress.Family.V4 : IpAddress.Family.V6;
    }

    private static Flow.Peer peer(ByteBuffer frame, IpAddress.Family family) {
        IpAddress address = family == IpAddress.Family.V6
                ? new IpAddress(family, frame.getLong(), frame.getLong())
                : new IpAddress(family, 0, Integer.toUnsignedLong(frame.getInt()));
        return new Flow.Peer(address, frame.getChar());
    }
}
