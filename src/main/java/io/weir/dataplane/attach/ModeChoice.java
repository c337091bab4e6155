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
 * Chooses how the data path is attached to an interface: XDP in the driver if there is a card, because it is the fastest.
 * Otherwise TC, which sees the same packets as generic XDP with more information.
 */
public final class ModeChoice {

    private static final Logger LOG = LoggerFactory.getLogger(ModeChoice.class);

    /** Virtual buses that pass packets of other guests to XDP without complete checksums. */
    private static final Set<String> SHARED = Set.of("xen", "vmbus");

    private ModeChoice() {}

    /**
     * @param wanted what the settings ask for
     * @param hasMembers whether a bond has members; XDP on an empty bond would keep out cards without XDP
     * @return the mode with its reason; the driver may still refuse {@code NATIVE}
     * @throws DataplaneException if nothing can be attached there
     */
    public static Attachment of(NetworkLink link, XdpMode wanted, boolean hasMembers) {
        if (!carriesEthernet(link)) {
            throw new DataplaneException(
                    "interface " + link.name() + " carries no Ethernet frames (hardware type " + link.hardwareType()
                            + "): the data path cannot read its packets, listen on another",
                    0);
        }
        if (wanted != XdpMode.AUTO) {
            return new Attachment(wanted, "asked for by :xdp-mode");
        }
        if (link.bus().isPresent()) {
            return new Attachment(XdpMode.NATIVE, "its driver runs XDP");
        }
        if (link.isKind("bond") && !hasMembers) {
            return new Attachment(XdpMode.TC, "a bond without members yet");
        }
        if (link.isKind("bond")) {
            return new Attachment(XdpMode.NATIVE, "the drivers of the bond's members run XDP");
        }
        return new Attachment(
                XdpMode.TC,
                "no card of its own: " + link.kind().orElse("loopback")
                        + ", whose packets come from this host or through another interface");
    }

    private static boolean carriesEthernet(NetworkLink link) {
        return link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER
                || link.hardwareType() == NetworkInterfaces.ARPHRD_LOOPBACK;
    }

    /** The program for this mode: only a card's driver passes packets exactly as they arrive on the wire. */
    static String program(NetworkLink link, XdpMode mode) {
        if (mode == XdpMode.GENERIC) {
            return BpfObjects.XDP_GENERIC;
        }
        boolean isWire = link.isKind("bond")
                || link.bus().filter(bus -> !SHARED.contains(bus)).isPresent();
        return isWire ? BpfObjects.XDP : BpfObjects.XDP_LOCAL;
    }

    /** The XDP programs that these interfaces get, as far as this host has them. */
    public static List<String> programs(Set<String> interfaces, XdpMode wanted) {
        HostLinks host = HostLinks.read();
        return interfaces.stream()
                .flatMap(name -> host.named(name).filter(ModeChoice::carriesEthernet).stream())
                .flatMap(link -> Stream.of(
                                of(link, wanted, !host.ports(link).isEmpty()).mode())
                        .filter(mode -> mode != XdpMode.TC)
                        .map(mode -> program(link, mode)))
                .distinct()
                .toList();
    }

    /** TC, because the driver refused XDP. */
    static Attachment refused(Optional<String> driver, String refusal) {
        return new Attachment(
                XdpMode.TC, "the driver" + driver.map(name -> " " + name).orElse("") + " refused XDP: " + refusal);
    }

    /**
     * Loads the program of the chosen mode before a driver sees it, so that the two refusals are told apart.
     *
     * @param wanted what the settings ask for
     * @return the chosen mode; with {@code :auto}, TC if the kernel refuses the program
     * @throws DataplaneException if it refuses that of a mode that the settings name
     */
    public static Attachment loaded(NetworkLink link, XdpMode wanted, Attachment chosen, BpfObjects objects) {
        if (chosen.mode() == XdpMode.TC) {
            return chosen;
        }
        String program = program(link, chosen.mode());
        try {
            objects.program(program);
            return chosen;
        } catch (KernelException refused) {
            LOG.warn(
                    "no XDP on {}: {}",
                    link.name(),
                    KernelErrors.translate(refused).getMessage());
            String why = "the kernel refused to load the program " + program + ": " + refused.errorName()
                    + ", the log says why";
            if (wanted != XdpMode.AUTO) {
                throw new DataplaneException(
                        "interface " + link.name() + " cannot run "
                                + wanted.name().toLowerCase(Locale.ROOT) + " XDP: " + why
                                + "; set :xdp-mode :auto, which takes TC there",
                        refused.errno(),
                        refused);
            }
            return new Attachment(XdpMode.TC, why);
        }
    }
}
