package io.weir.config.setup;

import io.weir.model.Cluster;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Generates the configuration file {@code weir.edn} from the options of {@code weir setup}. */
final class ConfigurationDraft {

    private static final int CLUSTER_PORT = Cluster.DEFAULT.bindPort();

    static final String OPTIONS = ";; `weir setup --join` reads this: ";

    private ConfigurationDraft() {}

    static String of(SetupRequest request, InterfacePlacement place, boolean isShared, String options) {
        return """
                ;; Written by `weir setup`. `weir check` shows any errors in it; %s.
                {:proxies
                 [%s]

                 :settings
                 {%s
                  :dns-cache-path "/var/lib/weir/dns"
                  :access-log {:enabled false :path "/var/log/weir/access.log"}
                  :admin-api {:enabled true :api-key-file "/etc/weir/api-key"}%s}}
                """.formatted(
                        isShared ? "`weir edit` changes all nodes" : "`systemctl reload weir` applies changes",
                        proxies(request, place),
                        checks(request).strip().replace("\n", "\n  "),
                        (isShared
                                        ? "\n  ;; The proxies and checks of this file are the first revision; `weir history` has the present one.\n  :revisions true"
                                        : "")
                                + ownSources(request, place)
                                + sourceNetworks(request)
                                + vipKeys(request)
                                + addressHook(request)
                                + cluster(request, place, options));
    }

    private static String proxies(SetupRequest request, InterfacePlacement place) {
        List<String> proxies = new ArrayList<>();
        for (IpAddress vip : request.vips()) {
            proxies.add("""
                    {:name "%s"
                       :listen {%s%s :address "%s" :protocols [:%s]}%s
                       :default-target [%s]}""".formatted(
                            name(request, vip),
                            // The other node gets a copy of this file, but its interface names may differ. So name an
                            // interface only if the user has specified one.
                            request.peer().isPresent() && request.clients().isEmpty()
                                    ? ""
                                    : ":interfaces [\"" + place.clients().get(vip) + "\"] ",
                            ports(request.ports()),
                            vip,
                            request.protocol().name().toLowerCase(Locale.ROOT),
                            forwarding(request, place, vip),
                            targets(request, request.backendFamily(vip))));
        }
        return String.join("\n\n  ", proxies);
    }

    /** Returns the configuration text that sets a proxy's forwarding mode, such as {@code :mode :dsr}. */
    private static String forwarding(SetupRequest request, InterfacePlacement place, IpAddress vip) {
        if (request.mode() == Mode.DSR) {
            return "\n   :mode :dsr" + (place.routed().contains(vip) ? "\n   :encapsulation :ipip" : "");
        }
        boolean isFullNat = request.mode() == Mode.FULL_NAT;
        String local = "\n   :local-clients true";
        if (!isFullNat && !place.hairpins().contains(vip)) {
            return local;
        }
        return local
                + (isFullNat ? "\n   :mode :full-nat" : "\n   :hairpin true")
                + (request.backendFamily(vip) == vip.family() ? "" : "\n   :cross-family true")
                + (request.peering().isPresent() ? "" : sourcesKey("\n   ", sources(request, place, vip)));
    }

    /** Returns the NAT source addresses. With VRRP, the default is a VIP, because it moves on a failover. */
    private static List<IpAddress> sources(SetupRequest request, InterfacePlacement place, IpAddress vip) {
        List<IpAddress> named = (request.mode() == Mode.FULL_NAT ? request.sources() : request.gateways())
                .stream()
                        .filter(source -> source.family() == request.backendFamily(vip) && !source.isLinkLocal())
                        .toList();
        List<IpAddress> usual = request.peering().isPresent()
                ? place.towardsTargets().stream()
                        .filter(own -> own.family() == request.backendFamily(vip))
                        .toList()
                : request.peer().flatMap(_ -> request.vipForBackends(vip)).stream()
                        .toList();
        return named.isEmpty() ? usual : named;
    }

    /** Returns the node-wide :source-addresses setting for a BGP setup, in which each node has its own addresses. */
    static String ownSources(SetupRequest request, InterfacePlacement place) {
        return sourcesKey(
                "\n  ",
                request.vips().stream()
                        .filter(vip -> request.peering().isPresent()
                                && (request.mode() == Mode.FULL_NAT
                                        || place.hairpins().contains(vip)))
                        .flatMap(vip -> sources(request, place, vip).stream())
                        .distinct()
                        .toList());
    }

    private static String sourceNetworks(SetupRequest request) {
        return vector(
                "\n  ;; The same on all nodes. Each node has its own :source-addresses in these networks.\n  :source-networks",
                request.sourceNetworks());
    }

    static String sourcesKey(String indent, List<IpAddress> sources) {
        return vector(indent + ":source-addresses", sources);
    }

    private static String vector(String key, List<?> values) {
        return values.isEmpty()
                ? ""
                : values.stream().map(value -> "\"" + value + "\"").collect(Collectors.joining(" ", key + " [", "]"));
    }

    /**
     * Returns the proxy name for a VIP. For a service named "web", the first VIP gets "web". The first VIP of the other
     * address family gets "web-v4" or "web-v6". Any other VIP is named by its position, such as "web-3".
     */
    private static String name(SetupRequest request, IpAddress vip) {
        int position = request.vips().indexOf(vip);
        boolean isFirstOfFamily = request.vips().stream()
                .filter(other -> other.family() == vip.family())
                .findFirst()
                .filter(vip::equals)
                .isPresent();
        if (position == 0) {
            return request.name();
        }
        return request.name() + (isFirstOfFamily ? vip.family() == Family.V6 ? "-v6" : "-v4" : "-" + (position + 1));
    }

    private static boolean isSingle(List<String> ports) {
        return ports.size() == 1 && !ports.getFirst().contains("-");
    }

    private static String ports(List<String> ports) {
        if (ports.size() == 1) {
            return ":port " + port(ports.getFirst());
        }
        return ports.stream().map(ConfigurationDraft::port).collect(Collectors.joining(" ", ":ports [", "]"));
    }

    private static String port(String text) {
        return text.contains("-") ? "\"" + text + "\"" : text;
    }

    private static String targets(SetupRequest request, Family family) {
        return request.targets(family)
                .map(target -> "{:ip \"" + target.scopedAddress() + "\"" + port(target, request) + "}")
                .collect(Collectors.joining("\n                    "));
    }

    /** Returns a target's port settings. If the target serves several ports, its health check uses the first port. */
    private static String port(Endpoint target, SetupRequest request) {
        if (target.hasPort()) {
            return " :port " + target.port();
        }
        String first = request.ports().getFirst();
        if (isSingle(request.ports())) {
            return " :port " + first;
        }
        return request.protocol() == Protocol.UDP ? "" : " :health-check {:port " + first.replaceFirst("-.*", "") + "}";
    }

    /** Returns the health check settings. UDP targets get no check, because no probe works for every UDP service. */
    private static String checks(SetupRequest request) {
        return request.protocol() == Protocol.UDP ? """
                  ;; To check the targets, give the proxy a :health-check such as {:type :dns}, {:type :udp} or {:type :ping}
                  :health-check-enabled false""" : """
                  :health-check-enabled true
                  :health-check-defaults {:type :tcp :interval-ms 2000 :timeout-ms 1000}""";
    }

    /** Returns the settings that connect Weir to keepalived (for VRRP) or to BIRD (for BGP). */
    private static String vipKeys(SetupRequest request) {
        if (request.isPair()) {
            return "\n  ;; Where keepalived reports which node has the VIPs: its vrrp_notify_fifo.\n  :vrrp-notify-fifo \"/run/weir/vrrp\"";
        }
        return request.peering().isPresent() ? "\n  :bgp {:enabled true}" : "";
    }

    private static String addressHook(SetupRequest request) {
        return request.cloud()
                .addressHook()
                .map(program -> "\n  :commands {\"cloud\" [\"" + program + "\"]}\n  :address-hook \"cloud\"")
                .orElse("");
    }

    private static String cluster(SetupRequest request, InterfacePlacement place, String options) {
        String seeds = place.nodes(request).stream()
                .map(peer -> "\"" + peer.beforePort() + ":" + CLUSTER_PORT + "\"")
                .collect(Collectors.joining(" "));
        return request.peer()
                .map(_ -> String.join(
                        "\n  ",
                        "",
                        OPTIONS + options,
                        ":cluster {:enabled true",
                        "          :bind-address :auto",
                        "          :seeds [" + seeds + "]",
                        "          :keyring-file \"/etc/weir/keyring\"}"))
                .orElse("");
    }
}
