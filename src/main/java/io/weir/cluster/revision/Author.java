// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import java.util.function.Supplier;

/** The author of the changes that the current thread makes. */
public final class Author {

    private static final ScopedValue<String> NAME = ScopedValue.newInstance();

    private Author() {}

    public static <T> T as(String name, Supplier<T> work) {
        return ScopedValue.where(NAME, name).call(work::get);
    }

    public static String present() {
        return NAME.orElse(System.getProperty("user.name") + " by the Java API");
    }
}
