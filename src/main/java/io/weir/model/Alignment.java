package io.weir.model;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/** Finds where each element of a new list was in the old list. Elements are compared with {@code ==}. */
public final class Alignment {

    private Alignment() {}

    /** Maps each element of the new list to its index in the old list, or to -1 if it is new. No index occurs twice. */
    public static int[] of(List<?> before, List<?> after) {
        int[] positions = new int[after.size()];
        int shorter = Math.min(before.size(), after.size());
        int start = 0;
        while (start < shorter && before.get(start) == after.get(start)) {
            positions[start] = start++;
        }
        int end = 0;
        while (end < shorter - start && before.get(before.size() - 1 - end) == after.get(after.size() - 1 - end)) {
            end++;
            positions[after.size() - end] = before.size() - end;
        }
        Map<Object, Integer> unmatched = new IdentityHashMap<>(before.size() - end - start);
        for (int i = start; i < before.size() - end; i++) {
            unmatched.put(before.get(i), i);
        }
        for (int i = start; i < after.size() - end; i++) {
            Integer position = unmatched.remove(after.get(i));
            positions[i] = position == null ? -1 : position;
        }
        return positions;
    }

    /** Returns the elements that were removed from {@code before}. {@code positions} is the result of {@link #of}. */
    public static <T> List<T> missing(List<T> before, int[] positions) {
        boolean[] kept = new boolean[before.size()];
        for (int position : positions) {
            if (position >= 0) {
                kept[position] = true;
            }
        }
        List<T> missing = new ArrayList<>();
        for (int i = 0; i < kept.length; i++) {
            if (!kept[i]) {
                missing.add(before.get(i));
            }
        }
        return missing;
    }
}
