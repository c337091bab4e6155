// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The client prefixes and TLS server names that appear in the imported rules. */
final class MatchKeys {

    final Set<Cidr> prefixes = new LinkedHashSet<>();
    final Set<String> names = new LinkedHashSet<>();
    /** The prefixes in each HAProxy ACL file. Omits files that Weir could not load as an :allow or :deny list. */
    final Map<Path, Set<Cidr>> files = new LinkedHashMap<>();

    void add(NamePattern pattern) {
        names.addAll(pattern.keys());
    }

    void addAll(MatchKeys other) {
        prefixes.addAll(other.prefixes);
        names.addAll(other.names);
        files.putAll(other.files);
    }

    static Cidr prefix(Directive origin, String text) {
        String[] parts = text.split("/", 2);
        if (Patterns.matches(parts[0], "[\\w.-]*[g-zG-Z][\\w.-]*")) {
            throw new Unsupported(
                    "lists of clients hold addresses, not names; write the addresses of " + parts[0] + " in its place");
        }
        IpAddress address = origin.address(parts[0]);
        if (parts.length == 1) {
            return Cidr.of(address);
        }
        int length = parts[1].contains(".") ? maskLength(origin, parts[1]) : origin.number(parts[1]);
        if (length > address.family().bits()) {
            throw origin.invalid("'" + text + "' is not a valid prefix");
        }
        return new Cidr(address, length);
    }

    static int maskLength(Directive origin, String mask) {
        int bits = (int) origin.address(mask).low();
        if (Integer.bitCount(bits) != Integer.numberOfLeadingZeros(~bits)) {
            throw new Unsupported("the mask " + mask + " is not contiguous; write prefixes");
        }
        return Integer.bitCount(bits);
    }

    static Optional<Cidr> longestEnclosing(Cidr inner, int maxLength, Set<Cidr> prefixes) {
        for (int length = maxLength; length >= 0; length--) {
            Cidr outer = new Cidr(inner.address(), length);
            if (prefixes.contains(outer)) {
                return Optional.of(outer);
            }
        }
        return Optional.empty();
    }
}
