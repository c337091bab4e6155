// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.AbstractList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.RandomAccess;

/**
 * An immutable list with a note attached. A record has no state but its components, and one more component in a released record would
 * break the record patterns of programs. Only a list among the components can be a class of ours, so such a record keeps its new
 * options as the note of that list. The note is ignored by {@code equals}.
 */
public final class AnnotatedList<T> extends AbstractList<T> implements RandomAccess {

    private final List<T> elements;
    /** Each note by the value that a plain list stands for. */
    private final Map<Object, Object> notes;

    private AnnotatedList(List<T> elements, Map<Object, Object> notes) {
        this.elements = elements;
        this.notes = notes;
    }

    /**
     * Returns the elements with this note, which replaces one of the same kind. Notes of other kinds stay.
     *
     * @param none the note that a plain list stands for, which also names the kind
     */
    public static <T, N> List<T> of(List<T> elements, N note, N none) {
        List<T> plain = elements instanceof AnnotatedList<T> other ? other.elements : List.copyOf(elements);
        Map<Object, Object> notes = new HashMap<>(elements instanceof AnnotatedList<T> other ? other.notes : Map.of());
        notes.put(none, note);
        notes.remove(none, none);
        return notes.isEmpty() ? plain : new AnnotatedList<>(plain, Map.copyOf(notes));
    }

    /** As {@link List#copyOf}, but the note stays. */
    public static <T> List<T> copyOf(List<T> list) {
        return list instanceof AnnotatedList ? list : List.copyOf(list);
    }

    @SuppressWarnings("unchecked") // a note has the type of its kind
    public static <N> N note(List<?> list, N none) {
        return list instanceof AnnotatedList<?> annotated ? (N) annotated.notes.getOrDefault(none, none) : none;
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
