// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.model.BgpStatus;
import java.util.List;

/** The metrics of BGP. A node that does not use it has no samples. */
final class BgpMetrics {

    private BgpMetrics() {}

    static List<MetricFamily> of(BgpStatus status) {
        MetricFamily announced = MetricFamily.gauge("lb_vip_announced", "1 while BIRD is to announce the VIP.", "vip");
        MetricFamily up = MetricFamily.gauge(
                "lb_bgp_session_up", "1 while the BGP session is established.", "session", "neighbor");
        MetricFamily exported = MetricFamily.gauge(
                "lb_bgp_exported_routes", "VIPs that the neighbour was told.", "session", "neighbor");
        status.vips()
                .forEach(vip -> announced.add(vip.isAnnounced(), vip.address().toString()));
        for (BgpStatus.Session session : status.sessions()) {
            up.add(session.established(), session.name(), session.neighbor());
            exported.add(session.exported().size(), session.name(), session.neighbor());
        }
        return List.of(announced, up, exported);
    }
}
