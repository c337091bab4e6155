package io.weir.flow;

import io.weir.flow.ChangesWriter.Listener;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Reads the body that {@link ChangesWriter} writes. */
final class ChangesReader {

    /** A proxy's name as the configuration allows it; empty if the proxy was removed. */
    private static final Pattern PROXY = Pattern.compile("[A-Za-z0-9._-]{0,64}");

    private ChangesReader() {}

    static List<FlowFrame.Change> read(ByteBuffer frame) {
        List<Listener> listeners = all(frame, ChangesReader::listener);
        List<Endpoint> targets = all(frame, ChangesReader::target);
        return all(frame, bytes -> change(bytes, listeners, targets));
    }

    private static <T> List<T> all(ByteBuffer frame, Function<ByteBuffer, T> one) {
        int count = unsigned(frame.getShort());
        // Each element has at least seven bytes, so a false count cannot make this list large.
        List<T> read = new ArrayList<>(Math.min(count, frame.remaining() / 7));
        for (int i = 0; i < count; i++) {
            read.add(one.apply(frame));
        }
        return read;
    }

    private static Listener listener(ByteBuffer frame) {
        int bits = bits(frame, ChangesWriter.UDP | ChangesWriter.V6);
        Flow.Peer vip = new Flow.Peer(address(frame, (bits & ChangesWriter.V6) != 0), unsigned(frame.getShort()));
        String proxy = name(frame);
        if (!PROXY.matcher(proxy).matches()) {
            throw new MalformedFlowFrameException("no proxy has such a name");
        }
        return new Listener((bits & ChangesWriter.UDP) != 0 ? Protocol.UDP : Protocol.TCP, vip, proxy);
    }

    private static Endpoint target(ByteBuffer frame) {
        int bits = bits(frame, ChangesWriter.V6);
        IpAddress address = address(frame, (bits & ChangesWriter.V6) != 0);
        int port = unsigned(frame.getShort());
        String zone = name(frame);
        try {
            return new Endpoint(address, zone.isEmpty() ? Optional.empty() : Optional.of(zone), port);
        } catch (IllegalArgumentException refused) {
            throw new MalformedFlowFrameException("no target is like that: " + refused.getMessage());
        }
    }

    private static FlowFrame.Change change(ByteBuffer frame, List<Listener> listeners, List<Endpoint> targets) {
        int bits = bits(
                frame,
                ChangesWriter.CLOSED
                        | ChangesWriter.SPLICED
                        | ChangesWriter.TRANSLATED
                        | ChangesWriter.DIRECT
                        | ChangesWriter.TUNNEL
                        | ChangesWriter.CLOSE_FLAGS);
        Listener listener = place(listeners, frame);
        Endpoint target = place(targets, frame);
        IpAddress client = address(frame, listener.vip().address().family() == IpAddress.Family.V6);
        Flow.Peer peer = new Flow.Peer(client, unsigned(frame.getShort()));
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
                        (bits & ChangesWriter.TRANSLATED) == 0 ? Optional.empty() : Optional.of(source(frame, client)),
                        directReturn(frame, bits),
                        (bits & ChangesWriter.CLOSE_FLAGS) == 0 ? CloseFlags.NONE : closeFlags(frame, listener)));
    }

    private static CloseFlags closeFlags(ByteBuffer frame, Listener listener) {
        CloseFlags flags = new CloseFlags(bits(frame, CloseFlags.ALL));
        if (flags.isEmpty() || listener.protocol() != Protocol.TCP) {
            throw new MalformedFlowFrameException("a flow's close flags are empty, or it is not TCP");
        }
        return flags;
    }

    private static Optional<DirectReturn> directReturn(ByteBuffer frame, int bits) {
        if ((bits & (ChangesWriter.DIRECT | ChangesWriter.TUNNEL)) == 0) {
            return Optional.empty();
        }
        if ((bits & (ChangesWriter.DIRECT | ChangesWriter.SPLICED | ChangesWriter.TRANSLATED))
                != ChangesWriter.DIRECT) {
            throw new MalformedFlowFrameException("a flow has parts of two modes");
        }
        return Optional.of(
                (bits & ChangesWriter.TUNNEL) == 0
                        ? DirectReturn.BY_MAC
                        : DirectReturn.tunnel(unsigned(frame.getShort())));
    }

    private static TranslatedSource source(ByteBuffer frame, IpAddress client) {
        Flow.Peer source =
                new Flow.Peer(address(frame, client.family() == IpAddress.Family.V6), unsigned(frame.getShort()));
        if (source.port() == 0) {
            throw new MalformedFlowFrameException("a translated source has no port");
        }
        return new TranslatedSource(source, false);
    }

    private static Flow.Splice splice(ByteBuffer frame, Listener listener) {
        int offset = frame.getInt();
        int scales = frame.get() & 0xff;
        if (scales == 0 || listener.protocol() != Protocol.TCP) {
            throw new MalformedFlowFrameException("a spliced flow has no scales, or is not TCP");
        }
        return new Flow.Splice(offset, scales);
    }

    private static <T> T place(List<T> things, ByteBuffer frame) {
        int place = unsigned(frame.getShort());
        if (place >= things.size()) {
            throw new MalformedFlowFrameException("it names number " + place + " of " + things.size());
        }
        return things.get(place);
    }

    private static int bits(ByteBuffer frame, int known) {
        int bits = frame.get();
        if ((bits & ~known) != 0) {
            throw new MalformedFlowFrameException("bits " + bits + " are not known here");
        }
        return bits;
    }

    private static IpAddress address(ByteBuffer frame, boolean v6) {
        return v6
                ? new IpAddress(IpAddress.Family.V6, frame.getLong(), frame.getLong())
                : new IpAddress(IpAddress.Family.V4, 0, frame.getInt() & 0xffff_ffffL);
    }

    private static String name(ByteBuffer frame) {
        byte[] bytes = new byte[frame.get() & 0xff];
        frame.get(bytes);
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
        } catch (CharacterCodingException broken) {
            throw new MalformedFlowFrameException("a name is no UTF-8");
        }
    }

    private static Duration millis(ByteBuffer frame) {
        return Duration.ofMillis(frame.getInt() & 0xffff_ffffL);
    }

    private static int unsigned(short word) {
        return word & 0xffff;
    }
}
