package io.weir.cluster;

import io.scalecube.cluster.transport.api.Message;
import io.scalecube.cluster.transport.api.MessageCodec;
import io.weir.cluster.MessageAllowlist.Sighting;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.function.Consumer;

/** Serializes and deserializes scalecube's messages, allowing only the classes on the {@link MessageAllowlist}. */
final class AllowlistCodec implements MessageCodec {

    private final Consumer<Sighting> sightings;

    /** @param sightings receives each membership status (such as alive or suspect) that this node sends to peers */
    AllowlistCodec(Consumer<Sighting> sightings) {
        this.sightings = sightings;
    }

    /** @throws IllegalArgumentException if the message contains a class that is not on the allowlist */
    byte[] bytes(Message message) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(256);
        try (AllowlistOutput out = new AllowlistOutput(bytes, sightings)) {
            out.writeObject(message);
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        return bytes.toByteArray();
    }

    /** @throws IllegalArgumentException if the bytes are not exactly one complete message */
    Message message(byte[] bytes) {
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
        return message(stream.readAllBytes());
    }

    @Override
    public void serialize(Message message, OutputStream stream) throws IOException {
        stream.write(bytes(message));
    }
}
