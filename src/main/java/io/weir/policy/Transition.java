package io.weir.policy;

/** The state after an event. {@code why} explains a change or refusal, and is empty for {@code STAYED}. */
public record Transition<S>(Outcome outcome, S state, String why) {

    public enum Outcome {
        /** The state is the same as before, except perhaps for its counters. */
        STAYED,
        CHANGED,
        /** The event is not possible in this state, and had no effect. */
        REFUSED
    }

    static <S> Transition<S> stayed(S state) {
        return new Transition<>(Outcome.STAYED, state, "");
    }

    static <S> Transition<S> to(S state, String why) {
        return new Transition<>(Outcome.CHANGED, state, why);
    }

    static <S> Transition<S> refused(S state, String why) {
        return new Transition<>(Outcome.REFUSED, state, why);
    }

    public boolean isChange() {
        return outcome == Outcome.CHANGED;
    }
}
