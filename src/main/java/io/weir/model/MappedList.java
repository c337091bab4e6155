package io.weir.model;

import java.util.AbstractList;
import java.util.List;
import java.util.function.Function;

/** Computes each element on access, so that a large list can be serialized without holding all results in memory. */
public final class MappedList<S, T> extends AbstractList<T> {

    private final List<S> sources;
    private final Function<S, T> view;

    private MappedList(List<S> sources, Function<S, T> view) {
        this.sources = sources;
        this.view = view;
    }

    /** Returns a list that applies {@code view} to each element on access. {@code sources} must be immutable. */
    public static <S, T> List<T> of(List<S> sources, Function<S, T> view) {
        return new MappedList<>(sources, view);
    }

    /** A cheap test for whether two lists have equal elements at this index. False means "different or unknown". */
    public static boolean haveSameItem(List<?> one, List<?> other, int index) {
        return one instanceof MappedList<?, ?> first
                && other instanceof MappedList<?, ?> second
                && first.view == second.view
                && index < Math.min(first.size(), second.size())
                && first.sources.get(index).equals(second.sources.get(index));
    }

    @Override
    public T get(int index) {
        return view.apply(sources.get(index));
    }

    @Override
    public int size() {
        return sources.size();
    }
}
