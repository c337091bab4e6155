package io.weir.stats;

import java.util.Locale;

/**
 * Why a packet needed special handling. The build generates the constants from {@code bpf/abi/reason.h}, and inserts
 * them into {@code src/main/templates/Reason.java}.
 */
public enum Reason {
    // GENERATED ROWS
    ;

    public enum Verdict {
        FORWARDED,
        PASSED,
        PASSED_REWRITTEN,
        DROPPED,
        /** SNI routing consumed the packet, for example to answer a SYN or to buffer a ClientHello. */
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
