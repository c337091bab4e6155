// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import java.util.List;

/** Takes the node out, and back in. */
record StandbyRoutes(ManagedNode node) {

    /** @param standby whether the node takes no VIP */
    record StandbyView(boolean standby) {}

    /** Where every node has source addresses of its own, they cannot move. */
    private String answersLeft() {
        return node.bgp().get().vips().isEmpty() || node.sources().get().isEmpty()
                ? ""
                : "; but connections in full NAT that began here get their answers through this host, and end with it";
    }

    private String untilReboot() {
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
                                "Wait until other nodes hold the connections, hand the VIPs over, and stay out also after a reboot; 409 if none can take them")
                        .query("force", "hand over even if no other node can carry the connections on", boolean.class)
                        .by(request -> RouteResponse.ok(standby.begin(request.flag("force"))
                                .map(why -> new RouteResponse.Done(
                                        false, "this node is in standby, but " + why + untilReboot()))
                                .orElse(new RouteResponse.Done(
                                        true,
                                        "this node is in standby, and the VIPs have left it" + answersLeft()
                                                + untilReboot())))),
                Route.delete("standby", "Take part again").by(request -> {
                    standby.end();
                    return RouteResponse.done("this node takes part again as soon as it is ready");
                }));
    }
}
