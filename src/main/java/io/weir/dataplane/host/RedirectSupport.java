package io.weir.dataplane.host;

import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.XdpFeatures;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Finds out which interfaces accept frames redirected by XDP. This must be known in advance, because other interfaces
 * drop such frames silently. Linux 6.3 and later report this feature. For older kernels, this class has a list of
 * drivers, most of which accept redirected frames only while they run an XDP program.
 */
final class RedirectSupport {

    /** The drivers that implement {@code ndo_xdp_xmit} in Linux 6.1. */
    private static final Set<String> DRIVERS = Set.of(
            "virtio_net",
            "igb",
            "igc",
            "ixgbe",
            "ixgbevf",
            "i40e",
            "ice",
            "mlx5_core",
            "bnxt_en",
            "ena",
            "sfc",
            "qede",
            "mvneta",
            "mvpp2",
            "st_gmac",
            "fsl_dpaa2_eth",
            "fsl_enetc",
            "hv_netvsc",
            "vif",
            "am65-cpsw-nuss",
            "cpsw");

    /**
     * The tun driver accepts redirected frames even without an XDP program. In contrast, veth needs XDP or GRO on the
     * other end of the pair. That cannot be queried, so veth is treated as unsupported.
     */
    private static final String TUN = "tun";

    private RedirectSupport() {}

    static Map<Integer, XdpFeatures> now(List<NetworkLink> links) {
        return XdpFeatures.all().orElseGet(() -> byDriver(links));
    }

    private static Map<Integer, XdpFeatures> byDriver(List<NetworkLink> links) {
        Map<Integer, XdpFeatures> features = new HashMap<>();
        for (NetworkLink link : links) {
            String driver = NetworkInterfaces.driver(link.name()).orElse("");
            if (takesFrames(driver, runsNative(link))) {
                features.put(link.index(), XdpFeatures.TAKES_FRAMES);
            }
        }
        return features;
    }

    static boolean takesFrames(String driver, boolean runsNative) {
        return driver.equals(TUN) || (runsNative && DRIVERS.contains(driver));
    }

    private static boolean runsNative(NetworkLink link) {
        return Xdp.query(link.index())
                .filter(program -> program.mode() == Xdp.Mode.NATIVE)
                .isPresent();
    }
}
