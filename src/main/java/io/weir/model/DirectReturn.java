// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.ArrayList;
import java.util.List;

/** What cannot work when packets reach their targets unchanged. */
public final class DirectReturn {

    private DirectReturn() {}

    /** Why a proxy cannot be in {@link Mode#DSR}, each with what to do; nothing for a proxy in another mode. */
    public static List<String> obstacles(Proxy proxy) {
        if (proxy.directReturn().isEmpty()) {
            return List.of();
        }
        List<String> found = new ArrayList<>();
        if (proxy.listen().address().isEmpty()) {
            found.add("in :mode :dsr the targets must have the VIP themselves: write the listener's :address");
        }
        if (!proxy.sniRoutes().isEmpty()) {
            found.add(
                    "SNI routes must change the targets' answers, which pass Weir by in :mode :dsr: write :mode :full-nat");
        }
        if (proxy.option(ProxyOption.PROXY_PROTOCOL).isPresent()) {
            found.add(
                    "in :mode :dsr targets see the client itself, and can get no PROXY header: leave :proxy-protocol out");
        }
        proxy.groups()
                .flatMap(group -> group.targets().stream())
                .map(Target::destination)
                .filter(target -> target.port() != 0
                        && !proxy.listen().ports().equals(List.of(new PortRange(target.port(), target.port()))))
                .findFirst()
                .ifPresent(target -> found.add("in :mode :dsr the port is not translated, but the target "
                        + target.text() + " has another one than the listener: "
                        + (proxy.listen().hasPorts()
                                ? "leave its :port out"
                                : "write :port " + proxy.listen().portsText())));
        return found;
    }
}
