package io.weir.dataplane.attach;

import io.weir.dataplane.host.HostLinks;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Dataplane.Attachment;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses how to attach the data path. By default, physical NICs use native XDP, and other interfaces use TC.
 *
 * <p>Generic XDP would also work on those other interfaces, but TC sees the same packets with more metadata. Forcing
 * {@code :native} works on a veth, but fails on a VLAN, a bridge or a macvlan.
 */
public final class ModeChoice {

    private static final Logger LOG = LoggerFactory.getLogger(ModeChoice.class);

    /** The buses of Xen and Hyper-V NICs, which can deliver packets from other VMs with partial checksums. */
    private static final Set<String> PARAVIRTUAL_BUSES = Set.of("xen", "vmbus");

    private ModeChoice() {}

    /**
     * Chooses between XDP and TC for an interface. The driver may still refuse native XDP later.
     *
     * @param hasMembers whether a bond has member NICs. An empty bond uses TC, so that NICs without XDP support can
     *     still join it
     * @throws DataplaneException if the interface does not carry Ethernet frames
     */
    public static Attachment of(NetworkLink link, XdpMode configured, boolean hasMembers) {
        if (!carriesEthernet(link)) {
            throw new DataplaneException(
                    "interface " + link.name() + " carries no Ethernet frames (hardware type " + link.hardwareType()
                            + "): the data path cannot parse its packets; listen on another interface",
                    0);
        }
        // Weir itself chooses TC mode for loopback, so the explanation must not mention the user's :xdp-mode.
        if (configured == XdpMode.TC && link.hardwareType() == NetworkInterfaces.ARPHRD_LOOPBACK) {
            return new Attachment(configured, "loopback has no native XDP");
        }
        if (configured != XdpMode.AUTO) {
            return new Attachment(configured, "set by :xdp-mode");
        }
        if (link.bus().isPresent()) {
            return new Attachment(XdpMode.NATIVE, "the driver supports XDP");
        }
        if (link.isKind("bond")) {
            return hasMembers
                    ? new Attachment(XdpMode.NATIVE, "the drivers of the bond's members support XDP")
                    : new Attachment(XdpMode.TC, "the bond has no members yet");
        }
        return new Attachment(XdpMode.TC, "not a physical NIC: " + link.kind().orElse("loopback"));
    }

    static Attachment of(HostLinks host, NetworkLink link, XdpMode configured) {
        return of(link, configured, !host.ports(link).isEmpty());
    }

    private static boolean carriesEthernet(NetworkLink link) {
        return link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER
                || link.hardwareType() == NetworkInterfaces.ARPHRD_LOOPBACK;
    }

    /** Chooses the XDP program. Virtual interfaces need a variant that handles partial (offloaded) checksums. */
    static String program(NetworkLink link, XdpMode mode) {
        if (mode == XdpMode.GENERIC) {
            return BpfObjects.XDP_GENERIC;
        }
        boolean isPhysical = link.isKind("bond")
                || link.bus().filter(bus -> !PARAVIRTUAL_BUSES.contains(bus)).isPresent();
        return isPhysical ? BpfObjects.XDP : BpfObjects.XDP_LOCAL;
    }

    public static List<String> programs(Set<String> interfaces, XdpMode configured) {
        HostLinks host = HostLinks.read();
        return interfaces.stream()
                .flatMap(name -> host.named(name).filter(ModeChoice::carriesEthernet).stream())
                .flatMap(link -> Stream.of(of(host, link, configured).mode())
                        .filter(mode -> mode != XdpMode.TC)
                        .map(mode -> program(link, mode)))
                .distinct()
                .toList();
    }

    static Attachment tcFallback(Optional<String> driver, String refusal) {
        return new Attachment(
                XdpMode.TC, "the driver" + driver.map(name -> " " + name).orElse("") + " refused XDP: " + refusal);
    }

    /**
     * Checks that the kernel accepts the XDP program.
     *
     * @return {@code chosen} on success, or TC as a fallback
     * @throws DataplaneException if the program is rejected and the user explicitly asked for XDP
     */
    public static Attachment loadOrFallBack(
            NetworkLink link, XdpMode configured, Attachment chosen, BpfObjects objects) {
        if (chosen.mode() == XdpMode.TC) {
            return chosen;
        }
        String program = program(link, chosen.mode());
        try {
            objects.program(program);
            return chosen;
        } catch (KernelException refused) {
            String details = KernelErrors.translate(refused).getMessage();
            LOG.warn("no XDP on {}: {}", link.name(), details);
            String reason = "the kernel refused to load the program " + program + ": " + refused.errorName()
                    + "; see the log for details";
            if (configured != XdpMode.AUTO) {
                throw cannotRun(link, configured, reason, refused);
            }
            return new Attachment(XdpMode.TC, reason);
        }
    }

    static DataplaneException cannotRun(NetworkLink link, XdpMode mode, String reason, KernelException cause) {
        String message =
                "interface " + link.name() + " cannot run " + mode.name().toLowerCase(Locale.ROOT) + " XDP: " + reason
                        + "; set :xdp-mode :auto, which falls back to TC";
        return new DataplaneException(message, cause.errno(), cause);
    }
}
