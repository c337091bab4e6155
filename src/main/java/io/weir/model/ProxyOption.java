package io.weir.model;

import java.util.function.Consumer;

/**
 * An option of a proxy, read with {@link Proxy#option} and set with {@link Proxy#with(ProxyOption, Object)}. A new option is a new
 * constant here. It changes no constructor and no record pattern of a program.
 *
 * @param <T> the type of its value, which is immutable
 */
public final class ProxyOption<T> {

    private final String name;
    private final T defaultValue;
    private final Consumer<T> check;

    /** @param check throws {@link IllegalArgumentException} for a value that is not allowed */
    ProxyOption(String name, T defaultValue, Consumer<T> check) {
        this.name = name;
        this.defaultValue = defaultValue;
        this.check = check;
    }

    /** The value in a proxy that does not set this option. */
    public T defaultValue() {
        return defaultValue;
    }

    void check(T value) {
        check.accept(value);
    }

    @Override
    public String toString() {
        return name;
    }
}
