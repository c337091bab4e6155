package io.weir.node.host;

import io.weir.linux.KernelFile;
import io.weir.linux.net.NetworkLink;
import io.weir.model.IpAddress.Family;
import io.weir.model.Outage;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Finds where somebody has switched forwarding off. It was switched on when the interface was attached, because without
 * it the data path cannot look up routes.
 *
 * @param sysctls values below /proc/sys/net; empty if absent
 * @param stacked the names of the devices on top of an interface
 */
public record Forwarding(Function<String, String> sysctls, Function<String, List<String>> stacked) {

    private static final String ALL_IPV6 = "ipv6/conf/all/forwarding";

    /** That of the calling thread's network namespace, with the interfaces that it has now. */
    public static Forwarding ofThisHost() {
        List<NetworkLink> links = NetworkLink.all();
        return new Forwarding(
                name -> KernelFile.text("/proc/sys/net/" + name),
                name -> links.stream()
                        .filter(link -> link.name().equals(name))
                        .flatMap(link -> link.above(links).stream())
                        .map(NetworkLink::name)
                        .toList());
    }

    /** Whether packets of a family that arrive by an interface cannot be forwarded. */
    public boolean isOff(String name, Family family) {
        return off(name, family).findAny().isPresent();
    }

    /**
     * One outage for each setting. The node stays ready if it is that of a stacked device, because most packets are
     * forwarded before they reach one.
     *
     * @param families of the targets on other hosts
     */
    public List<Outage> outages(Collection<String> attached, Set<Family> families) {
        Map<String, Boolean> settings = new TreeMap<>();
        for (Family family : families) {
            for (String name : attached) {
                off(name, family).forEach(setting -> settings.put(setting, true));
                stacked.apply(name).stream()
                        .flatMap(upper -> off(upper, family))
                        .forEach(setting -> settings.putIfAbsent(setting, false));
            }
        }
        return settings.entrySet().stream()
                .map(setting -> new Outage(
                        Outage.Kind.FORWARDING_OFF,
                        "net/" + setting.getKey(),
                        "somebody has switched forwarding off: sysctl -w net/" + setting.getKey() + "=1",
                        setting.getValue()))
                .toList();
    }

    /** The setting to correct. Writing {@code all} of IPv6 also corrects that of each interface. */
    private Stream<String> off(String name, Family family) {
        Stream<String> settings = family == Family.V4
                ? Stream.of("ipv4/conf/" + name + "/forwarding")
                : Stream.of(ALL_IPV6, "ipv6/conf/" + name + "/forwarding");
        return settings.filter(setting -> sysctls.apply(setting).equals("0")).limit(1);
    }
}
