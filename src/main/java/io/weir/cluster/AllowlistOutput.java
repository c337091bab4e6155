package io.weir.cluster;

import io.weir.cluster.MessageAllowlist.StatusReport;
import java.io.DataOutputStream;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectOutput;
import java.io.OutputStream;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Serializes messages, and refuses any class that is not on the {@link MessageAllowlist}. */
final class AllowlistOutput extends DataOutputStream implements ObjectOutput {

    static final int NULL = 0;
    static final int TEXT = 1;
    static final int BYTES = 2;
    static final int CONSTANT = 3;
    static final int EXTERNALIZABLE = 4;

    private final Consumer<StatusReport> onStatus;

    AllowlistOutput(OutputStream out, Consumer<StatusReport> onStatus) {
        super(out);
        this.onStatus = onStatus;
    }

    @Override
    public void writeObject(@Nullable Object value) throws IOException {
        switch (value) {
            case null -> writeByte(NULL);
            case String text -> {
                writeByte(TEXT);
                writeUTF(text);
            }
            case byte[] bytes -> {
                writeByte(BYTES);
                writeInt(bytes.length);
                write(bytes);
            }
            case Enum<?> constant -> {
                writeByte(CONSTANT);
                writeByte(MessageAllowlist.classId(constant));
                writeByte(constant.ordinal());
            }
            default -> {
                MessageAllowlist.statusReport(value).ifPresent(onStatus);
                writeByte(EXTERNALIZABLE);
                writeByte(MessageAllowlist.classId(value));
                ((Externalizable) value).writeExternal(this);
            }
        }
    }
}
