// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;

/** The labels of a sample, encoded for the text formats, so that many samples and scrapes can share the encoding. */
final class Labels {

    private static final Pattern QUOTED = Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"");

    /** The UTF-8 text without the closing brace, after which a histogram adds a label. Empty if there are no labels. */
    final byte[] text;

    Labels(List<String> names, String... values) {
        if (values.length != names.size()) {
            throw new IllegalArgumentException("the values " + List.of(values) + " do not match the labels " + names);
        }
        StringBuilder all = new StringBuilder(96);
        for (int i = 0; i < values.length; i++) {
            all.append(i == 0 ? '{' : ',').append(names.get(i)).append("=\"");
            all.append(escaped(values[i])).append('"');
        }
        text = all.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static String escaped(String value) {
        for (char next : value.toCharArray()) {
            if (next == '"' || next == '\\' || next == '\n') {
                return value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
            }
        }
        return value;
    }

    /** Decodes the values. Keeping them beside the text would double the memory. */
    List<String> values() {
        return QUOTED.matcher(new String(text, StandardCharsets.UTF_8))
                .results()
                .map(value -> value.group(1).translateEscapes())
                .toList();
    }
}
