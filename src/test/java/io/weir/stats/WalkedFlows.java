package io.weir.stats;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** A fake flow table that finds flows by walking all of them. */
public interface WalkedFlows extends TrackedFlows {

    @Override
    default void walk(Predicate<Cursor> filter, Consumer<TrackedFlow> visitor) {
        walk(tracked -> {
            if (filter.test(Cursor.of(tracked.flow()))) {
                visitor.accept(tracked);
            }
            return true;
        });
    }

    @Override
    default List<TrackedFlow> find(List<Cursor> positions) {
        Set<Cursor> wanted = Set.copyOf(positions);
        List<TrackedFlow> found = new ArrayList<>();
        walk(tracked -> {
            if (wanted.contains(Cursor.of(tracked.flow()))) {
                found.add(tracked);
            }
            return true;
        });
        found.sort(Comparator.comparing(tracked -> Cursor.of(tracked.flow())));
        return found;
    }
}
