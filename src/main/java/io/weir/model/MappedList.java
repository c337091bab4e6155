package io.weir.model;

import java.util.AbstractList;
import java.util.List;
import java.util.function.Function;

/** Computes each element on access, so that a large list can be serialized without holding all results in memory. */
public final class MappedList<S, T> extends AbstractList<T> {

    private final List<S> sources;
    private final Function<S, T> mapper;

    private MappedList(List<S> sources, Function<S, T> mapper) {
        this.sources = sources;
        this.mapper = mapper;
    }

    /** Returns a list that applies {@code mapper} to each element on access. {@code sources} must be immutable. */
    public static <S, T> List<T> of(List<S> sources, Function<S, T> mapper) {
        return new MappedList<>(sources, mapper);
    }

    /** A cheap test for whether two lists have equal elements at this index. False means "different or unknown". */
    public static boolean haveSameItem(List<?> list, List<?> other, int index) {
        return list instanceof MappedList<?, ?> first
                && other instanceof MappedList<?, ?> second
                && first.mapper == second.mapper
                && index < Math.min(first.size(), second.size())
                && first.sources.get(index).equals(second.sources.get(index));
    }

    @Override
    public T get(int index) {
        return mapper.apply(sources.get(index));
    }

    @Override
    public int size() {
        return sources.size();
    }
}
