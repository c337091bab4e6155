package io.weir.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One line of the report: the same measurement for each contender.
 *
 * @param unit the unit of the samples, as in "ns a packet"
 * @param values the samples by contender, in the order of the table
 * @param note an explanation for the reader, or empty
 */
record Row(String name, String unit, Map<String, Samples> values, List<Goal> goals, String note) {

    Row {
        values = new LinkedHashMap<>(values);
        goals = List.copyOf(goals);
    }

    static Row of(String name, String unit, Map<String, Samples> values) {
        return new Row(name, unit, values, List.of(), "");
    }

    static Row of(String name, String unit, String contender, double... samples) {
        return of(name, unit, Map.of(contender, new Samples(samples)));
    }

    Row with(Goal goal) {
        List<Goal> more = new ArrayList<>(goals);
        more.add(goal);
        return new Row(name, unit, values, more, note);
    }

    Row noting(String words) {
        return new Row(
                name, unit, values, goals, note.isEmpty() || words.isEmpty() ? note + words : note + "; " + words);
    }

    Samples of(String contender) {
        Samples samples = values.get(contender);
        if (samples == null) {
            throw new IllegalArgumentException(contender + " was not measured in '" + name + "'");
        }
        return samples;
    }

    double median(String contender) {
        return of(contender).median();
    }

    /** The ratio of one contender's value to that of another. */
    double ratio(String contender, String other) {
        return of(contender).ratioTo(of(other));
    }
}
