// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.util.Optional;
import java.util.function.Function;

/**
 * Reads a proxy's optional settings. When a configuration is written, settings with default values are left out. This
 * way, unused new options do not make the file unreadable for older Weir versions.
 */
final class OptionKeys {
    private final Keys<Proxy> keys;
    private Function<Proxy, Proxy> withOptions = Function.identity();

    OptionKeys(Keys<Proxy> keys) {
        this.keys = keys;
    }

    /** Like {@link Keys#key}. */
    Declaration key(String name, String help) {
        return new Declaration(name, help);
    }

    final class Declaration {
        private final String name;
        private final String help;

        private Declaration(String name, String help) {
            this.name = name;
            this.help = help;
        }

        boolean flag(ProxyOption<Boolean> option) {
            return optional(Kind.FLAG, option);
        }

        <E extends Enum<E>> E oneOf(ProxyOption<E> option) {
            return keys.skipIfMissing(name)
                    ? option.defaultValue()
                    : optional(Kind.oneOf(option.defaultValue().getDeclaringClass()), option);
        }

        <T> T optional(Kind<T> kind, ProxyOption<T> option) {
            T fallback = option.defaultValue();
            return keys.skipIfMissing(name)
                    ? fallback
                    : set(option, keys.key(name, help).omitDefault(kind, fallback, "", proxy -> proxy.option(option)));
        }

        <T> Optional<T> maybe(Kind<T> kind, String defaultDoc, ProxyOption<Optional<T>> option) {
            return keys.skipIfMissing(name)
                    ? Optional.empty()
                    : set(option, keys.key(name, help).maybe(kind, defaultDoc, proxy -> proxy.option(option)));
        }
    }

    <T> T set(ProxyOption<T> option, T value) {
        if (!value.equals(option.defaultValue())) {
            withOptions = withOptions.andThen(proxy -> proxy.with(option, value));
        }
        return value;
    }

    Proxy applyTo(Proxy base) {
        return withOptions.apply(base);
    }
}
