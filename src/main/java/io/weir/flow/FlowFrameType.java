package io.weir.flow;

/** The type of a frame, stored in its second byte. Type numbers are never reused. */
enum FlowFrameType {
    HELLO(1),
    BEGIN(2),
    CHANGES(3),
    END(4),
    SUM(5),
    BUCKET_SUMS(6),
    SILENCE(7),
    ACK(16),
    DIFFER(17),
    ASK(18),
    AGAIN(19);

    final byte number;

    FlowFrameType(int number) {
        this.number = (byte) number;
    }

    static FlowFrameType ofNumber(int number) {
        for (FlowFrameType type : values()) {
            if (type.number == number) {
                return type;
            }
        }
        throw new Frames.MalformedException("unknown frame type " + number);
    }
}
