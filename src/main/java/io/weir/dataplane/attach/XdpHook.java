package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostLinks;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Attaches programs to XDP, with pinned links. */
record XdpHook(PinDirectory pins, BpfObjects objects) {

    static Optional<XdpMode> mode(PinDirectory pins, String name, int index) {
        Path pin = pins.link(new LinkName(LinkName.Hook.XDP, name));
        if (!Files.exists(pin) || BpfLink.info(pin).interfaceIndex() != index) {
            return Optional.empty();
        }
        return Xdp.query(index).map(attached -> attached.mode() == Xdp.Mode.NATIVE ? XdpMode.NATIVE : XdpMode.GENERIC);
    }

    static Optional<DataplaneException> foreignProgramError(NetworkLink link) {
        return Xdp.query(link.index())
                .map(foreign -> new DataplaneException(
                        "interface " + link.name() + " already has an XDP program with id " + foreign.programId()
                                + ", which is not weir's: detach it (bpftool prog show id " + foreign.programId()
                                + ", ip link set dev " + link.name()
                                + (foreign.mode() == Xdp.Mode.GENERIC ? " xdpgeneric" : " xdp")
                                + " off), or set :xdp-mode :tc",
                        Errno.EBUSY));
    }

    Set<String> interfaces() {
        return pins.links().keySet().stream()
                .filter(link -> link.hook() == LinkName.Hook.XDP)
                .map(LinkName::interfaceName)
                .collect(Collectors.toSet());
    }

    /**
     * Attaches XDP to an interface. The kernel refuses this while an upper device, such as a bond, has an XDP program.
     * So Weir's XDP program is briefly detached from the upper devices. During that gap, TC handles their packets.
     */
    void attach(HostLinks host, NetworkLink link, XdpMode mode) {
        Set<String> withXdp = interfaces();
        Map<NetworkLink, XdpMode> uppers = new LinkedHashMap<>();
        host.uppers(link).stream()
                .filter(upper -> withXdp.contains(upper.name()))
                .forEach(upper ->
                        mode(pins, upper.name(), upper.index()).ifPresent(upperMode -> uppers.put(upper, upperMode)));
        uppers.keySet().forEach(upper -> detach(upper.name()));
        try {
            createLink(link, mode);
        } finally {
            uppers.forEach(this::createLink);
        }
    }

    private void createLink(NetworkLink link, XdpMode mode) {
        Xdp.Mode kernelMode = mode == XdpMode.NATIVE ? Xdp.Mode.NATIVE : Xdp.Mode.GENERIC;
        try (BpfLink attached = BpfLink.xdp(program(link, mode), link.index(), kernelMode)) {
            attached.pin(pin(link.name()));
        }
    }

    /** Atomically replaces the attached program. */
    void replace(NetworkLink link, XdpMode mode) {
        try (BpfLink attached = BpfLink.open(pin(link.name()))) {
            attached.update(program(link, mode));
        }
    }

    void detach(String name) {
        PinDirectory.detachLink(pin(name));
    }

    BpfProgram program(NetworkLink link, XdpMode mode) {
        return objects.program(ModeChoice.program(link, mode));
    }

    private Path pin(String name) {
        return pins.link(new LinkName(LinkName.Hook.XDP, name));
    }
}
