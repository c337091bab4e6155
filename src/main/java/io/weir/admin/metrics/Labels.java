// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;

/** The labels of a Prometheus sample. They are encoded as text once, and then reused across samples and scrapes. */
final class Labels {

    private static final Pattern QUOTED = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"");

    /** The labels in UTF-8. The closing brace is left out, so that a histogram can append its "le" label. */
    final byte[] text;

    Labels(List<String> names, String... values) {
        if (values.length != names.size()) {
            throw new IllegalArgumentException("the values " + List.of(values) + " do not match the labels " + names);
        }
        StringBuilder builder = new StringBuilder(96);
        for (int i = 0; i < values.length; i++) {
            builder.append(i == 0 ? '{' : ',').append(names.get(i)).append("=\"");
            builder.append(escaped(values[i])).append('"');
        }
        text = builder.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static String escaped(String value) {
        for (char next : value.toCharArray()) {
            if (next == '"' || next == '\\' || next == '\n') {
                return value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
            }
        }
        return value;
    }

    /** Parses the values from {@link #text}, because storing them separately would double the memory use. */
    List<String> values() {
        return QUOTED.matcher(new String(text, StandardCharsets.UTF_8))
                .results()
                .map(value -> value.group(1).translateEscapes())
                .toList();
    }
}
