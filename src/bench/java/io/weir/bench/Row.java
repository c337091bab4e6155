package io.weir.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * One row of the report, with the results of one measurement for each load balancer (contender).
 *
 * @param unit the unit of the samples, such as "ns a packet"
 * @param values the samples of each load balancer, in column order
 * @param note a remark to print with the row, or empty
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

    Row withGoal(Goal goal) {
        List<Goal> allGoals = new ArrayList<>(goals);
        allGoals.add(goal);
        return new Row(name, unit, values, allGoals, note);
    }

    Row withName(String newName) {
        return new Row(newName, unit, values, goals, note);
    }

    Row withNote(String text) {
        return new Row(name, unit, values, goals, note.isEmpty() || text.isEmpty() ? note + text : note + "; " + text);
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

    /** Returns the ratio between the results of two load balancers. */
    double ratio(String contender, String other) {
        return of(contender).ratioTo(of(other));
    }
}
