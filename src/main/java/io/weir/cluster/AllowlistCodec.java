package io.weir.cluster;

import io.scalecube.cluster.transport.api.Message;
import io.scalecube.cluster.transport.api.MessageCodec;
import io.weir.cluster.MessageAllowlist.StatusReport;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.function.Consumer;

/** Serializes and deserializes scalecube's messages, allowing only the classes on the {@link MessageAllowlist}. */
final class AllowlistCodec implements MessageCodec {

    private final Consumer<StatusReport> onStatus;

    /** @param onStatus receives each membership status (such as alive or suspect) that this node sends to peers */
    AllowlistCodec(Consumer<StatusReport> onStatus) {
        this.onStatus = onStatus;
    }

    /** @throws IllegalArgumentException if the message contains a class that is not on the allowlist */
    byte[] encode(Message message) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(256);
        try (AllowlistOutput out = new AllowlistOutput(bytes, onStatus)) {
            out.writeObject(message);
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        return bytes.toByteArray();
    }

    /** @throws IllegalArgumentException if the bytes are not exactly one complete message */
    Message decode(byte[] bytes) {
        try (AllowlistInput in = new AllowlistInput(bytes)) {
            if (in.readObject() instanceof Message message && in.available() == 0) {
                return message;
            }
            throw new IllegalArgumentException("malformed message");
        } catch (IOException tooShort) {
            throw new IllegalArgumentException("malformed message: " + tooShort, tooShort);
        }
    }

    @Override
    public Message deserialize(InputStream stream) throws IOException {
        return decode(stream.readAllBytes());
    }

    @Override
    public void serialize(Message message, OutputStream stream) throws IOException {
        stream.write(encode(message));
    }
}
