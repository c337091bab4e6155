package io.weir.dataplane.host;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.net.NetworkInterfaces;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The interfaces that a data path is attached to, as listed in its {@link HostRecord}. Two data paths cannot share an
 * interface: they would interfere with each other's packets, and before Linux 6.6 their TC filters would replace each
 * other.
 */
public record OwnedInterfaces(HostRecord record) {

    static final String KIND = "interface";

    public void claim(String name, int index) {
        HostRecord.withHostLock(() -> {
            requireUnclaimed(name, index);
            markOwned(name, index);
            return true;
        });
    }

    /** @throws DataplaneException if another data path has claimed the interface */
    public void requireUnclaimed(String name, int index) {
        for (HostRecord other : record.others()) {
            if (owns(other, name, index)) {
                Path pinPath = other.pins().root();
                throw new DataplaneException(
                        "interface " + name + " is held by the data path under " + pinPath
                                + ": remove it from one of the two configurations, or detach that data path"
                                + " (weir detach --pin-path " + pinPath + ")",
                        Errno.EBUSY);
            }
        }
    }

    public void markOwned(String name, int index) {
        if (!owns(record, name, index)) {
            release(name); // forget any earlier interface that had this name
            record.add(List.of(new HostRecord.Entry(KIND, name, String.valueOf(index))));
        }
    }

    public void release(String name) {
        record.find(KIND, name).ifPresent(record::remove);
    }

    public void releaseAll() {
        record.entries(KIND).forEach(record::remove);
    }

    /** Maps the current name of each claimed interface to its index. Omits interfaces that no longer exist. */
    public Map<String, Integer> existing() {
        Map<String, Integer> existing = new TreeMap<>();
        for (HostRecord.Entry entry : record.entries(KIND)) {
            int index = Integer.parseInt(entry.oldValue());
            NetworkInterfaces.name(index).ifPresent(name -> existing.put(name, index));
        }
        return existing;
    }

    private static boolean owns(HostRecord record, String name, int index) {
        return record.find(KIND, name).map(HostRecord.Entry::oldValue).equals(Optional.of(String.valueOf(index)));
    }
}
