package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * A state transition table in text form. The header row lists the events. Each further row starts with a state, and
 * each cell holds the next state or {@code refused}. Columns are separated by at least two spaces.
 */
record TransitionTable(String text) {

    static final String REFUSED = "refused";

    /**
     * Checks every cell of the transition table against {@code outcome}, which returns the actual next state for a
     * state and an event.
     */
    void check(BiFunction<String, String, String> outcome) {
        List<List<String>> rows = text.lines()
                .filter(line -> !line.isBlank())
                .map(line -> Arrays.asList(line.strip().split(" {2,}")))
                .toList();
        List<String> events = rows.getFirst().subList(1, rows.getFirst().size());
        for (List<String> row : rows.subList(1, rows.size())) {
            assertThat(row).as("a cell for each event").hasSize(events.size() + 1);
            for (int i = 0; i < events.size(); i++) {
                assertThat(outcome.apply(row.getFirst(), events.get(i)))
                        .as("%s, %s", row.getFirst(), events.get(i))
                        .isEqualTo(row.get(i + 1));
            }
        }
    }

    /** Formats a transition as a cell of the transition table: the name of the next state, or "refused". */
    static <S> String cell(Transition<S> transition, S before, Function<S, String> name) {
        return switch (transition.outcome()) {
            case REFUSED -> {
                assertThat(transition.state()).isEqualTo(before);
                assertThat(transition.why()).isNotEmpty();
                yield REFUSED;
            }
            case CHANGED -> {
                assertThat(transition.why()).isNotEmpty();
                yield name.apply(transition.state());
            }
            case STAYED -> {
                assertThat(transition.why()).isEmpty();
                assertThat(name.apply(transition.state())).isEqualTo(name.apply(before));
                yield name.apply(transition.state());
            }
        };
    }
}
