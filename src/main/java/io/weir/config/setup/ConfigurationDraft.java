package io.weir.config.setup;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** The text of {@code weir.edn} for a wish. */
final class ConfigurationDraft {

    private static final int CLUSTER_PORT = 7946;

    static final String OPTIONS = ";; `weir setup --join` reads this: ";

    private ConfigurationDraft() {}

    static String of(SetupRequest wish, InterfacePlacement place, boolean isShared, String options) {
        return """
                ;; Written by `weir setup`. `weir check` says what is wrong with it; %s.
                {:proxies
                 [%s]

                 :settings
                 {%s
                  :dns-cache-path "/var/lib/weir/dns"
                  :access-log {:enabled false :path "/var/log/weir/access.log"}
                  :admin-api {:enabled true :api-key-file "/etc/weir/api-key"}%s}}
                """.formatted(
                        isShared ? "`weir edit` changes all nodes" : "`systemctl reload weir` applies changes",
                        proxies(wish, place),
                        checks(wish).strip().replace("\n", "\n  "),
                        (isShared
                                        ? "\n  ;; The proxies and checks of this file are the first revision; `weir history` has the present one.\n  :revisions true"
                                        : "")
                                + ownSources(wish, place)
                                + vipKeys(wish)
                                + cluster(wish, place, options));
    }

    private static String proxies(SetupRequest wish, InterfacePlacement place) {
        List<String> proxies = new ArrayList<>();
        for (IpAddress vip : wish.vips()) {
            proxies.add("""
                    {:name "%s"
                       :listen {%s%s :address "%s" :protocols [:%s]}%s
                       :default-target [%s]}""".formatted(
                            name(wish, vip),
                            // The interfaces of peers may have other names.
                            wish.peer().isPresent() && wish.clients().isEmpty()
                                    ? ""
                                    : ":interfaces [\"" + place.clients().get(vip) + "\"] ",
                            ports(wish.ports()),
                            vip,
                            wish.protocol().name().toLowerCase(Locale.ROOT),
                            forwarding(wish, place, vip),
                            targets(wish, vip.family())));
        }
        return String.join("\n\n  ", proxies);
    }

    /** The keys for the way back from the backends. Those of a pair must see an address that moves. */
    private static String forwarding(SetupRequest wish, InterfacePlacement place, IpAddress vip) {
        if (wish.mode() == Mode.DSR) {
            return "\n   :mode :dsr" + (place.routed().contains(vip) ? "\n   :encapsulation :ipip" : "");
        }
        boolean isFullNat = wish.mode() == Mode.FULL_NAT;
        String local = "\n   :local-clients true";
        if (!isFullNat && !place.hairpins().contains(vip)) {
            return local;
        }
        return local
                + (isFullNat ? "\n   :mode :full-nat" : "\n   :hairpin true")
                + (wish.peering().isPresent() ? "" : sourcesKey("\n   ", sources(wish, place, vip)));
    }

    private static List<IpAddress> sources(SetupRequest wish, InterfacePlacement place, IpAddress vip) {
        List<IpAddress> named = (wish.mode() == Mode.FULL_NAT ? wish.sources() : wish.gateways())
                .stream()
                        .filter(source -> source.family() == vip.family() && !source.isLinkLocal())
                        .toList();
        List<IpAddress> usual = wish.peering().isPresent()
                ? place.towardsTargets().stream()
                        .filter(own -> own.family() == vip.family())
                        .toList()
                : wish.peer().map(_ -> List.of(vip)).orElse(List.of());
        return named.isEmpty() ? usual : named;
    }

    /** With BGP each node has source addresses of its own, so they are in the settings and not in the proxies. */
    static String ownSources(SetupRequest wish, InterfacePlacement place) {
        return sourcesKey(
                "\n  ",
                wish.vips().stream()
                        .filter(vip -> wish.peering().isPresent()
                                && (wish.mode() == Mode.FULL_NAT
                                        || place.hairpins().contains(vip)))
                        .flatMap(vip -> sources(wish, place, vip).stream())
                        .distinct()
                        .toList());
    }

    private static String sourcesKey(String indent, List<IpAddress> sources) {
        return sources.isEmpty()
                ? ""
                : sources.stream()
                        .map(source -> "\"" + source + "\"")
                        .collect(Collectors.joining(" ", indent + ":source-addresses [", "]"));
    }

    /** The first VIP has the name alone; the first one of the other family says which. */
    private static String name(SetupRequest wish, IpAddress vip) {
        int position = wish.vips().indexOf(vip);
        boolean isFirstOfFamily = wish.vips().stream()
                .filter(other -> other.family() == vip.family())
                .findFirst()
                .filter(vip::equals)
                .isPresent();
        if (position == 0) {
            return wish.name();
        }
        return wish.name() + (isFirstOfFamily ? vip.family() == Family.V6 ? "-v6" : "-v4" : "-" + (position + 1));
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

    private static String targets(SetupRequest wish, Family family) {
        List<Endpoint> targets = wish.targets().stream()
                .filter(target -> target.address().family() == family)
                .toList();
        List<String> lines = new ArrayList<>();
        for (int i = 0; i < targets.size(); i++) {
            Endpoint target = targets.get(i);
            lines.add("{:ip \"" + target.scopedAddress() + "\"" + port(target, wish) + "}");
        }
        return String.join("\n                    ", lines);
    }

    /**
     * Only where clients can ask for several ports, a target may be without one: connections keep theirs. It is checked by the
     * first.
     */
    private static String port(Endpoint target, SetupRequest wish) {
        if (target.hasPort()) {
            return " :port " + target.port();
        }
        String first = wish.ports().getFirst();
        if (isSingle(wish.ports())) {
            return " :port " + first;
        }
        return wish.protocol() == Protocol.UDP ? "" : " :health-check {:port " + first.replaceFirst("-.*", "") + "}";
    }

    /** Only the operator knows what a UDP service answers to. */
    private static String checks(SetupRequest wish) {
        return wish.protocol() == Protocol.UDP ? """
                  ;; To check the targets, give the proxy a :health-check such as {:type :dns}, {:type :udp} or {:type :ping}
                  :health-check-enabled false""" : """
                  :health-check-enabled true
                  :health-check-defaults {:type :tcp :interval-ms 2000 :timeout-ms 1000}""";
    }

    /** The keys for the daemon that brings the VIPs here. */
    private static String vipKeys(SetupRequest wish) {
        if (wish.isPair()) {
            return "\n  ;; Where keepalived says which node has the VIPs: its vrrp_notify_fifo.\n  :vrrp-notify-fifo \"/run/weir/vrrp\"";
        }
        return wish.peering().isPresent() ? "\n  :bgp {:enabled true}" : "";
    }

    private static String cluster(SetupRequest wish, InterfacePlacement place, String options) {
        String seeds = place.nodes(wish).stream()
                .map(peer -> "\"" + peer.beforePort() + ":" + CLUSTER_PORT + "\"")
                .collect(Collectors.joining(" "));
        return wish.peer()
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
