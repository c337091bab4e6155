// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.ArrayList;
import java.util.List;

/**
 * How packets reach the targets in direct server return.
 *
 * @param guePort the targets' UDP port for {@link Encapsulation#GUE}, otherwise 0
 */
public record DirectReturn(Encapsulation encapsulation, int guePort) {

    public static final DirectReturn BY_MAC = new DirectReturn(Encapsulation.NONE, 0);

    public static DirectReturn tunnel(int guePort) {
        return new DirectReturn(guePort == 0 ? Encapsulation.IPIP : Encapsulation.GUE, guePort);
    }

    public boolean isTunnel() {
        return encapsulation != Encapsulation.NONE;
    }

    /** Checks a proxy that uses direct server return. Returns one error message per incompatible setting. */
    public static List<String> obstacles(Proxy proxy) {
        if (proxy.directReturn().isEmpty()) {
            return List.of();
        }
        Listen listen = proxy.listen();
        List<String> errors = new ArrayList<>();
        if (listen.address().isEmpty()) {
            errors.add("in :mode :dsr the targets must have the VIP themselves: write the listener's :address");
        }
        if (!proxy.sniRoutes().isEmpty()) {
            errors.add(
                    "SNI routes must change the targets' replies, which bypass Weir in :mode :dsr: write :mode :full-nat");
        }
        if (proxy.option(ProxyOption.RETRIES) > 0) {
            errors.add(
                    "in :mode :dsr a target's refusal goes straight to the client, so Weir cannot retry: leave :retries out");
        }
        if (proxy.option(ProxyOption.LOCAL_CLIENTS)) {
            errors.add(
                    "in :mode :dsr a target's replies cannot reach programs on this host, because both have the VIP: leave :local-clients out, or write :mode :full-nat");
        }
        if (proxy.option(ProxyOption.PROXY_PROTOCOL).isPresent()) {
            errors.add(
                    "in :mode :dsr targets see the client's address, and Weir cannot add a PROXY header: leave :proxy-protocol out");
        }
        List<IpAddress> sources = proxy.option(ProxyOption.SOURCE_ADDRESSES).orElse(List.of());
        for (IpAddress vip : listen.addresses()) {
            if (proxy.hasTunnel() && sources.contains(vip)) {
                errors.add("a target drops a tunnel's packets from " + vip
                        + ", which is its own address too: take it out of :source-addresses");
            }
        }
        proxy.targets()
                .map(Target::destination)
                .filter(target -> target.port() != 0 && !listen.ports().equals(List.of(PortRange.of(target.port()))))
                .findFirst()
                .ifPresent(target -> errors.add("in :mode :dsr the port is not translated, but the target "
                        + target.text() + " has a different port than the listener: "
                        + (listen.hasPorts() ? "leave its :port out" : "write :port " + listen.portsText())));
        if (listen.hasPorts() && TargetSource.isUsedBy(proxy)) {
            errors.add(
                    "in :mode :dsr the port is not translated, but discovered targets have one port each: listen on one port");
        }
        return errors;
    }
}
