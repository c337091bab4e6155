package io.weir.linux.bpf;

import java.util.Locale;

/** The directions of traffic that TC programs see on an interface. */
public enum TcDirection {
    INGRESS,
    EGRESS;

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
