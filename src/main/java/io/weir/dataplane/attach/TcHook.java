package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.OwnedInterfaces;
import io.weir.dataplane.host.PinDirectory;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.TcFilter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/**
 * Attaches programs to TC. Uses pinned TCX links if the kernel has TCX, and clsact filters otherwise. A missing
 * clsact qdisc is created, and recorded so that {@code weir detach} can remove it.
 */
public final class TcHook {

    /**
     * The priority that identifies Weir's TC filters. Other programs are unlikely to use this value. All Weir instances
     * can share it, because at most one of them attaches to an interface.
     */
    private static final int PRIORITY = 0x5765;

    private static final int HANDLE = 1;

    private final PinDirectory pins;
    private final HostRecord record;
    private final OwnedInterfaces owned;
    private final Kind kind;

    public enum Kind {
        LINK,
        FILTER;

        public static Kind ofKernel() {
            return BpfLink.hasTcx() ? LINK : FILTER;
        }
    }

    public TcHook(HostRecord record, Kind kind) {
        this.pins = record.pins();
        this.record = record;
        this.owned = new OwnedInterfaces(record);
        // If an older Weir left TC filters attached, keep using them. Attaching a TCX link as well would run the
        // program twice.
        this.kind = kind == Kind.LINK && hasFilters() ? Kind.FILTER : kind;
    }

    private boolean hasFilters() {
        return owned.existing().values().stream()
                .anyMatch(index -> filter(index, TcDirection.INGRESS).query().isPresent());
    }

    /** Returns the interfaces to search for Weir's TC filters. */
    Set<String> filterInterfaces() {
        // A TC filter cannot be pinned, so bpffs does not show where filters are attached. Any of the interfaces that
        // Weir uses may have one.
        return kind == Kind.FILTER ? owned.existing().keySet() : Set.of();
    }

    static TcFilter filter(int interfaceIndex, TcDirection direction) {
        return new TcFilter(interfaceIndex, direction, PRIORITY, HANDLE);
    }

    public boolean isAttached(String name, int index, TcDirection direction) {
        Path pin = pin(name, direction);
        if (Files.exists(pin)) {
            return BpfLink.info(pin).interfaceIndex() == index;
        }
        return kind == Kind.FILTER && filter(index, direction).query().isPresent();
    }

    /** Lists the TC ingress programs that see packets before Weir does. */
    List<String> programsBefore(String name, int index) {
        if (kind == Kind.FILTER) {
            return filter(index, TcDirection.INGRESS).earlierFilters();
        }
        Path pin = pin(name, TcDirection.INGRESS);
        return Files.exists(pin)
                ? BpfLink.tcxAhead(index, TcDirection.INGRESS, BpfLink.info(pin).programId())
                : List.of();
    }

    void attach(String name, int index, TcDirection direction, BpfProgram program) {
        Path pin = pin(name, direction);
        boolean isAttached = isAttached(name, index, direction);
        if (isAttached && Files.exists(pin)) {
            try (BpfLink link = BpfLink.open(pin)) {
                link.update(program);
            }
        } else if (isAttached) {
            filter(index, direction).attach(program);
        } else if (kind == Kind.FILTER) {
            PinDirectory.detachLink(pin);
            attachFilter(name, index, direction, program);
        } else {
            PinDirectory.detachLink(pin);
            try (BpfLink link = BpfLink.tcx(program, index, direction)) {
                link.pin(pin);
            }
        }
        if (kind == Kind.FILTER) {
            // Record the TC filter even if it was already attached. Older Weir versions did not record their filters.
            pins.markFilters(true);
        }
    }

    void detach(String name, int index, TcDirection direction) {
        PinDirectory.detachLink(pin(name, direction));
        if (kind == Kind.FILTER) {
            if (index > 0) {
                filter(index, direction).detach();
            }
            pins.markFilters(hasFilters());
        }
    }

    private void attachFilter(String name, int index, TcDirection direction, BpfProgram program) {
        HostRecord.Entry entry = new HostRecord.Entry(HostRecord.CLSACT, name, "");
        boolean isRecorded = record.has(HostRecord.CLSACT, name);
        record.add(List.of(entry));
        if (!TcFilter.createClsact(index) && !isRecorded) {
            record.remove(entry);
        }
        filter(index, direction).attach(program);
    }

    private Path pin(String name, TcDirection direction) {
        return pins.link(
                new LinkName(direction == TcDirection.INGRESS ? LinkName.Hook.INGRESS : LinkName.Hook.EGRESS, name));
    }
}
