package io.weir.dataplane.attach;

import io.weir.dataplane.host.DelayInterfaces;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.host.NextHopNeighbours;
import io.weir.dataplane.host.OwnedInterfaces;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.host.Sysctls;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.TcFilter;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Plural;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Removes a data path: detaches the hooks, unpins the maps and restores kernel settings. Needs no running node, is
 * idempotent, and removes only objects that Weir created.
 */
public final class Detach {

    private Detach() {}

    /** Returns one message for each object that was removed and each setting that was restored. */
    public static List<String> everythingUnder(Path pinPath) {
        HostRecord record = new HostRecord(pinPath);
        PinDirectory pins = record.pins();
        OwnedInterfaces owned = new OwnedInterfaces(record);
        List<String> messages = new ArrayList<>();
        Sysctls sysctls = new Sysctls(record, messages::add);
        return KernelErrors.translate(() -> {
            if (pins.exists()) {
                pins.requireUsable();
            }
            record.requireSameNamespace();
            sysctls.restoreLocalnet(Optional.empty());
            pins.links().forEach((name, pin) -> {
                PinDirectory.detachLink(pin);
                messages.add("detached " + name.fileName());
            });
            owned.existing().forEach((name, index) -> detachFilters(name, index, messages));
            removeClsact(record, messages);
            DelayInterfaces.removeAll(record, messages::add);
            pins.removeAll().forEach(directory -> messages.add("removed " + directory));
            sysctls.restore();
            releaseNextHops(record, messages);
            owned.releaseAll();
            record.close();
            return messages;
        });
    }

    /** Stops refreshing the ARP and NDP entries of next hops, unless another Weir instance is on this host. */
    private static void releaseNextHops(HostRecord record, List<String> messages) {
        // Keep the neighbour entries if another Weir instance shares them. That instance may be forwarding while its
        // daemon is stopped, and then could not recreate them.
        int released = record.others().isEmpty() ? NextHopNeighbours.releaseAll() : 0;
        if (released > 0) {
            messages.add(
                    "released " + Plural.of(released, "neighbour", "neighbours") + " that the kernel kept resolved");
        }
    }

    private static void detachFilters(String name, int index, List<String> messages) {
        for (TcDirection direction : TcDirection.values()) {
            TcFilter filter = TcHook.filter(index, direction);
            if (filter.query().isPresent()) {
                filter.detach();
                messages.add("detached TC " + direction.text() + " from " + name);
            }
        }
    }

    private static void removeClsact(HostRecord record, List<String> messages) {
        for (HostRecord.Entry entry : record.entries(HostRecord.CLSACT)) {
            NetworkInterfaces.index(entry.subject()).ifPresent(index -> {
                if (Stream.of(TcDirection.values()).allMatch(direction -> TcFilter.hasNoFilters(index, direction))) {
                    TcFilter.destroyClsact(index);
                    messages.add("removed clsact from " + entry.subject());
                } else {
                    messages.add("left clsact on " + entry.subject() + ": other programs have filters there");
                }
            });
            record.remove(entry);
        }
    }
}
