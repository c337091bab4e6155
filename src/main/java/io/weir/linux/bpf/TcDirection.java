package io.weir.linux.bpf;

import java.util.Locale;

/** The directions of traffic that TC programs see on an interface. */
public enum TcDirection {
    INGRESS(1),
    EGRESS(2);

    private final int attachPoint;

    TcDirection(int attachPoint) {
        this.attachPoint = attachPoint;
    }

    /** Returns this direction as a value of libbpf's enum bpf_tc_attach_point. */
    int attachPoint() {
        return attachPoint;
    }

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
