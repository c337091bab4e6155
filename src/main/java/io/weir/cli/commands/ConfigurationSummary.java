package io.weir.cli.commands;

import io.weir.linux.KernelFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Plural;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.util.List;
import java.util.stream.Collectors;

/** Describes where a configuration listens, and warns of listeners that may capture unintended traffic. */
final class ConfigurationSummary {

    private static final List<String> FORWARD_SYSCTLS =
            List.of("/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/ipv6/conf/all/forwarding");

    private ConfigurationSummary() {}

    /** The listeners, as in {@code web on eth0 192.0.2.80:80, dns on eth0 *:53}. */
    static String describe(Desired desired) {
        if (desired.proxies().isEmpty()) {
            return "no proxy, so nothing is forwarded";
        }
        return desired.proxies().stream().map(ConfigurationSummary::describe).collect(Collectors.joining(", "));
    }

    private static String describe(Proxy proxy) {
        Listen listen = proxy.listen();
        String interfaces = listen.interfaces().isEmpty() ? "" : String.join("+", listen.interfaces()) + " ";
        int routes = proxy.sniRoutes().size();
        return proxy.name() + " on " + interfaces + address(listen) + ":" + listen.portsText()
                + (routes == 0 ? "" : " with " + Plural.of(routes, "SNI route"))
                + switch (proxy.option(ProxyOption.MODE)) {
                    case NAT -> "";
                    case FULL_NAT -> " in full NAT";
                    case DSR -> " with direct return";
                };
    }

    static List<String> warnings(Desired desired) {
        // On a kernel without IPv6, the IPv6 sysctl is missing and reads as "". Treat that like "0".
        boolean isForwarding = FORWARD_SYSCTLS.stream().map(KernelFile::text).anyMatch(value -> !value.matches("0?"));
        return desired.proxies().stream()
                .filter(proxy -> isForwarding && isWildcard(proxy.listen()))
                .map(ConfigurationSummary::wildcardWarning)
                .toList();
    }

    private static boolean isWildcard(Listen listen) {
        return listen.address().isEmpty() && !listen.isLocal();
    }

    private static String wildcardWarning(Proxy proxy) {
        return "proxy '" + proxy.name()
                + "' listens without :address on a host with IP forwarding: it also captures port "
                + proxy.listen().portsText()
                + " of traffic that is only routed through; give it the :address of the service, or :address :local";
    }

    private static String address(Listen listen) {
        return listen.address().isEmpty()
                ? "*"
                : listen.addresses().stream().map(IpAddress::beforePort).collect(Collectors.joining("+"));
    }
}
