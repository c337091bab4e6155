package io.weir.node.problems;

import io.weir.linux.files.LineFile;
import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A file that lists the VIPs assigned to this host, so that Weir can notice a lost VIP after a restart. The first line
 * is the version. Each other line has a VIP, its interface and the VRRP master instances, separated by tabs.
 *
 * @param isResumed whether an earlier process left the data path attached; if not, the file is stale and ignored
 */
public record VipOwnerRecord(LineFile file, boolean isResumed) {

    private static final String VERSION = "version 1";

    /** @param masters the VRRP instances in the master state, each written as "TIME_OF_BECOMING_MASTER NAME" */
    record Holding(String interfaceName, Set<String> masters) {}

    /** Reads the VIPs that this host had. Returns an empty map if the file is missing or damaged. */
    Map<IpAddress, Holding> read() {
        Map<IpAddress, Holding> held = new HashMap<>();
        try {
            List<String> lines = file.lines();
            if (isResumed && lines.indexOf(VERSION) == 0) {
                for (String line : lines.subList(1, lines.size())) {
                    List<String> words = List.of(line.split("\t", -1));
                    held.put(
                            IpAddress.parse(words.getFirst()),
                            new Holding(words.get(1), Set.copyOf(words.subList(2, words.size()))));
                }
            }
            return held;
        } catch (IllegalArgumentException | IndexOutOfBoundsException damaged) {
            return Map.of();
        }
    }

    void write(Map<IpAddress, Holding> held) {
        List<String> lines = new ArrayList<>(List.of(VERSION));
        held.forEach((vip, last) ->
                lines.add((vip + "\t" + last.interfaceName() + "\t" + String.join("\t", last.masters())).strip()));
        file.update(lines, "the next start will not notice a lost VIP");
    }
}
