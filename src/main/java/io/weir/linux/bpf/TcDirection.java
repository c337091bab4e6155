package io.weir.linux.bpf;

import java.util.Locale;

public enum TcDirection {
    INGRESS,
    EGRESS;

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
