package io.weir.cluster;

import io.scalecube.cluster.transport.api.Message;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectInput;
import org.jspecify.annotations.Nullable;

/** Deserializes only classes on the {@link MessageAllowlist}, and never allocates more bytes than the message has. */
final class AllowlistInput implements ObjectInput {

    /** The nesting limit for objects. The deepest valid message has six levels. */
    private static final int MAX_DEPTH = 8;

    private final DataInputStream in;
    private Context context = new Context(Message.class, 0);

    private static final class Context {
        private final Class<?> type;
        private final int depth;
        private int objectsRead;

        Context(Class<?> type, int depth) {
            this.type = type;
            this.depth = depth;
        }
    }

    AllowlistInput(byte[] bytes) {
        this.in = new DataInputStream(new ByteArrayInputStream(bytes));
    }

    @Override
    public @Nullable Object readObject() throws IOException {
        boolean mayBeNull = MessageAllowlist.mayBeNull(context.type, context.objectsRead++);
        int tag = in.readByte();
        if (tag == AllowlistOutput.NULL && !mayBeNull) {
            throw new IllegalArgumentException("a required field of a message is null");
        }
        return switch (tag) {
            case AllowlistOutput.NULL -> null;
            case AllowlistOutput.TEXT -> in.readUTF();
            case AllowlistOutput.BYTES -> in.readNBytes(checkCount(in.readInt()));
            case AllowlistOutput.CONSTANT -> MessageAllowlist.constant(in.readByte(), in.readByte());
            case AllowlistOutput.EXTERNALIZABLE -> readExternalizable();
            default -> throw new IllegalArgumentException("unknown object encoding: " + tag);
        };
    }

    private Object readExternalizable() throws IOException {
        Externalizable object = MessageAllowlist.create(in.readByte());
        Context outer = context;
        context = new Context(object.getClass(), outer.depth + 1);
        if (context.depth > MAX_DEPTH) {
            throw new IllegalArgumentException("a message is nested too deeply");
        }
        try {
            object.readExternal(this);
        } catch (ClassNotFoundException | ClassCastException wrongType) {
            throw new IllegalArgumentException("a field of a message has the wrong type", wrongType);
        }
        if (object instanceof Message message) {
            MessageAllowlist.requireValid(message, outer.type);
        }
        context = outer;
        return object;
    }

    @Override
    public int readInt() throws IOException {
        int number = in.readInt();
        return MessageAllowlist.intsAreCounts(context.type) ? checkCount(number) : number;
    }

    private int checkCount(int number) throws IOException {
        if (number < 0 || number > in.available()) {
            throw new IllegalArgumentException("a count exceeds the remaining bytes: " + number);
        }
        return number;
    }

    @Override
    public int available() throws IOException {
        return in.available();
    }

    @Override
    public String readUTF() throws IOException {
        return in.readUTF();
    }

    @Override
    public boolean readBoolean() throws IOException {
        return in.readBoolean();
    }

    @Override
    public long readLong() throws IOException {
        return in.readLong();
    }

    @Override
    public void readFully(byte[] bytes) throws IOException {
        in.readFully(bytes);
    }

    @Override
    public void readFully(byte[] bytes, int offset, int length) throws IOException {
        in.readFully(bytes, offset, length);
    }

    @Override
    public int read() throws IOException {
        return in.read();
    }

    @Override
    public int read(byte[] bytes) throws IOException {
        return in.read(bytes);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        return in.read(bytes, offset, length);
    }

    @Override
    public long skip(long bytes) throws IOException {
        return in.skip(bytes);
    }

    @Override
    public int skipBytes(int bytes) throws IOException {
        return in.skipBytes(bytes);
    }

    @Override
    public byte readByte() throws IOException {
        return in.readByte();
    }

    @Override
    public int readUnsignedByte() throws IOException {
        return in.readUnsignedByte();
    }

    @Override
    public short readShort() throws IOException {
        return in.readShort();
    }

    @Override
    public int readUnsignedShort() throws IOException {
        return in.readUnsignedShort();
    }

    @Override
    public char readChar() throws IOException {
        return in.readChar();
    }

    @Override
    public float readFloat() throws IOException {
        return in.readFloat();
    }

    @Override
    public double readDouble() throws IOException {
        return in.readDouble();
    }

    @Override
    public String readLine() {
        throw new UnsupportedOperationException("readLine is not supported");
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
