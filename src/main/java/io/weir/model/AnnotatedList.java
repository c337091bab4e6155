// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.AbstractList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.RandomAccess;

/**
 * An immutable list that also carries extra values, called notes.
 *
 * <p>Adding a component to a public Java record would break the record patterns in users' programs. Instead,
 * Weir stores each new field as a note on one of the record's existing lists. For example, a Proxy keeps its
 * options on its list of SNI routes, although the two are unrelated. Such fields are called hidden fields:
 *
 * <pre>
 * record              list                        hidden fields
 * Proxy               SNI routes                  the proxy's options
 * Listen              interfaces                  the additional VIPs, and isLocal
 * Group               targets                     the targets' options, and which targets are optional
 * HealthCheck         expected HTTP statuses      the check's options
 * Cluster, Settings   cluster seeds               the settings added after the first release
 * BgpStatus           VIPs                        the prefixes of the source NAT addresses
 * Probe               expected HTTP statuses      the proxy
 * Connections.Page    connections                 the source addresses after NAT
 * Snapshot            a group's targets           which targets are backups because of their SRV priority
 * </pre>
 *
 * <p>Copy such a record only with its {@code with} methods, because calling its constructor with a different list loses
 * the hidden fields. {@code HiddenFieldsTest} enforces this. The list's {@code equals} ignores notes, so the
 * configuration records compare their notes themselves. A note holds only values of the Java API, never internal data.
 */
public final class AnnotatedList<T> extends AbstractList<T> implements RandomAccess {

    private final List<T> elements;
    /** The extra values attached to this list, at most one of each type. */
    private final Map<Object, Object> notes;

    private AnnotatedList(List<T> elements, Map<Object, Object> notes) {
        this.elements = elements;
        this.notes = notes;
    }

    /**
     * Returns a copy of the list with an extra value, {@code note}, attached.
     *
     * @param defaultValue the note's default value. A list can carry several notes, and uses their default values as
     *     keys to tell them apart
     */
    public static <T, N> List<T> of(List<T> elements, N note, N defaultValue) {
        if (!(elements instanceof AnnotatedList) && Objects.equals(note, defaultValue)) {
            return List.copyOf(elements);
        }
        List<T> plain = elements instanceof AnnotatedList<T> other ? other.elements : List.copyOf(elements);
        Map<Object, Object> notes = new HashMap<>(elements instanceof AnnotatedList<T> other ? other.notes : Map.of());
        notes.put(defaultValue, note);
        notes.remove(defaultValue, defaultValue);
        return notes.isEmpty() ? plain : new AnnotatedList<>(plain, Map.copyOf(notes));
    }

    static <T> List<T> withNotesOf(List<T> source, List<T> elements) {
        return source instanceof AnnotatedList<T> old
                ? new AnnotatedList<>(List.copyOf(elements), old.notes)
                : elements;
    }

    /** Returns an immutable copy. Unlike {@link List#copyOf}, this does not turn an AnnotatedList into a plain list. */
    public static <T> List<T> copyOf(List<T> list) {
        return list instanceof AnnotatedList ? list : List.copyOf(list);
    }

    @SuppressWarnings("unchecked") // safe: in "notes", each value has the same type as its key
    public static <N> N note(List<?> list, N defaultValue) {
        return list instanceof AnnotatedList<?> annotated
                ? (N) annotated.notes.getOrDefault(defaultValue, defaultValue)
                : defaultValue;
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
