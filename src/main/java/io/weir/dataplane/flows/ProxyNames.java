package io.weir.dataplane.flows;

import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/** Maps proxy names to their numbers in the data path, and back. Not thread-safe. */
public final class ProxyNames {

    /** The number for an unknown proxy. It is the largest that fits in a flow record, and is never assigned. */
    static final int UNKNOWN = 0xffffff;

    private final Supplier<Map<Integer, String>> current;
    private Map<Integer, String> names = Map.of();
    private Map<String, Integer> numbers = Map.of();

    /** @param current supplies a map from proxy number to name; it must return a new immutable map after each change */
    public ProxyNames(Supplier<Map<Integer, String>> current) {
        this.current = current;
    }

    int number(String name) {
        refresh();
        return numbers.getOrDefault(name, UNKNOWN);
    }

    /** Returns the name of the proxy with this number, or "" if the proxy was removed. */
    String name(int number) {
        refresh();
        return names.getOrDefault(number, "");
    }

    private void refresh() {
        Map<Integer, String> latest = current.get();
        if (latest != names) {
            Map<String, Integer> inverse = new HashMap<>();
            latest.forEach((number, name) -> inverse.put(name, number));
            names = latest;
            numbers = inverse;
        }
    }
}
