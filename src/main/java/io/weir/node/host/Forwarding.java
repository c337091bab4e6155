package io.weir.node.host;

import io.weir.linux.KernelFile;
import io.weir.linux.net.NetworkLink;
import io.weir.model.IpAddress.Family;
import io.weir.model.Outage;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Finds interfaces on which IP forwarding is off. The data path needs forwarding to look up routes. Weir enables it
 * when attaching to an interface, but another program may disable it later.
 *
 * @param sysctls reads a file under /proc/sys/net; returns an empty string if the file does not exist
 * @param upperDevices returns the names of the virtual devices, such as macvlans, that are stacked on an interface
 */
public record Forwarding(Function<String, String> sysctls, Function<String, List<String>> upperDevices) {

    private static final String ALL_IPV6 = "ipv6/conf/all/forwarding";

    /** Creates an instance for the calling thread's network namespace. The list of interfaces is read only once. */
    public static Forwarding ofThisHost() {
        List<NetworkLink> links = NetworkLink.all();
        return new Forwarding(
                name -> KernelFile.text("/proc/sys/net/" + name),
                name -> links.stream()
                        .filter(link -> link.name().equals(name))
                        .flatMap(link -> link.upperLinks(links).stream())
                        .map(NetworkLink::name)
                        .toList());
    }

    public boolean isOff(String name, Family family) {
        return disabledSysctl(name, family).findAny().isPresent();
    }

    /**
     * Checks that IP forwarding is on.
     *
     * @param attached the interfaces that Weir runs on. The node is ready only if all of them forward
     * @param families the IP versions to check
     */
    public List<Outage> outages(Collection<String> attached, Set<Family> families) {
        Map<String, Boolean> failsReadiness = new TreeMap<>();
        for (Family family : families) {
            for (String name : attached) {
                disabledSysctl(name, family).forEach(setting -> failsReadiness.put(setting, true));
                // Few packets pass through stacked devices such as macvlans. So if forwarding is off there, warn but
                // keep the node ready.
                upperDevices.apply(name).stream()
                        .flatMap(upper -> disabledSysctl(upper, family))
                        .forEach(setting -> failsReadiness.putIfAbsent(setting, false));
            }
        }
        List<Outage> outages = new ArrayList<>();
        failsReadiness.forEach((setting, unready) -> {
            String text = "IP forwarding is off: sysctl -w net/" + setting + "=1";
            outages.add(new Outage(Outage.Kind.FORWARDING_OFF, "net/" + setting, text, unready));
        });
        return outages;
    }

    /**
     * Finds a forwarding sysctl that is off. For IPv6, prefers {@code conf/all}, because setting it fixes all
     * interfaces.
     */
    private Stream<String> disabledSysctl(String name, Family family) {
        Stream<String> settings = family == Family.V4
                ? Stream.of("ipv4/conf/" + name + "/forwarding")
                : Stream.of(ALL_IPV6, "ipv6/conf/" + name + "/forwarding");
        return settings.filter(setting -> sysctls.apply(setting).equals("0")).limit(1);
    }
}
