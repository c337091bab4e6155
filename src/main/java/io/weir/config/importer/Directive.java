// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** A statement in a keepalived, HAProxy or nginx file: a keyword, its values and an optional nested block. */
public final class Directive {

    private static final int EXCERPT = 70;

    final Line line;
    public final List<String> words;
    public final List<Directive> block = new ArrayList<>();

    Directive(Line line, List<String> words) {
        this.line = line;
        this.words = List.copyOf(words);
    }

    public String keyword() {
        return words.getFirst();
    }

    /** Returns the word at this index. The keyword has index 0. */
    String word(int index) {
        if (index >= words.size()) {
            throw refusal("a value is missing after '" + words.getLast() + "'");
        }
        return words.get(index);
    }

    String wordOr(int index, String absent) {
        return index < words.size() ? words.get(index) : absent;
    }

    List<String> from(int index) {
        return words.subList(Math.min(index, words.size()), words.size());
    }

    int number(int index) {
        return number(word(index));
    }

    int number(String word) {
        if (!Patterns.matches(word, "[0-9]{1,9}")) {
            throw refusal("'" + word + "' is no number");
        }
        return Integer.parseInt(word);
    }

    int port(String word) {
        int port = Patterns.matches(word, "[0-9]{1,5}") ? Integer.parseInt(word) : 0;
        if (port < 1 || port > PortRange.MAX_PORT) {
            throw refusal("'" + word + "' is not a port from 1 to 65535");
        }
        return port;
    }

    PortRange ports(String word) {
        String[] ends = word.split("-", 2);
        int first = port(ends[0]);
        int last = port(ends[ends.length - 1]);
        if (last < first) {
            throw refusal("the range '" + word + "' ends before it begins");
        }
        return new PortRange(first, last);
    }

    IpAddress address(String word) {
        try {
            return IpAddress.parse(
                    word.startsWith("[") && word.endsWith("]") ? word.substring(1, word.length() - 1) : word);
        } catch (IllegalArgumentException none) {
            throw refusal("'" + word + "' is no IP address");
        }
    }

    Stream<Directive> all(String keyword) {
        return block.stream().filter(inner -> inner.keyword().equals(keyword));
    }

    InvalidInput refusal(String cause) {
        return new InvalidInput(line, cause);
    }

    /** The start of the directive, to identify it in messages. */
    String excerpt() {
        String text = String.join(" ", words);
        return text.codePointCount(0, text.length()) <= EXCERPT
                ? text
                : text.substring(0, text.offsetByCodePoints(0, EXCERPT)) + "...";
    }
}
