package io.weir.probe;

import io.weir.model.IpAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the hosts file as the C library does (hosts(5)). A change to the file takes effect at the next lookup. */
final class HostsFile {

    /** Do not cache a file younger than this: a second edit could get the same timestamp and go unnoticed. */
    private static final Duration MIN_AGE_TO_CACHE = Duration.ofSeconds(2);

    private final Path file;
    private Optional<Version> cachedVersion = Optional.empty();

    /** Caches only the names that were looked up, because ad blockers can add over 100,000 names to the file. */
    private final Map<String, List<IpAddress>> names = new HashMap<>();

    HostsFile(Path file) {
        this.file = file;
    }

    /** Identifies one version of the file. {@code key} (device and inode) changes when the file is replaced. */
    record Version(Instant modified, long bytes, String key) {}

    synchronized List<IpAddress> addresses(String host) {
        Optional<Version> current = version();
        Instant cutoff = Instant.now().minus(MIN_AGE_TO_CACHE);
        boolean isCacheable = current.isPresent() && current.get().modified().isBefore(cutoff);
        if (!isCacheable || !current.equals(cachedVersion)) {
            names.clear();
            cachedVersion = isCacheable ? current : Optional.empty();
        }
        return names.computeIfAbsent(key(host), this::find);
    }

    Optional<Version> version() {
        return versionOf(file);
    }

    static Optional<Version> versionOf(Path file) {
        try {
            BasicFileAttributes attrs = Files.readAttributes(file, BasicFileAttributes.class);
            return Optional.of(
                    new Version(attrs.lastModifiedTime().toInstant(), attrs.size(), String.valueOf(attrs.fileKey())));
        } catch (IOException absent) {
            return Optional.empty();
        }
    }

    private List<IpAddress> find(String name) {
        try (Stream<String> lines = Files.lines(file, StandardCharsets.ISO_8859_1)) {
            return lines.filter(line -> line.toLowerCase(Locale.ROOT).contains(name))
                    .map(line -> line.split("#", 2)[0].strip().split("\\s+"))
                    .filter(fields ->
                            Stream.of(fields).skip(1).map(HostsFile::key).anyMatch(name::equals))
                    // Skip a line with an invalid address, as the C library does.
                    .flatMap(fields -> IpAddress.tryParse(fields[0].split("%", 2)[0]).stream())
                    .toList();
        } catch (IOException | UncheckedIOException unreadable) {
            return List.of();
        }
    }

    private static String key(String name) {
        String lower = name.toLowerCase(Locale.ROOT);
        return lower.endsWith(".") ? lower.substring(0, lower.length() - 1) : lower;
    }
}
