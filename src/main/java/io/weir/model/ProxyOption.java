package io.weir.model;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * An option of a proxy, read with {@link Proxy#option} and set with {@link Proxy#with(ProxyOption, Object)}. A new option is a new
 * constant here. It changes no constructor and no record pattern of a program.
 *
 * @param <T> the type of its value, which is immutable
 */
public final class ProxyOption<T> {

    /**
     * How long a client of a proxy with SNI routes may say nothing: 100 ms to 5 minutes. Empty for 3 seconds, or for 30 if the
     * connection is rejected then.
     */
    public static final ProxyOption<Optional<Duration>> HELLO_TIMEOUT = new ProxyOption<>(
            "helloTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkHelloTimeout));

    /** What becomes of a connection whose hello could not be read. */
    public static final ProxyOption<WhenNoName> WHEN_NO_NAME =
            new ProxyOption<>("whenNoName", WhenNoName.DEFAULT, _ -> {});

    /** The data path looks for silent clients 20 times a second. */
    public static final long MIN_HELLO_TIMEOUT_MS = 100;

    public static final long MAX_HELLO_TIMEOUT_MS = 300_000;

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

    private static void checkHelloTimeout(Duration timeout) {
        if (timeout.compareTo(Duration.ofMillis(MIN_HELLO_TIMEOUT_MS)) < 0
                || timeout.compareTo(Duration.ofMillis(MAX_HELLO_TIMEOUT_MS)) > 0) {
            throw new IllegalArgumentException("a hello timeout is " + MIN_HELLO_TIMEOUT_MS + " to "
                    + MAX_HELLO_TIMEOUT_MS + " ms, not " + timeout);
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
