package io.weir.cluster;

import io.scalecube.cluster.transport.api.Message;
import java.io.DataInputStream;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Deserializes only classes on the {@link MessageAllowlist}, and never allocates more bytes than the message has.
 * Replaces ObjectInputStream's implementation, and supports only the methods that the allowed classes call.
 */
final class AllowlistInput extends ObjectInputStream {

    /** The nesting limit for objects. The deepest valid message has six levels. */
    private static final int MAX_DEPTH = 8;

    private final DataInputStream in;

    /** The class whose fields this input reads. Each nested object gets its own input. */
    private final Class<?> type;

    private final int depth;
    private int objects;

    AllowlistInput(DataInputStream in, Class<?> type, int depth) throws IOException {
        this.in = in;
        this.type = type;
        this.depth = depth;
    }

    @Override
    protected @Nullable Object readObjectOverride() throws IOException {
        boolean mayBeNull = MessageAllowlist.mayBeNull(type, objects++);
        int form = in.readByte();
        if (form == AllowlistOutput.NULL && !mayBeNull) {
            throw new IllegalArgumentException("a required field of a message is null");
        }
        return switch (form) {
            case AllowlistOutput.NULL -> null;
            case AllowlistOutput.TEXT -> in.readUTF();
            case AllowlistOutput.BYTES -> in.readNBytes(count(in.readInt()));
            case AllowlistOutput.CONSTANT -> MessageAllowlist.constant(in.readByte(), in.readByte());
            case AllowlistOutput.EXTERNALIZABLE -> readKnown();
            default -> throw new IllegalArgumentException("unknown object encoding: " + form);
        };
    }

    private Object readKnown() throws IOException {
        Externalizable object = MessageAllowlist.create(in.readByte());
        if (depth >= MAX_DEPTH) {
            throw new IllegalArgumentException("a message is nested too deeply");
        }
        try {
            object.readExternal(new AllowlistInput(in, object.getClass(), depth + 1));
        } catch (ClassNotFoundException | ClassCastException wrongType) {
            throw new IllegalArgumentException("a field of a message has the wrong type", wrongType);
        }
        if (object instanceof Message message) {
            MessageAllowlist.requireValid(message, type);
        }
        return object;
    }

    @Override
    public int readInt() throws IOException {
        int number = in.readInt();
        return MessageAllowlist.intsAreCounts(type) ? count(number) : number;
    }

    @Override
    public long readLong() throws IOException {
        return in.readLong();
    }

    @Override
    public boolean readBoolean() throws IOException {
        return in.readBoolean();
    }

    @Override
    public String readUTF() throws IOException {
        return in.readUTF();
    }

    @Override
    public void readFully(byte[] bytes) throws IOException {
        in.readFully(bytes);
    }

    private int count(int number) throws IOException {
        if (number < 0 || number > in.available()) {
            throw new IllegalArgumentException("a count exceeds the remaining bytes: " + number);
        }
        return number;
    }
}
