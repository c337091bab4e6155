// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import java.util.function.Supplier;

/** Holds the name that is recorded as the author of configuration changes made by the current thread. */
public final class Author {

    private static final ScopedValue<String> NAME = ScopedValue.newInstance();

    private Author() {}

    public static <T> T as(String name, Supplier<T> work) {
        return ScopedValue.where(NAME, name).call(work::get);
    }

    public static String current() {
        return NAME.orElse(System.getProperty("user.name") + " by the Java API");
    }
}
