package io.weir.packet.model;

import io.weir.stats.Reason;

/** The reason why a packet is not translated. */
final class Refusal extends Exception {
    private static final long serialVersionUID = 1;
    final transient Reason reason;

    Refusal(Reason reason) {
        super(reason.name(), null, false, false);
        this.reason = reason;
    }
}
