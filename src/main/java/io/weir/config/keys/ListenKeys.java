package io.weir.config.keys;

import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Keyword;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

public final class ListenKeys {

    static final String HINT = "write a map such as {:address \"192.0.2.80\" :port 80}";

    /** Parses a list of distinct interface names, with the rules of the kernel's dev_valid_name(). */
    public static final Kind<List<String>> INTERFACES = Kind.distinct(
            Kind.text(
                    "(?!\\.{1,2}$)[\\x21-\\x2e\\x30-\\x39\\x3b-\\x7e]{1,15}",
                    "an interface name is 1 to 15 characters without / : or spaces"),
            "write a vector of interface names, at least one");

    private static final Kind<IpAddress> VIP = Kind.address()
            .refusing(
                    IpAddress::isUnspecified,
                    vip -> vip + " is the wildcard address; write :address :local for all of this host's addresses")
            .refusing(IpAddress::isMulticast, vip -> vip + " is a multicast address; a VIP must be a unicast address")
            .unicast(vip -> vip, "a VIP must be a unicast address");

    private static final Kind<List<IpAddress>> ADDRESSES =
            Kind.distinct(VIP, "write a vector of addresses, at least one");

    private static final Kind<List<IpAddress>> ADDRESS = Kind.of(
            value -> value.keyword().filter("local"::equals).isPresent()
                    ? Optional.of(List.of())
                    : VIP.read(value).map(List::of),
            vips -> vips.isEmpty() ? new Keyword("local") : VIP.write(vips.getFirst()),
            VIP::schema);

    private static final Kind<List<Protocol>> PROTOCOLS =
            Kind.distinct(Kind.oneOf(Protocol.class), "write a vector of :tcp and :udp, at least one");

    private static final Set<Protocol> ALL_PROTOCOLS = Set.of(Protocol.values());

    public static final Structure<Listen> STRUCTURE =
            Structure.of(HINT, ListenKeys::read).named("Listen", JsonSchema.exactlyOneOf(List.of("port", "ports")));

    /**
     * A loose limit on the number of listeners, which keeps an oversized file from exhausting the parser's memory. The
     * exact limit is checked later, when the host's interfaces are known.
     */
    public static final int MAX_LISTENERS = 2 * Listen.MAX_LISTENERS;

    private ListenKeys() {}

    public static String limitError(long listeners) {
        return listeners
                + " listeners are too many: the data path holds " + Listen.MAX_LISTENERS
                + "; each protocol counts, and without an :address each interface";
    }

    private static Optional<Listen> read(Keys<Listen> keys) {
        Optional<List<String>> interfaces = keys.key("interfaces", "interfaces that receive client traffic")
                .maybe(
                        INTERFACES,
                        "interfaces in the VIP's subnet (if there are none, all interfaces with an IP address)",
                        listen -> CommonKinds.nonEmpty(listen.interfaces()));
        Optional<List<PortRange>> ports = ports(keys);
        Optional<List<IpAddress>> addresses = addresses(keys);
        Optional<List<Protocol>> protocols = keys.key("protocols", "transport protocols to accept")
                .maybe(
                        PROTOCOLS,
                        "`[:tcp :udp]`",
                        listen -> Optional.of(List.copyOf(EnumSet.copyOf(listen.protocols()))));
        if (ports.isEmpty()
                || (keys.has("address") || keys.has("addresses")) && addresses.isEmpty()
                || keys.has("interfaces") && interfaces.isEmpty()
                || keys.has("protocols") && protocols.isEmpty()) {
            // Skip an invalid listener. Falling back to defaults could cause false conflicts with other listeners.
            return Optional.empty();
        }
        Set<Protocol> accepted = protocols.map(Set::copyOf).orElse(ALL_PROTOCOLS);
        Listen wildcard = new Listen(interfaces.orElse(List.of()), ports.get(), Optional.empty(), accepted);
        Listen listen = addresses.isPresent() ? wildcard.withAddresses(addresses.get()) : wildcard;
        return listen.listeners() > MAX_LISTENERS ? keys.refuse(limitError(listen.listeners())) : Optional.of(listen);
    }

    /** Reads the VIPs. Returns an empty list for {@code :local}, which means every address of this host. */
    private static Optional<List<IpAddress>> addresses(Keys<Listen> keys) {
        Optional<List<IpAddress>> single = keys.key(
                        "address", "virtual IP address (VIP), or `:local` for all of this host's own addresses")
                .maybe(
                        ADDRESS,
                        "`:local`, except in a wildcard listener",
                        listen -> Optional.of(listen.addresses()).filter(vips -> vips.size() == 1 || listen.isLocal()));
        Optional<List<IpAddress>> list = keys.key("addresses", "several IPv4 or IPv6 VIPs, instead of `:address`")
                .maybe(
                        ADDRESSES,
                        "none",
                        listen -> Optional.of(listen.addresses()).filter(vips -> vips.size() > 1));
        return keys.has("address") && keys.has("addresses")
                ? keys.refuse("found both :address and :addresses; use only one of them")
                : single.or(() -> list);
    }

    private static Optional<List<PortRange>> ports(Keys<Listen> keys) {
        Optional<PortRange> single = keys.key("port", "port or port range, such as `\"10000-10100\"`")
                .maybe(
                        CommonKinds.PORT_RANGE,
                        "required unless `:ports` is set",
                        listen -> Optional.of(listen.ports().getFirst()).filter(_ -> !listen.hasPorts()));
        Optional<List<PortRange>> list = keys.key("ports", "several ports or ranges, such as `[443 \"10000-10100\"]`")
                .maybe(
                        CommonKinds.PORT_RANGES,
                        "required unless `:port` is set",
                        listen -> listen.hasPorts() ? Optional.of(listen.ports()) : Optional.empty());
        if (keys.has("port") && keys.has("ports")) {
            return keys.refuse("found both :port and :ports; use only one of them");
        }
        if (!keys.has("port") && !keys.has("ports")) {
            return keys.refuse("port", "is missing; ports are 1-" + PortRange.MAX_PORT);
        }
        return single.map(List::of).or(() -> list);
    }
}
