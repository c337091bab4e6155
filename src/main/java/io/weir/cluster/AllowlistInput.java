package io.weir.cluster;

import io.scalecube.cluster.transport.api.Message;
import java.io.DataInputStream;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectInput;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.jspecify.annotations.Nullable;

/** Deserializes only classes on the {@link MessageAllowlist}, and never allocates more bytes than the message has. */
final class AllowlistInput implements InvocationHandler {

    /** The nesting limit for objects. The deepest valid message has six levels. */
    private static final int MAX_DEPTH = 8;

    private final DataInputStream in;

    /** The class whose fields this input reads. Each nested object gets its own input. */
    private final Class<?> type;

    private final int depth;
    private int objects;

    AllowlistInput(DataInputStream in, Class<?> type, int depth) {
        this.in = in;
        this.type = type;
        this.depth = depth;
    }

    @Nullable
    Object readObject() throws IOException {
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
        AllowlistInput fields = new AllowlistInput(in, object.getClass(), depth + 1);
        try {
            object.readExternal((ObjectInput)
                    Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {ObjectInput.class}, fields));
        } catch (ClassNotFoundException | ClassCastException wrongType) {
            throw new IllegalArgumentException("a field of a message has the wrong type", wrongType);
        }
        if (object instanceof Message message) {
            MessageAllowlist.requireValid(message, type);
        }
        return object;
    }

    /**
     * Implements the methods of {@link ObjectInput} that the allowed classes call. A subclass of DataInputStream could
     * not limit collection sizes, because its {@code readInt} is final.
     */
    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws IOException {
        return switch (method.getName()) {
            case "readObject" -> readObject();
            case "readInt" -> MessageAllowlist.intsAreCounts(type) ? count(in.readInt()) : in.readInt();
            case "readLong" -> in.readLong();
            case "readBoolean" -> in.readBoolean();
            case "readUTF" -> in.readUTF();
            case String name
            when name.equals("readFully") && arguments.length == 1 -> {
                in.readFully((byte[]) arguments[0]);
                yield null;
            }
            default -> throw new IllegalStateException("incompatible version of scalecube: it calls " + method);
        };
    }

    private int count(int number) throws IOException {
        if (number < 0 || number > in.available()) {
            throw new IllegalArgumentException("a count exceeds the remaining bytes: " + number);
        }
        return number;
    }
}
