package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostLinks;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.OwnedInterfaces;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.engine.image.Image;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Attaches the data path to interfaces: always to TC ingress and egress, and in XDP modes also to XDP. The XDP program
 * runs first, and passes the packets that it cannot handle to TC.
 */
public final class Attachments {

    private static final Logger LOG = LoggerFactory.getLogger(Attachments.class);

    private final PinDirectory pins;
    private final TcHook tc;
    private final XdpHook xdp;
    private final OwnedInterfaces owned;
    private final BpfObjects objects;
    private final AttachmentStatus status;
    private final Map<String, Request> requests = new HashMap<>();

    /** A request to attach to an interface. The NIC's properties are saved with it, to detect when they change. */
    private record Request(Image.Hook hook, Nic nic) {}

    /** The properties of a NIC that decide whether its driver accepts XDP. {@code members} are a bond's NICs. */
    private record Nic(int mtu, int offloads, Set<Integer> members) {

        static Nic of(HostLinks host, NetworkLink link) {
            return new Nic(link.mtu(), NetworkInterfaces.offloads(link.name()), host.ports(link));
        }
    }

    public Attachments(HostRecord record, TcHook.Kind kind, BpfObjects objects) {
        this.pins = record.pins();
        this.tc = new TcHook(record, kind);
        this.xdp = new XdpHook(pins, objects);
        this.owned = new OwnedInterfaces(record);
        this.objects = objects;
        this.status = new AttachmentStatus(tc);
    }

    /** Renames the pinned links of interfaces that were renamed, and removes those of deleted interfaces. */
    private void followRenames() {
        pins.links().forEach((name, pin) -> {
            int index = BpfLink.info(pin).interfaceIndex();
            Optional<String> newName = index == 0 ? Optional.empty() : NetworkInterfaces.name(index);
            if (newName.isEmpty()) {
                PinDirectory.remove(pin);
            } else if (!newName.get().equals(name.interfaceName())) {
                PinDirectory.rename(pin, pins.link(new LinkName(name.hook(), newName.get())));
                status.rename(name.interfaceName(), newName.get());
                Optional.ofNullable(requests.remove(name.interfaceName()))
                        .ifPresent(request -> requests.put(newName.get(), request));
                owned.release(name.interfaceName());
            }
        });
    }

    public Map<String, Image.Hook> read() {
        followRenames();
        Map<String, Image.Hook> hooks = attachedHooks(pins, tc);
        hooks.forEach((name, hook) -> owned.markOwned(name, hook.interfaceIndex()));
        status.update(hooks);
        requests.keySet().retainAll(hooks.keySet());
        if (!requests.keySet().containsAll(hooks.keySet())) {
            HostLinks host = HostLinks.read();
            hooks.forEach((name, hook) -> host.named(name)
                    .ifPresent(link -> requests.computeIfAbsent(name, _ -> new Request(hook, Nic.of(host, link)))));
        }
        return hooks;
    }

    /** Returns the attached hooks by interface name, without modifying any pins or files. */
    public static Map<String, Image.Hook> attachedHooks(PinDirectory pins, TcHook tc) {
        Set<String> names = new TreeSet<>(tc.filterInterfaces());
        pins.links().keySet().forEach(link -> names.add(link.interfaceName()));
        Map<String, Image.Hook> hooks = new TreeMap<>();
        for (String name : names) {
            NetworkInterfaces.index(name)
                    .ifPresent(index -> mode(pins, tc, name, index)
                            .ifPresent(mode -> hooks.put(name, new Image.Hook(index, mode))));
        }
        return hooks;
    }

    public Map<String, Attachment> statuses() {
        Map<String, Integer> indices = new HashMap<>();
        requests.forEach((name, request) -> indices.put(name, request.hook().interfaceIndex()));
        return status.all(indices);
    }

    public Set<String> names() {
        return status.names();
    }

    /**
     * Replaces the attached BPF programs one by one.
     *
     * @param onReplaced called after each replacement
     */
    public void replacePrograms(Set<String> listenInterfaces, Runnable onReplaced) {
        // Upgrade the interfaces that receive replies before those that accept new connections. Otherwise a new program
        // could create a flow whose replies reach an old program, which might not know that flow.
        Comparator<String> listeningLast = Comparator.comparing(listenInterfaces::contains);
        Map<String, Image.Hook> hooks = new TreeMap<>(listeningLast.thenComparing(Comparator.naturalOrder()));
        hooks.putAll(read());
        hooks.forEach((name, hook) -> {
            replaceXdp(name, hook, onReplaced);
            replaceTc(name, hook, TcDirection.INGRESS, onReplaced);
        });
        // Replace the egress programs last, because they are only a fallback for packets that the ingress programs have
        // left untranslated.
        hooks.forEach((name, hook) -> replaceTc(name, hook, TcDirection.EGRESS, onReplaced));
    }

    /** Loads the programs that {@link #replacePrograms} needs, so that a verifier error occurs before any change. */
    public void loadPrograms() {
        HostLinks host = HostLinks.read();
        read().forEach((name, hook) -> {
            if (hook.mode() != XdpMode.TC) {
                xdp.program(link(host, name, hook.interfaceIndex()), hook.mode());
            }
        });
    }

    private void replaceXdp(String name, Image.Hook hook, Runnable onReplaced) {
        if (hook.mode() != XdpMode.TC) {
            // Replace the TC program first, because the new XDP program passes some packets to it.
            attachTc(name, hook.interfaceIndex(), TcDirection.INGRESS);
            xdp.replace(link(HostLinks.read(), name, hook.interfaceIndex()), hook.mode());
            onReplaced.run();
        }
    }

    private void replaceTc(String name, Image.Hook hook, TcDirection direction, Runnable onReplaced) {
        if (tc.isAttached(name, hook.interfaceIndex(), direction)) {
            attachTc(name, hook.interfaceIndex(), direction);
            onReplaced.run();
        }
    }

    /**
     * Attaches the data path to an interface, or changes its XDP mode. TC handles the packets during a mode change.
     *
     * @throws DataplaneException if attaching fails; the interface then keeps its old mode
     */
    public void attach(String name, Image.Hook hook) {
        followRenames();
        int index = hook.interfaceIndex();
        HostLinks host = HostLinks.read();
        NetworkLink link = link(host, name, index);
        Attachment preferred = ModeChoice.of(host, link, hook.mode());
        boolean isNew = mode(pins, tc, name, index).isEmpty();
        owned.claim(name, index);
        try {
            attachTc(name, index, TcDirection.EGRESS);
            attachTc(name, index, TcDirection.INGRESS);
            // Wait for the XDP program last, so that the kernel attaches the TC programs during its verification.
            Attachment chosen = ModeChoice.loadOrFallBack(link, hook.mode(), preferred, objects);
            status.put(name, changeXdp(host, link, hook.mode(), chosen));
            requests.put(name, new Request(hook, Nic.of(host, link)));
            LOG.info("attached to {}", name);
        } catch (RuntimeException refused) {
            if (isNew) {
                detach(name);
            }
            throw refused;
        }
    }

    /** @throws DataplaneException if the interface is missing or does not carry Ethernet frames */
    public static void requireAttachable(String name, Image.Hook hook) {
        HostLinks host = HostLinks.read();
        ModeChoice.of(host, link(host, name, hook.interfaceIndex()), hook.mode());
    }

    /**
     * Changes an interface's XDP mode. Native and generic XDP cannot run together, so the old program is detached
     * before the new one is attached.
     */
    private Attachment changeXdp(HostLinks host, NetworkLink link, XdpMode mode, Attachment chosen) {
        Optional<XdpMode> oldMode = XdpHook.mode(pins, link.name(), link.index());
        if (chosen.mode() == XdpMode.TC) {
            xdp.detach(link.name());
            return chosen;
        }
        if (oldMode.filter(chosen.mode()::equals).isPresent()) {
            return chosen;
        }
        Optional<DataplaneException> conflict =
                oldMode.isEmpty() ? XdpHook.foreignProgramError(link) : Optional.empty();
        if (conflict.isPresent()) {
            if (mode != XdpMode.AUTO) {
                throw conflict.get();
            }
            return new Attachment(XdpMode.TC, "the interface has another XDP program");
        }
        xdp.detach(link.name());
        try {
            xdp.attach(host, link, chosen.mode());
            return chosen;
        } catch (KernelException refused) {
            Attachment fallback = ModeChoice.tcFallback(NetworkInterfaces.driver(link.name()), refused.errorName());
            if (mode == XdpMode.AUTO) {
                return fallback;
            }
            oldMode.ifPresent(before -> xdp.attach(host, link, before));
            throw ModeChoice.cannotRun(link, mode, fallback.reason(), refused);
        }
    }

    /**
     * Reattaches XDP to NICs whose settings, such as the MTU, have changed. Reattaching forces the driver to check that
     * XDP works with the new settings.
     */
    public void reattachChangedInterfaces(Consumer<String> beforeDetach) {
        followRenames();
        status.invalidate();
        if (requests.isEmpty()) {
            return;
        }
        HostLinks host = HostLinks.read();
        Map.copyOf(requests).forEach((name, before) -> {
            NetworkLink link = host.links().get(before.hook().interfaceIndex());
            // If the MTU is now too large for XDP, staying attached could silently drop large packets.
            if (link != null && link.name().equals(name) && needsReattach(link, before.nic(), Nic.of(host, link))) {
                beforeDetach.accept(name);
                xdp.detach(name);
                reattachOrUseTc(host, link, before.hook());
            }
        });
    }

    /**
     * Whether to attach XDP again after a NIC's settings have changed. A NIC that runs XDP is reattached only after an
     * MTU change, which can break XDP. Other NICs are retried after any change, because XDP may work now.
     */
    private boolean needsReattach(NetworkLink link, Nic before, Nic current) {
        boolean runsXdp = XdpHook.mode(pins, link.name(), link.index()).isPresent();
        return runsXdp ? before.mtu() != current.mtu() : !before.equals(current);
    }

    private void reattachOrUseTc(HostLinks host, NetworkLink link, Image.Hook hook) {
        try {
            attach(link.name(), hook);
        } catch (DataplaneException refused) {
            status.put(link.name(), new Attachment(XdpMode.TC, String.valueOf(refused.getMessage())));
            requests.put(link.name(), new Request(hook, Nic.of(host, link)));
        }
    }

    public Set<String> xdpInterfaces() {
        return xdp.interfaces();
    }

    /** Detaches the XDP and TC programs, even if the interface has been deleted. */
    public void detach(String name) {
        int index = NetworkInterfaces.index(name).orElse(0);
        xdp.detach(name);
        tc.detach(name, index, TcDirection.INGRESS);
        tc.detach(name, index, TcDirection.EGRESS);
        status.remove(name);
        requests.remove(name);
        owned.release(name);
    }

    private static NetworkLink link(HostLinks host, String name, int index) {
        NetworkLink link = host.named(name)
                .orElseThrow(() -> new DataplaneException(
                        "there is no interface " + name + ": create it, or correct the name", 0));
        if (link.index() != index) {
            throw new DataplaneException("interface " + name + " no longer has the index " + index, 0);
        }
        return link;
    }

    private void attachTc(String name, int index, TcDirection direction) {
        tc.attach(
                name,
                index,
                direction,
                direction == TcDirection.INGRESS ? objects.program(BpfObjects.INGRESS) : objects.prepareEgress());
    }

    private static Optional<XdpMode> mode(PinDirectory pins, TcHook tc, String name, int index) {
        return XdpHook.mode(pins, name, index)
                .or(() -> tc.isAttached(name, index, TcDirection.INGRESS) ? Optional.of(XdpMode.TC) : Optional.empty());
    }
}
