// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/**
 * An immutable list with a note attached. A record has no state but its components, and one more component in a released record would
 * break the record patterns of programs. Only a list among the components can be a class of ours, so such a record keeps its new
 * options as the note of that list. The note is ignored by {@code equals}.
 */
public final class AnnotatedList<T> extends AbstractList<T> implements RandomAccess {

    private final List<T> elements;
    private final Object note;

    private AnnotatedList(List<T> elements, Object note) {
        this.elements = elements;
        this.note = note;
    }

    /**
     * Returns the elements with this note, which replaces any note of the given list.
     *
     * @param none the note that a plain list stands for
     */
    public static <T, N> List<T> of(List<T> elements, N note, N none) {
        List<T> plain = elements instanceof AnnotatedList<T> other ? other.elements : List.copyOf(elements);
        return note.equals(none) ? plain : new AnnotatedList<>(plain, note);
    }

    /** As {@link List#copyOf}, but the note stays. */
    public static <T> List<T> copyOf(List<T> list) {
        return list instanceof AnnotatedList ? list : List.copyOf(list);
    }

    @SuppressWarnings("unchecked") // each component has notes of one type
    public static <N> N note(List<?> list, N none) {
        return list instanceof AnnotatedList<?> annotated ? (N) annotated.note : none;
    }

    @Override
    public T get(int index) {
        return elements.get(index);
    }

    @Override
    public int size() {
        return elements.size();
    }
}
