// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.AbstractList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.RandomAccess;

/**
 * An immutable list that carries extra values, called notes. Records of the public API use notes to add fields.
 *
 * <p>Adding a component to a released record would break record patterns in users' programs. Java records cannot have
 * other instance fields. So a field that is added later (a "hidden field") is stored as a note of one of the record's
 * lists:
 * <ul>
 * <li>{@link Proxy}: its list of SNI routes carries its options
 * <li>{@link Listen}: its list of interfaces carries the additional VIPs and {@code isLocal}
 * <li>{@link Group}: its list of targets carries the targets' options
 * <li>{@link HealthCheck}: its list of expected HTTP statuses carries its options
 * <li>{@link Cluster} and {@link Settings}: the list of cluster seeds carries the newer settings
 * <li>{@link BgpStatus}: its list of VIPs carries the source prefixes
 * <li>{@code Probe}: the check's list of expected HTTP statuses carries the proxy
 * <li>{@code Connections.Page}: its list of connections carries their source addresses after NAT
 * <li>{@code Snapshot}: each list of a group's targets carries those that are backups by their SRV priority
 * </ul>
 *
 * <p>Calling such a record's constructor with a different list loses the hidden fields, so copy it only with its {@code
 * with} methods. {@code HiddenFieldsTest} enforces this. A note holds only values of the Java API, never internal data.
 * The list's {@code equals} ignores notes, so each record compares them itself.
 */
public final class AnnotatedList<T> extends AbstractList<T> implements RandomAccess {

    private final List<T> elements;
    /** The extra values attached to this list. The map key of each value is the default value for its kind. */
    private final Map<Object, Object> notes;

    private AnnotatedList(List<T> elements, Map<Object, Object> notes) {
        this.elements = elements;
        this.notes = notes;
    }

    /**
     * Attaches the extra value {@code note} to a list. Replaces an attached value of the same kind, and keeps all other
     * attached values.
     *
     * @param none the default value for this kind of note. It also serves as the key that identifies the kind
     */
    public static <T, N> List<T> of(List<T> elements, N note, N none) {
        List<T> plain = elements instanceof AnnotatedList<T> other ? other.elements : List.copyOf(elements);
        Map<Object, Object> notes = new HashMap<>(elements instanceof AnnotatedList<T> other ? other.notes : Map.of());
        notes.put(none, note);
        notes.remove(none, none);
        return notes.isEmpty() ? plain : new AnnotatedList<>(plain, Map.copyOf(notes));
    }

    /** Copies the extra values that are attached to {@code source} to a list of {@code elements}. */
    static <T> List<T> withNotesOf(List<T> source, List<T> elements) {
        return source instanceof AnnotatedList<T> old
                ? new AnnotatedList<>(List.copyOf(elements), old.notes)
                : elements;
    }

    /** Returns an immutable copy. Unlike {@link List#copyOf}, this keeps the values attached to an AnnotatedList. */
    public static <T> List<T> copyOf(List<T> list) {
        return list instanceof AnnotatedList ? list : List.copyOf(list);
    }

    @SuppressWarnings("unchecked") // a note has the same type as its default value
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
