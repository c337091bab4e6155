package io.weir.node.problems;

import io.weir.linux.files.OwnFiles;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Where each VIP was seen last, in a file for the next process. After its version, a line has a VIP and its holding, split by tabs. */
public final class VipOwnerRecord {

    private static final String VERSION = "version 1";
    private static final int MAX_BYTES = 1 << 22;

    private final Path file;
    private final boolean isResumed;
    private List<String> written = List.of();

    /** @param masters the instances that were master, each with the time since when */
    record Holding(String interfaceName, Set<String> masters) {}

    /** @param isResumed whether an earlier process has left the data path; if not, the file is stale and ignored */
    public VipOwnerRecord(Path file, boolean isResumed) {
        this.file = file;
        this.isResumed = isResumed;
    }

    /** Without a file that can be read, a lost VIP counts as one that was never here. */
    Map<IpAddress, Holding> read() {
        Map<IpAddress, Holding> held = new HashMap<>();
        try {
            List<String> lines = OwnFiles.read(file, MAX_BYTES).lines().toList();
            if (isResumed && lines.indexOf(VERSION) == 0) {
                for (String line : lines.subList(1, lines.size())) {
                    List<String> words = List.of(line.split("\t", -1));
                    held.put(
                            IpAddress.parse(words.getFirst()),
                            new Holding(words.get(1), Set.copyOf(words.subList(2, words.size()))));
                }
            }
            return held;
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException none) {
            return Map.of();
        }
    }

    /** Removes the file when its data path is gone. */
    public static void remove(Path file) {
        try {
            OwnFiles.remove(file);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Does nothing without a change. */
    void write(Map<IpAddress, Holding> held) {
        List<String> lines = new ArrayList<>(List.of(VERSION));
        held.forEach((vip, last) ->
                lines.add((vip + "\t" + last.interfaceName() + "\t" + String.join("\t", last.masters())).strip()));
        if (!lines.equals(written)) {
            written = lines; // set first, so that a failing write is reported only once
            try {
                OwnFiles.replace(file, lines, OwnFiles.FOR_ALL);
            } catch (IOException failed) {
                throw new UncheckedIOException(failed);
            }
        }
    }
}
