package io.weir.config.setup;

import io.weir.model.Cluster;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/** Generates the configuration file {@code weir.edn} from the options of {@code weir setup}. */
record ConfigurationDraft(SetupRequest request, InterfacePlacement layout) {

    static final String OPTIONS_MARKER = ";; `weir setup --join` reads this: ";
    private static final String KEYRING = ":keyring-file \"/etc/weir/keyring\"";
    private static final String SOURCE_NETWORKS =
            "\n  ;; The same on all nodes. Each node has its own :source-addresses in these networks.\n  :source-networks";
    private static final String REVISIONS =
            "\n  ;; The proxies and checks of this file are the first revision; `weir history` shows the current revision.\n  :revisions true";

    String text(boolean isShared, String options) {
        String settings = vector("\n  :source-addresses", ownSources())
                + vector(SOURCE_NETWORKS, request.sourceNetworks())
                + vipKeys()
                + addressHook()
                + cluster(options);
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
                        request.vips().stream().map(this::proxy).collect(Collectors.joining("\n\n  ")),
                        healthCheckSettings().strip().replace("\n", "\n  "),
                        (isShared ? REVISIONS : "") + settings);
    }

    private String proxy(IpAddress vip) {
        // Omit an auto-detected interface name if this file will be copied to a peer, where the name may differ.
        boolean namesInterface =
                request.peer().isEmpty() || request.clientInterface().isPresent();
        return """
                    {:name "%s"
                       :listen {%s%s :address "%s" :protocols [:%s]}%s
                       :default-target [%s]}""".formatted(
                        name(vip),
                        namesInterface ? ":interfaces [\"" + layout.vipDevices.get(vip) + "\"] " : "",
                        ports(request.ports()),
                        vip,
                        request.protocol().name().toLowerCase(Locale.ROOT),
                        forwarding(vip),
                        targets(request.backendFamily(vip)));
    }

    private String forwarding(IpAddress vip) {
        if (request.mode() == Mode.DSR) {
            return "\n   :mode :dsr" + (layout.hasRoutedBackend(vip) ? "\n   :encapsulation :ipip" : "");
        }
        String local = "\n   :local-clients true";
        if (!translatesSource(vip)) {
            return local;
        }
        return local
                + (request.mode() == Mode.FULL_NAT ? "\n   :mode :full-nat" : "\n   :hairpin true")
                + (request.backendFamily(vip) == vip.family() ? "" : "\n   :cross-family true")
                + (request.usesBgp() ? "" : vector("\n   :source-addresses", sources(vip)));
    }

    /**
     * Returns the NAT source addresses. With VRRP the default is a VIP, so that the targets' replies reach the new
     * master after a failover.
     */
    private List<IpAddress> sources(IpAddress vip) {
        Family family = request.backendFamily(vip);
        List<IpAddress> requested = request.mode() == Mode.FULL_NAT ? request.sources() : request.gateways();
        List<IpAddress> matching = requested.stream()
                .filter(source -> source.family() == family && !source.isLinkLocal())
                .toList();
        if (!matching.isEmpty()) {
            return matching;
        }
        Optional<IpAddress> fallback = request.usesBgp()
                ? layout.sourceForTargets(family)
                : request.peer().flatMap(_ -> request.vipForBackends(vip));
        return fallback.stream().toList();
    }

    List<IpAddress> ownSources() {
        return request.vips().stream()
                .filter(vip -> request.usesBgp() && translatesSource(vip))
                .flatMap(vip -> sources(vip).stream())
                .distinct()
                .toList();
    }

    private boolean translatesSource(IpAddress vip) {
        return request.mode() == Mode.FULL_NAT || layout.needsHairpin(vip);
    }

    static String vector(String key, List<?> values) {
        return values.isEmpty()
                ? ""
                : values.stream().map(value -> "\"" + value + "\"").collect(Collectors.joining(" ", key + " [", "]"));
    }

    /** Returns a unique proxy name for a VIP, such as "web", "web-v6" or "web-3". */
    private String name(IpAddress vip) {
        int position = request.vips().indexOf(vip);
        boolean isFirstOfFamily =
                request.vips().stream().limit(position).noneMatch(other -> other.family() == vip.family());
        if (position == 0) {
            return request.name();
        }
        String family = vip.family() == Family.V6 ? "v6" : "v4";
        return request.name() + "-" + (isFirstOfFamily ? family : position + 1);
    }

    private static String ports(List<String> ports) {
        String values = ports.stream()
                .map(port -> port.contains("-") ? "\"" + port + "\"" : port)
                .collect(Collectors.joining(" "));
        return ports.size() == 1 ? ":port " + values : ":ports [" + values + "]";
    }

    private String targets(Family family) {
        return request.targets(family)
                .map(target -> "{:ip \"" + target.scopedAddress() + "\"" + targetPort(target) + "}")
                .collect(Collectors.joining("\n                    "));
    }

    /** Returns a target's port settings. If the target serves several ports, its health check uses the first port. */
    private String targetPort(Endpoint target) {
        if (target.hasPort()) {
            return " :port " + target.port();
        }
        String first = request.ports().getFirst();
        if (request.ports().size() == 1 && !first.contains("-")) {
            return " :port " + first;
        }
        return request.protocol() == Protocol.UDP ? "" : " :health-check {:port " + first.replaceFirst("-.*", "") + "}";
    }

    /** UDP targets get no health check, because no probe works for every UDP service. */
    private String healthCheckSettings() {
        return request.protocol() == Protocol.UDP ? """
                  ;; To check the targets, give the proxy a :health-check such as {:type :dns}, {:type :udp} or {:type :ping}
                  :health-check-enabled false""" : """
                  :health-check-enabled true
                  :health-check-defaults {:type :tcp :interval-ms 2000 :timeout-ms 1000}""";
    }

    private String vipKeys() {
        if (request.isPair()) {
            return "\n  ;; Where keepalived reports which node has the VIPs: its vrrp_notify_fifo.\n  :vrrp-notify-fifo \"/run/weir/vrrp\"";
        }
        return request.usesBgp() ? "\n  :bgp {:enabled true}" : "";
    }

    private String addressHook() {
        return request.cloud()
                .addressHook()
                .map(program -> "\n  :commands {\"cloud\" [\"" + program + "\"]}\n  :address-hook \"cloud\"")
                .orElse("");
    }

    private String cluster(String options) {
        if (request.peer().isEmpty()) {
            return "";
        }
        List<String> seeds = layout.nodes().stream()
                .map(node -> node.beforePort() + ":" + Cluster.DEFAULT.bindPort())
                .toList();
        String keys =
                String.join("\n            ", ":enabled true", ":bind-address :auto", vector(":seeds", seeds), KEYRING);
        return "\n  " + OPTIONS_MARKER + options + "\n  :cluster {" + keys + "}";
    }
}
