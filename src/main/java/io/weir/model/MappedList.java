package io.weir.model;

import java.util.AbstractList;
import java.util.List;
import java.util.function.Function;

/** A list that makes each item when it is read, so that a large list of views is written without being in memory. */
public final class MappedList<S, T> extends AbstractList<T> {

    private final List<S> sources;
    private final Function<S, T> view;

    private MappedList(List<S> sources, Function<S, T> view) {
        this.sources = sources;
        this.view = view;
    }

    /** @param sources immutable */
    public static <S, T> List<T> of(List<S> sources, Function<S, T> view) {
        return new MappedList<>(sources, view);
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
