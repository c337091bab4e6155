package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostLinks;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.OwnedInterfaces;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.engine.image.Image;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Attaches the data path to interfaces: always to both sides of TC, and in XDP modes also to XDP, which runs first, forwards what
 * it can and leaves the rest to TC.
 */
public final class Attachments {

    private static final Logger LOG = LoggerFactory.getLogger(Attachments.class);

    private final PinDirectory pins;
    private final TcHook tc;
    private final OwnedInterfaces owned;
    private final BpfObjects objects;
    private final AttachmentStatus status;
    private final Map<String, Request> requests = new HashMap<>();

    /**
     * @param hook the requested hook
     * @param nic the nic at that time
     */
    private record Request(Image.Hook hook, Nic nic) {}

    /**
     * The properties of a nic that decide whether its driver accepts XDP.
     *
     * @param offloads those of {@link NetworkInterfaces#offloads}
     * @param members the members of a bond
     */
    private record Nic(int mtu, int offloads, Set<Integer> members) {

        static Nic of(HostLinks host, NetworkLink link) {
            return new Nic(link.mtu(), NetworkInterfaces.offloads(link.name()), host.ports(link));
        }
    }

    public Attachments(PinDirectory pins, TcHook tc, OwnedInterfaces owned, BpfObjects objects) {
        this.pins = pins;
        this.tc = tc;
        this.owned = owned;
        this.objects = objects;
        this.status = new AttachmentStatus(tc);
    }

    /** Renames pins after their interfaces, and removes pins of deleted interfaces. */
    private void followRenames() {
        pins.links().forEach((name, pin) -> {
            Optional<String> now;
            try (BpfLink link = BpfLink.open(pin)) {
                int index = link.info().interfaceIndex();
                now = index == 0 ? Optional.empty() : NetworkInterfaces.name(index);
            }
            if (now.isEmpty()) {
                PinDirectory.remove(pin);
            } else if (!now.get().equals(name.interfaceName())) {
                PinDirectory.rename(pin, pins.link(new LinkName(name.hook(), now.get())));
                status.rename(name.interfaceName(), now.get());
                Optional.ofNullable(requests.remove(name.interfaceName()))
                        .ifPresent(how -> requests.put(now.get(), how));
                owned.release(name.interfaceName());
            }
        });
    }

    /** Reads all attached hooks from the kernel. */
    public Map<String, Image.Hook> read() {
        followRenames();
        Map<String, Image.Hook> hooks = look(pins, tc);
        hooks.forEach((name, hook) -> owned.note(name, hook.interfaceIndex()));
        status.found(hooks);
        requests.keySet().retainAll(hooks.keySet());
        if (!requests.keySet().containsAll(hooks.keySet())) {
            HostLinks host = HostLinks.read();
            hooks.forEach((name, hook) -> host.named(name)
                    .ifPresent(link -> requests.computeIfAbsent(name, _ -> new Request(hook, Nic.of(host, link)))));
        }
        return hooks;
    }

    /** All attached hooks by interface. Read only. */
    public static Map<String, Image.Hook> look(PinDirectory pins, TcHook tc) {
        Set<String> names = new TreeSet<>(tc.unpinned());
        pins.links().keySet().forEach(link -> names.add(link.interfaceName()));
        Map<String, Image.Hook> hooks = new TreeMap<>();
        for (String name : names) {
            NetworkInterfaces.index(name)
                    .ifPresent(index -> mode(pins, tc, name, index)
                            .ifPresent(mode -> hooks.put(name, new Image.Hook(index, mode))));
        }
        return hooks;
    }

    /** The mode and the reason of each attachment. */
    public Map<String, Attachment> reasons() {
        return status.all(indices());
    }

    /** Interfaces on which the data path is attached. */
    public Set<String> names() {
        return status.names();
    }

    private Map<String, Integer> indices() {
        return requests.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().hook().interfaceIndex()));
    }

    /**
     * Replaces the programs of all attached hooks. Each packet meets either the old or the new program. The order matters if the
     * new programs have other maps, so that replies of new connections always find their flow: first interfaces with replies
     * only, then those with clients, and last the egress hooks for replies that the others missed.
     *
     * @param listening interfaces with clients
     * @param replaced called after each hook
     */
    public void replacePrograms(Set<String> listening, Runnable replaced) {
        List<Map.Entry<String, Image.Hook>> order = read().entrySet().stream()
                .sorted(Comparator.comparing(entry -> listening.contains(entry.getKey())))
                .toList();
        order.forEach(entry -> {
            replaceXdp(entry.getKey(), entry.getValue(), replaced);
            replaceTc(entry.getKey(), entry.getValue(), TcDirection.INGRESS, replaced);
        });
        order.forEach(entry -> replaceTc(entry.getKey(), entry.getValue(), TcDirection.EGRESS, replaced));
    }

    /** Loads what {@link #replacePrograms} will attach, so that a program that the kernel refuses is known before anything changes. */
    public void loadPrograms() {
        HostLinks host = HostLinks.read();
        read().forEach((name, hook) -> {
            if (hook.mode() != XdpMode.TC) {
                xdpProgram(link(host, name, hook.interfaceIndex()), hook.mode());
            }
        });
    }

    private void replaceXdp(String name, Image.Hook hook, Runnable replaced) {
        if (hook.mode() != XdpMode.TC) {
            // TC must be ready before XDP leaves packets to it.
            attachTc(name, hook.interfaceIndex(), TcDirection.INGRESS);
            try (BpfLink link = BpfLink.open(xdpPin(name))) {
                link.update(xdpProgram(link(HostLinks.read(), name, hook.interfaceIndex()), hook.mode()));
            }
            replaced.run();
        }
    }

    private void replaceTc(String name, Image.Hook hook, TcDirection direction, Runnable replaced) {
        if (tc.isAttached(name, hook.interfaceIndex(), direction)) {
            attachTc(name, hook.interfaceIndex(), direction);
            replaced.run();
        }
    }

    /**
     * Attaches the data path to an interface in the given mode. Does nothing if it is attached so already. TC stays attached
     * while XDP is changed, so that no packet is missed.
     *
     * @throws DataplaneException if that is not possible; the former attachment stays then
     */
    public void attach(String name, Image.Hook hook) {
        followRenames();
        int index = hook.interfaceIndex();
        HostLinks host = HostLinks.read();
        NetworkLink link = link(host, name, index);
        Attachment wanted = ModeChoice.loaded(link, hook.mode(), choose(host, link, hook), objects);
        boolean isNew = mode(pins, tc, name, index).isEmpty();
        owned.take(name, index);
        try {
            attachTc(name, index, TcDirection.EGRESS);
            attachTc(name, index, TcDirection.INGRESS);
            status.put(name, changeXdp(host, link, hook.mode(), wanted));
            requests.put(name, new Request(hook, Nic.of(host, link)));
            LOG.info("attached to {}", name);
        } catch (RuntimeException refused) {
            if (isNew) {
                detach(name);
            }
            throw refused;
        }
    }

    /** @throws DataplaneException if nothing can be attached there */
    public static void requirePossible(String name, Image.Hook hook) {
        HostLinks host = HostLinks.read();
        choose(host, link(host, name, hook.interfaceIndex()), hook);
    }

    private static Attachment choose(HostLinks host, NetworkLink link, Image.Hook hook) {
        return ModeChoice.of(link, hook.mode(), !host.ports(link).isEmpty());
    }

    /** An interface has only one XDP mode, so the old program is detached first. */
    private Attachment changeXdp(HostLinks host, NetworkLink link, XdpMode mode, Attachment wanted) {
        Optional<XdpMode> former = xdpMode(link.name(), link.index());
        if (wanted.mode() == XdpMode.TC) {
            detachXdp(link.name());
            return wanted;
        }
        if (former.filter(wanted.mode()::equals).isPresent()) {
            return wanted;
        }
        if (former.isEmpty()) {
            Optional<DataplaneException> foreign = foreign(link);
            if (foreign.isPresent()) {
                return instead(mode, ModeChoice.refused(Optional.empty(), "it has another program"), foreign.get());
            }
        }
        detachXdp(link.name());
        try {
            linkBelow(host, link, wanted.mode());
            return wanted;
        } catch (KernelException refused) {
            Attachment tc = ModeChoice.refused(NetworkInterfaces.driver(link.name()), refused.errorName());
            boolean isAsked = mode != XdpMode.AUTO;
            if (isAsked) {
                former.ifPresent(before -> linkBelow(host, link, before));
            }
            return instead(
                    mode,
                    tc,
                    new DataplaneException(
                            "interface " + link.name() + " cannot run "
                                    + mode.name().toLowerCase(Locale.ROOT) + " XDP: " + tc.why()
                                    + "; set :xdp-mode :auto, which falls back to TC",
                            refused.errno(),
                            refused));
        }
    }

    /** Throws the refusal if the settings name this mode. With {@code :auto}, the other mode is used. */
    private static Attachment instead(XdpMode requests, Attachment other, DataplaneException refusal) {
        if (requests != XdpMode.AUTO) {
            throw refusal;
        }
        return other;
    }

    /**
     * Attaches again where a nic has changed. With a larger MTU, the driver may drop packets that do not fit into an XDP buffer,
     * and refuses XDP only when it is attached again. A nic that refused XDP may accept it now.
     *
     * @param beforeDetach called with the interface's name before XDP is detached
     */
    public void reattachChangedInterfaces(Consumer<String> beforeDetach) {
        followRenames();
        status.refresh();
        if (requests.isEmpty()) {
            return;
        }
        HostLinks host = HostLinks.read();
        Map.copyOf(requests)
                .forEach((name, before) -> host.named(name)
                        .filter(link -> link.index() == before.hook().interfaceIndex())
                        .filter(link -> needsReattach(before.nic(), Nic.of(host, link), xdpMode(name, link.index())))
                        .ifPresent(link -> {
                            beforeDetach.accept(name);
                            detachXdp(name);
                            attachAgain(host, link, before.hook());
                        }));
    }

    /** With XDP, only the MTU matters. Without it, any change may make the driver accept it. */
    private static boolean needsReattach(Nic before, Nic now, Optional<XdpMode> xdp) {
        return xdp.isPresent() ? before.mtu() != now.mtu() : !before.equals(now);
    }

    /** If XDP is refused now, TC stays. */
    private void attachAgain(HostLinks host, NetworkLink link, Image.Hook hook) {
        try {
            attach(link.name(), hook);
        } catch (DataplaneException refused) {
            status.put(link.name(), new Attachment(XdpMode.TC, String.valueOf(refused.getMessage())));
            requests.put(link.name(), new Request(hook, Nic.of(host, link)));
        }
    }

    /** Interfaces with Weir's XDP program. */
    public Set<String> withXdp() {
        return pins.links().keySet().stream()
                .filter(link -> link.hook() == LinkName.Hook.XDP)
                .map(LinkName::interfaceName)
                .collect(Collectors.toSet());
    }

    /** Detaches everything of Weir's from an interface, which may have been deleted. */
    public void detach(String name) {
        int index = NetworkInterfaces.index(name).orElse(0);
        detachXdp(name);
        tc.detach(name, index, TcDirection.INGRESS);
        tc.detach(name, index, TcDirection.EGRESS);
        status.remove(name);
        requests.remove(name);
        owned.release(name);
    }

    /**
     * The kernel refuses XDP on an interface while an interface on top of it has XDP. So those are detached first and attached
     * again; TC works meanwhile.
     */
    private void linkBelow(HostLinks host, NetworkLink link, XdpMode mode) {
        Set<String> ours = withXdp();
        Map<NetworkLink, XdpMode> above = new LinkedHashMap<>();
        host.above(link).stream()
                .filter(upper -> ours.contains(upper.name()))
                .forEach(upper -> xdpMode(upper.name(), upper.index()).ifPresent(its -> above.put(upper, its)));
        above.keySet().forEach(upper -> detachXdp(upper.name()));
        try {
            linkXdp(link, mode);
        } finally {
            above.forEach(this::linkXdp);
        }
    }

    private void linkXdp(NetworkLink link, XdpMode mode) {
        Xdp.Mode kernel = mode == XdpMode.NATIVE ? Xdp.Mode.NATIVE : Xdp.Mode.GENERIC;
        try (BpfLink attached = BpfLink.xdp(xdpProgram(link, mode), link.index(), kernel)) {
            attached.pin(xdpPin(link.name()));
        }
    }

    private BpfProgram xdpProgram(NetworkLink link, XdpMode mode) {
        return objects.program(ModeChoice.program(link, mode));
    }

    private static Optional<DataplaneException> foreign(NetworkLink link) {
        return Xdp.query(link.index())
                .map(foreign -> new DataplaneException(
                        "interface " + link.name() + " already has an XDP program, number " + foreign.programId()
                                + ", which is not ours: detach it (bpftool prog show id " + foreign.programId()
                                + ", ip link set dev " + link.name()
                                + (foreign.mode() == Xdp.Mode.GENERIC ? " xdpgeneric" : " xdp")
                                + " off), or set :xdp-mode :tc",
                        Errno.EBUSY));
    }

    /** @throws DataplaneException if another interface has this name now */
    private static NetworkLink link(HostLinks host, String name, int index) {
        NetworkLink link = host.named(name)
                .orElseThrow(() -> new DataplaneException(
                        "there is no interface " + name + ": create it, or correct the name", 0));
        if (link.index() != index) {
            throw new DataplaneException("interface " + name + " is no longer number " + index, 0);
        }
        return link;
    }

    private void attachTc(String name, int index, TcDirection direction) {
        String program = direction == TcDirection.INGRESS ? BpfObjects.INGRESS : BpfObjects.EGRESS;
        tc.attach(name, index, direction, objects.program(program));
    }

    private void detachXdp(String name) {
        PinDirectory.detachLink(xdpPin(name));
    }

    private Optional<XdpMode> xdpMode(String name, int index) {
        return xdpMode(pins, name, index);
    }

    private static Optional<XdpMode> xdpMode(PinDirectory pins, String name, int index) {
        Path pin = pins.link(new LinkName(LinkName.Hook.XDP, name));
        if (!Files.exists(pin)) {
            return Optional.empty();
        }
        try (BpfLink link = BpfLink.open(pin)) {
            return link.info().interfaceIndex() != index
                    ? Optional.empty()
                    : Xdp.query(index)
                            .map(attached -> attached.mode() == Xdp.Mode.NATIVE ? XdpMode.NATIVE : XdpMode.GENERIC);
        }
    }

    private static Optional<XdpMode> mode(PinDirectory pins, TcHook tc, String name, int index) {
        return xdpMode(pins, name, index)
                .or(() -> tc.isAttached(name, index, TcDirection.INGRESS) ? Optional.of(XdpMode.TC) : Optional.empty());
    }

    private Path xdpPin(String name) {
        return pins.link(new LinkName(LinkName.Hook.XDP, name));
    }
}
