package io.weir.dataplane.abi;

import java.util.Locale;

/** Why a packet needed special handling. {@code ReasonsTest} checks that this matches {@code bpf/abi/reason.h}. */
public enum Reason {
    NONE(Verdict.FORWARDED),
    NOT_IP(Verdict.PASSED),
    NOT_SERVICE(Verdict.PASSED),
    PROTOCOL(Verdict.PASSED),
    TRUNCATED(Verdict.PASSED),
    EXTENSION_HEADER(Verdict.PASSED),
    FRAGMENT_UNKNOWN(Verdict.PASSED),
    ICMP_UNMATCHED(Verdict.PASSED),
    NOT_UNICAST(Verdict.PASSED),
    NO_FLOW(Verdict.PASSED),
    LOCAL_TARGET(Verdict.PASSED_REWRITTEN),
    NO_NEIGHBOUR(Verdict.PASSED_REWRITTEN),
    NO_ROUTE(Verdict.PASSED_REWRITTEN),
    FORWARDING_OFF(Verdict.PASSED_REWRITTEN),
    NOT_REDIRECTABLE(Verdict.PASSED_REWRITTEN),
    MTU_EXCEEDED(Verdict.PASSED_REWRITTEN),
    TTL_EXCEEDED(Verdict.PASSED_REWRITTEN),
    REPLY_MTU_EXCEEDED(Verdict.PASSED),
    REPLY_TTL_EXCEEDED(Verdict.PASSED),
    IP_OPTIONS(Verdict.PASSED_REWRITTEN),
    VLAN(Verdict.PASSED_REWRITTEN),
    LINK_LOCAL(Verdict.PASSED_REWRITTEN),
    PICKED_UP(Verdict.FORWARDED),
    TABLE_FULL(Verdict.FORWARDED),
    HALF_OPEN_EVICTED(Verdict.FORWARDED),
    REPLY_UNPROVEN(Verdict.FORWARDED),
    NO_TARGET(Verdict.DROPPED),
    NO_TARGET_OF_FAMILY(Verdict.DROPPED),
    REPLY_TAKEN(Verdict.DROPPED),
    LINK_UNREACHABLE(Verdict.DROPPED),
    REWRITE_FAILED(Verdict.DROPPED),
    SOURCE_LIMITED(Verdict.DROPPED),
    TARGET_LIMITED(Verdict.DROPPED),
    OWN_CLIENT(Verdict.DROPPED),
    ENDED(Verdict.DROPPED),
    LOOPBACK(Verdict.DROPPED),
    PROTECTED(Verdict.DROPPED),
    NO_MEMORY(Verdict.FORWARDED),
    REPLY_NO_NEIGHBOUR(Verdict.PASSED_REWRITTEN),
    FLOW_NO_MEMORY(Verdict.FORWARDED),
    PROMOTED(Verdict.FORWARDED),
    OTHER_STATION(Verdict.PASSED),
    REPLY_BY_STACK(Verdict.PASSED),
    REDIRECT_LOST(Verdict.DROPPED),
    REJECTED(Verdict.DROPPED),
    FRAGMENT_EARLY(Verdict.FORWARDED),
    NO_ROOM(Verdict.DROPPED),
    HELLO_DROPPED(Verdict.DROPPED),
    CONNECTION_UNKNOWN(Verdict.DROPPED),
    TARGET_SILENT(Verdict.DROPPED),
    SYN_ANSWERED(Verdict.TAKEN),
    HELLO_TAKEN(Verdict.TAKEN),
    HELLO_REJECTED(Verdict.DROPPED),
    NO_SOURCE_PORT(Verdict.DROPPED),
    UNROUTABLE(Verdict.DROPPED),
    TOO_BIG(Verdict.DROPPED),
    TTL_EXPIRED(Verdict.DROPPED),
    HEADER_PENDING(Verdict.DROPPED),
    FLOW_PENDING(Verdict.DROPPED),
    SYN_CHALLENGED(Verdict.DROPPED),
    BEFORE_HANDSHAKE(Verdict.DROPPED),
    DENIED(Verdict.DROPPED),
    TARGET_FULL(Verdict.DROPPED),
    SYN_REFUSED(Verdict.DROPPED),
    RETRIED(Verdict.FORWARDED);

    public enum Verdict {
        FORWARDED,
        PASSED,
        PASSED_REWRITTEN,
        DROPPED,
        /** Consumed by the data path, which answers the client itself until the TLS server name selects a target. */
        TAKEN;

        /** Returns the verdict's name as shown in metrics and {@code weir status}. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final Verdict verdict;

    Reason(Verdict verdict) {
        this.verdict = verdict;
    }

    public Verdict verdict() {
        return verdict;
    }

    /** Returns the reason's name as shown in metrics and {@code weir status}. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
