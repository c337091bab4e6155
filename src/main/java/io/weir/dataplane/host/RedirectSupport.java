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
 * Finds out which interfaces accept frames redirected by XDP. Other interfaces drop them silently, so this must be
 * known in advance. Kernels report it since 6.3. For older kernels there is a list of drivers, most of which accept
 * frames only while an XDP program is attached to them.
 */
final class RedirectSupport {

    /** Drivers with {@code ndo_xdp_xmit} in 6.1. */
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
     * A tun device accepts frames without an XDP program. A veth is not listed: it needs XDP or GRO on its peer, which
     * cannot be queried.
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
