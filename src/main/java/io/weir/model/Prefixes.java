// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** An {@code :allow} or {@code :deny} list. Lists can be very long, so they are compared by checksum. */
public final class Prefixes {
    /**
     * The maximum total number of :allow and :deny prefixes over all proxies. The data path has room for twice as many,
     * because the old and the new list coexist during a change.
     */
    public static final int MAX = 500_000;

    private final List<Cidr> all;
    private final Optional<Path> file;
    private final long checksum;
    private final boolean isRead;

    private Prefixes(List<Cidr> all, Optional<Path> file, long checksum, boolean isRead) {
        this.all = List.copyOf(all);
        this.file = file;
        this.checksum = checksum;
        this.isRead = isRead;
    }

    public static Prefixes of(List<Cidr> all) {
        return new Prefixes(all, Optional.empty(), checksum(all), true);
    }

    public static Prefixes of(List<Cidr> all, Path file) {
        return new Prefixes(all, Optional.of(file), checksum(all), true);
    }

    /** Creates a placeholder for a prefix file that has not been read yet. The node loads the prefixes later. */
    public static Prefixes unread(Path file, long checksum) {
        return new Prefixes(List.of(), Optional.of(file), checksum, false);
    }

    private static long checksum(List<Cidr> all) {
        long sum = 1;
        for (Cidr prefix : all) {
            IpAddress address = prefix.address();
            sum = mix(mix(sum, address.high()), address.low());
            sum = mix(sum, prefix.prefixLength() * 256L + address.family().bits());
        }
        return sum;
    }

    private static long mix(long sum, long value) {
        long product = (sum ^ value) * 0x9E3779B97F4A7C15L;
        return (product ^ product >>> 32) * 0xBF58476D1CE4E5B9L + 1;
    }

    static int size(Optional<Prefixes> list) {
        return list.isPresent() ? list.get().all.size() : 0;
    }

    public List<Cidr> all() {
        return all;
    }

    public Optional<Path> file() {
        return file;
    }

    public long checksum() {
        return checksum;
    }

    public boolean isRead() {
        return isRead;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Prefixes prefixes && checksum == prefixes.checksum && file.equals(prefixes.file);
    }

    @Override
    public int hashCode() {
        return Long.hashCode(checksum);
    }

    @Override
    public String toString() {
        return file.map(Path::toString).orElseGet(all::toString);
    }
}
