// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.image;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Prefixes;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.util.HexFormat;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * The client networks that a proxy allows and denies. Two instances are equal if their checksums ({@code id}) match.
 */
public record AccessList(long id, Optional<Prefixes> allowed, Optional<Prefixes> denied) {
    public static final AccessList NONE = ofId(0);

    /** Returns a reference to a list that is already in the kernel. It holds the id, but no prefixes. */
    public static AccessList ofId(long id) {
        return new AccessList(id, Optional.empty(), Optional.empty());
    }

    static AccessList of(Proxy proxy) {
        Optional<Prefixes> allowed = proxy.option(ProxyOption.ALLOW);
        Optional<Prefixes> denied = proxy.option(ProxyOption.DENY);
        long id = allowed.map(Prefixes::checksum).orElse(0L) * 0x9E3779B97F4A7C15L
                + denied.map(Prefixes::checksum).orElse(0L);
        return new AccessList(id, allowed, denied);
    }

    /**
     * Calls {@code rule} with each prefix and whether it is allowed. A later call overrides an earlier call for the
     * same prefix.
     */
    public void forEach(BiConsumer<Cidr, Boolean> rule) {
        for (Family family : Family.values()) {
            rule.accept(new Cidr(new IpAddress(family, 0, 0), 0), allowed.isEmpty());
        }
        allowed.ifPresent(list -> list.all().forEach(prefix -> rule.accept(prefix, true)));
        denied.ifPresent(list -> list.all().forEach(prefix -> rule.accept(prefix, false)));
    }

    @Override
    public boolean equals(Object other) {
        // Compare only the id, which is a checksum of the entries. That way, the entries need not be read from the BPF
        // map.
        return other instanceof AccessList list && id == list.id;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(id);
    }

    @Override
    public String toString() {
        return HexFormat.of().toHexDigits(id);
    }
}
