// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.model.BgpStatus;
import java.util.List;

/** Routes that put the node into standby and back into service. */
record StandbyRoutes(ManagedNode node) {

    /** @param standby whether the node is out of service, which means that it holds no VIP */
    record StandbyView(boolean standby) {}

    /**
     * Returns a warning if the node uses BGP and a source address outside the source networks. Replies to that address
     * reach only this node. So its connections still depend on this node after a peer has taken over the VIPs.
     */
    private String fullNatWarning() {
        BgpStatus bgp = node.bgp().get();
        boolean areAllRouted = node.sources().get().stream()
                .flatMap(use -> use.address().stream())
                .allMatch(address -> bgp.sources().stream()
                        .anyMatch(source -> source.prefix().contains(address)));
        return bgp.vips().isEmpty() || areAllRouted
                ? ""
                : "; but connections in full NAT that began here get their replies through this host, and end if it goes down";
    }

    private String rebootWarning() {
        return node.standby().endsWithReboot()
                ? "; the standby ends with the next reboot, because the state directory cannot be written"
                : "";
    }

    List<Route> routes() {
        ManagedNode.Standby standby = node.standby();
        return List.of(
                Route.get("standby", "Whether the node is in standby")
                        .returns(StandbyView.class, _ -> new StandbyView(standby.isOn())),
                Route.post(
                                "standby",
                                "Hand the VIPs over and stay in standby, even after a reboot; 409 if no node can take over")
                        .query("force", "hand over even if no other node can take over the connections", boolean.class)
                        .by(request -> RouteResponse.ok(standby.begin(request.flag("force"))
                                .map(why -> new RouteResponse.Done(
                                        false, "this node is in standby, but " + why + rebootWarning()))
                                .orElse(new RouteResponse.Done(
                                        true,
                                        "this node is in standby, and the VIPs have left it" + fullNatWarning()
                                                + rebootWarning())))),
                Route.delete("standby", "Leave standby").by(request -> {
                    standby.end();
                    return RouteResponse.done("this node returns to service as soon as it is ready");
                }));
    }
}
