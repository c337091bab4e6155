package io.weir.probe;

import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.IpAddress;
import io.weir.model.Plural;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file with the last known addresses of host names, so that a node can start while DNS is down. Each line has a name
 * and its addresses, separated by spaces.
 */
final class DnsCacheFile {

    static final int MAX_NAMES = 4_096;
    static final int MAX_ADDRESSES = 256;
    private static final int MAX_BYTES = 64 << 20;
    private static final String NAME_PATTERN = "[A-Za-z0-9._-]{1,254}";
    private static final Logger LOG = LoggerFactory.getLogger(DnsCacheFile.class);

    private final LineFile file;

    DnsCacheFile(Path file) {
        this.file = new LineFile(file, OwnFiles.FOR_ALL, MAX_BYTES);
    }

    /**
     * Returns the name under which a host's recently removed addresses are stored. No real host has such a name (RFC
     * 6761), so versions of Weir that do not store removed addresses ignore the line.
     */
    static String nameForRemoved(String host) {
        return host + ".removed.invalid";
    }

    /** Adds a host's recently removed addresses to the names to write, if the file's limits allow that. */
    static void addRemoved(Map<String, List<IpAddress>> names, String host, List<IpAddress> removed) {
        String name = nameForRemoved(host);
        if (!removed.isEmpty() && names.size() < MAX_NAMES && name.matches(NAME_PATTERN)) {
            names.put(name, removed);
        }
    }

    SortedMap<String, List<IpAddress>> read() {
        SortedMap<String, List<IpAddress>> names = new TreeMap<>();
        try {
            // read() tolerates invalid UTF-8, so one damaged line does not make the whole file unreadable.
            String text = file.read().orElse("");
            int damaged = 0;
            for (String line : (Iterable<String>) text.lines()::iterator) {
                if (names.size() < MAX_NAMES && !add(line, names)) {
                    damaged++;
                }
            }
            if (damaged > 0) {
                LOG.warn("{}: {} left out", file.path(), Plural.of(damaged, "damaged line was", "damaged lines were"));
            }

        } catch (IOException e) {
            LOG.warn("cannot read the DNS cache {}, so it is ignored: {}", file.path(), e.toString());
        }
        return names;
    }

    private static boolean add(String line, Map<String, List<IpAddress>> names) {
        String[] fields = line.split(" ");
        if (fields.length < 2 || fields.length > 1 + MAX_ADDRESSES || !fields[0].matches(NAME_PATTERN)) {
            return false;
        }
        try {
            List<IpAddress> addresses =
                    Stream.of(fields).skip(1).map(IpAddress::parse).toList();
            return names.putIfAbsent(fields[0], addresses) == null;
        } catch (IllegalArgumentException damaged) {
            return false;
        }
    }

    void write(SortedMap<String, List<IpAddress>> names) {
        List<String> lines = names.entrySet().stream()
                .filter(name -> !name.getValue().isEmpty())
                .limit(MAX_NAMES)
                .map(name -> name.getValue().stream()
                        .limit(MAX_ADDRESSES)
                        .map(IpAddress::toString)
                        .collect(Collectors.joining(" ", name.getKey() + " ", "")))
                .toList();
        file.tryWrite(lines, "the resolved addresses of host names are not saved for a restart");
    }
}
