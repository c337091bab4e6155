// SPDX-License-Identifier: Apache-2.0
package io.weir.config.schema;

import java.util.AbstractList;
import java.util.List;
import java.util.function.Function;

/**
 * A vector in the output of {@link Kind#write}. Each item is written on access, so a large vector takes little memory,
 * and a comparison can skip the unchanged items without writing them.
 */
public final class WrittenList<S, T> extends AbstractList<T> {

    private final List<S> values;
    private final Function<S, T> writer;

    /** {@code values} must not change afterwards. Use the same {@code writer} for all lists that may be compared. */
    public WrittenList(List<S> values, Function<S, T> writer) {
        this.values = values;
        this.writer = writer;
    }

    /** Whether both lists are known to have equal items at this index. False means that the items may differ. */
    public static boolean haveSameItem(List<?> one, List<?> other, int index) {
        return one instanceof WrittenList<?, ?> first
                && other instanceof WrittenList<?, ?> second
                && first.writer == second.writer
                && index < Math.min(first.size(), second.size())
                && first.values.get(index).equals(second.values.get(index));
    }

    @Override
    public T get(int index) {
        return writer.apply(values.get(index));
    }

    @Override
    public int size() {
        return values.size();
    }
}
