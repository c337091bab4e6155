// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** The query of a URL. Its text starts with "?", unless there is no parameter. */
public record QueryString(String text) {

    public static QueryString of(String name, @Nullable Object value) {
        return new QueryString("").with(name, value);
    }

    public QueryString with(String name, @Nullable Object value) {
        if (value == null) {
            return this;
        }
        String encoded = URLEncoder.encode(value.toString(), StandardCharsets.UTF_8);
        return new QueryString(text + (text.isEmpty() ? "?" : "&") + name + "=" + encoded);
    }
}
