// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.engine.facts.Listing;
import io.weir.engine.facts.Listing.Member;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the discovered targets, so that a node can start while their sources are down. Format:
 *
 * <pre>
 * weir-discovered 2
 * source SOURCE
 * ENDPOINT WEIGHT TIER [HOST]
 * removed ENDPOINT
 * end
 * </pre>
 *
 * Version 1 has no "removed" lines.
 */
final class ListingsFile {

    private static final Logger LOG = LoggerFactory.getLogger(ListingsFile.class);
    private static final String HEADER = "weir-discovered 2";
    private static final Set<String> READABLE_HEADERS = Set.of("weir-discovered 1", HEADER);
    private static final String REMOVED = "removed ";
    private static final String SOURCE = "source ";
    private static final String TRAILER = "end";
    private static final int MAX_BYTES = 64 << 20;

    private final LineFile file;

    ListingsFile(Path path) {
        this.file = new LineFile(path, OwnFiles.FOR_ALL, MAX_BYTES);
    }

    Map<String, Listing> read() {
        try {
            return file.read().map(text -> parse(text.lines().toList())).orElse(Map.of());
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("the discovered targets in {} are not restored: {}", file.path(), e.getMessage());
            return Map.of();
        }
    }

    private static Map<String, Listing> parse(List<String> lines) {
        if (lines.size() < 2
                || !READABLE_HEADERS.contains(lines.getFirst())
                || !lines.getLast().equals(TRAILER)) {
            throw new IllegalArgumentException("it is damaged, or of a later version");
        }
        Map<String, Listing> listings = new HashMap<>();
        List<Member> members = new ArrayList<>();
        Set<Endpoint> removed = new HashSet<>();
        for (String line : lines.subList(1, lines.size() - 1).reversed()) {
            if (line.startsWith(SOURCE)) {
                listings.put(line.substring(SOURCE.length()), new Listing(members.reversed(), removed));
                members.clear();
                removed.clear();
            } else if (line.startsWith(REMOVED)) {
                removed.add(Endpoint.parse(line.substring(REMOVED.length())));
            } else if (line.matches("\\S+ [0-9]{1,5} [0-9]{1,5}( \\S+)?")) {
                List<String> fields = List.of(line.split(" "));
                Endpoint endpoint = Endpoint.parse(fields.get(0));
                Optional<String> host = fields.stream().skip(3).findFirst();
                members.add(
                        new Member(endpoint, Integer.parseInt(fields.get(1)), Integer.parseInt(fields.get(2)), host));
            } else {
                throw new IllegalArgumentException("a line is damaged");
            }
        }
        return listings;
    }

    /** Returns an error message on failure. */
    Optional<String> write(Map<String, Listing> listings) {
        if (listings.isEmpty()) {
            file.remove();
            return Optional.empty();
        }
        List<String> lines = new ArrayList<>(List.of(HEADER));
        new TreeMap<>(listings).forEach((source, listing) -> {
            lines.add(SOURCE + source);
            for (Member member : listing.members()) {
                String line = member.endpoint() + " " + member.weight() + " " + member.tier();
                lines.add(line + member.host().map(host -> " " + host).orElse(""));
            }
            listing.former().stream()
                    .map(endpoint -> REMOVED + endpoint)
                    .sorted()
                    .forEach(lines::add);
        });
        lines.add(TRAILER);
        try {
            file.write(lines);
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of("cannot write " + file.path() + " (" + e.getMessage() + "), so a restart could lose"
                    + " the discovered targets: free some disk space, and let weir's user write to its directory");
        }
    }
}
