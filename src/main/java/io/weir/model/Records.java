// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;

/** Copies a record with one component changed. Uses reflection, so avoid it on hot paths. */
final class Records {

    private Records() {}

    /** Returns a copy with one component replaced. All others are the same objects, so their hidden fields are kept. */
    @SuppressWarnings("unchecked") // a class's constructor creates an instance of that class
    static <R extends Record> R with(R record, String component, Object value) {
        RecordComponent[] components = record.getClass().getRecordComponents();
        Class<?>[] types =
                Arrays.stream(components).map(RecordComponent::getType).toArray(Class<?>[]::new);
        Object[] values = new Object[components.length];
        try {
            for (int i = 0; i < values.length; i++) {
                values[i] = components[i].getAccessor().invoke(record);
            }
            values[
                    Arrays.stream(components)
                            .map(RecordComponent::getName)
                            .toList()
                            .indexOf(component)] = value;
            return (R) record.getClass().getConstructor(types).newInstance(values);
        } catch (InvocationTargetException refused) {
            throw refused.getCause() instanceof RuntimeException invalid ? invalid : new IllegalStateException(refused);
        } catch (ReflectiveOperationException inaccessible) {
            throw new IllegalStateException(inaccessible);
        }
    }
}
