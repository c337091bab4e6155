package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ServiceAbi.RangeKey;
import io.weir.dataplane.abi.ServiceAbi.Route;
import io.weir.dataplane.abi.ServiceAbi.RouteKey;
import io.weir.dataplane.abi.ServiceAbi.Service;
import io.weir.dataplane.abi.ServiceAbi.ServiceKey;
import io.weir.engine.image.AccessList;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Accesses the BPF maps for listeners ({@code services}, {@code ranges}) and source routes ({@code routes}). */
final class ServiceTable {

    /** A route's key starts with this many bits, which hold the proxy id and address family. */
    private static final int SCOPE_BITS = 32;

    /** The port's bit offset in a listener's key. Prefix lengths in {@code ranges} include this offset. */
    private static final int RANGE_BITS = Byte.SIZE * ServiceKey.PORT.offset();

    private static final int SOURCES_PER_FAMILY = Service.SOURCES.count() / 2;

    private final BpfMap services;
    private final BpfMap ranges;
    private final BpfMap routes;
    private final SourceTable sources;
    private final BpfMaps maps;

    ServiceTable(BpfMaps maps, SourceTable sources) {
        this.sources = sources;
        this.maps = maps;
        this.services = maps.map(MapShape.SERVICES);
        this.ranges = maps.map(MapShape.RANGES);
        this.routes = maps.map(MapShape.ROUTES);
    }

    void put(Image.ServiceKey key, Image.Service service) {
        ServiceOptions options = service.options();
        MemorySegment value = Service.LAYOUT.allocate();
        Service.PROXY.set(value, service.proxy());
        Service.GROUP.set(value, service.group());
        Service.FLAGS.set(value, Flag.bits(options.flags()));
        Service.HELLO_TIMEOUT_MS.set(value, options.helloTimeout().toMillis());
        Service.GUE_PORT.set(value, options.guePort());
        Service.RETRIES.set(value, options.retries());
        AccessLists.writeId(value, Service.ACCESS_LIST, options.access().id());
        ProxyTable.write(Service.OPTIONS.slice(value, 0), options.proxyOptions());
        for (IpAddress source : options.sources()) {
            int familyIndex = source.family() == IpAddress.Family.V6 ? 1 : 0;
            int count = (int) Service.SOURCE_COUNTS.get(value, familyIndex);
            Service.SOURCES.set(value, familyIndex * SOURCES_PER_FAMILY + count, sources.number(source));
            Service.SOURCE_COUNTS.set(value, familyIndex, count + 1);
        }
        for (IpAddress vip : options.vips()) {
            Service.VIPS.set(value, vip.family().ordinal(), sources.number(vip));
        }
        if (key.portBits() == 0) {
            services.put(key(key), value);
        } else {
            ranges.put(rangeKey(key), value);
        }
    }

    void remove(Image.ServiceKey key) {
        if (key.portBits() == 0) {
            services.remove(key(key));
        } else {
            ranges.remove(rangeKey(key));
        }
    }

    Map<Image.ServiceKey, Image.Service> services() {
        Map<Image.ServiceKey, Image.Service> found = new HashMap<>();
        IntFunction<IpAddress> addressOf = SourceTable.reader(maps);
        services.forEach((key, value) -> found.put(key(key, 0), service(value, addressOf)));
        ranges.forEach((key, value) -> found.put(
                key(RangeKey.LISTENER.slice(key, 0), RangeKey.PREFIX_LENGTH.getInt(key) - RANGE_BITS),
                service(value, addressOf)));
        return found;
    }

    /** Returns the NAT addresses that listeners use, as indices into the BPF map {@code sources}. */
    Set<Integer> sourceNumbers() {
        Set<Integer> numbers = new HashSet<>();
        List.of(services, ranges)
                .forEach(map -> map.forEach((_, value) -> IntStream.concat(sourceNumbers(value), vipNumbers(value))
                        .forEach(numbers::add)));
        return numbers;
    }

    private static IntStream sourceNumbers(MemorySegment value) {
        return IntStream.range(0, 2 * SOURCES_PER_FAMILY)
                .filter(i -> i % SOURCES_PER_FAMILY < Service.SOURCE_COUNTS.get(value, i / SOURCES_PER_FAMILY))
                .map(i -> (int) Service.SOURCES.get(value, i));
    }

    private static IntStream vipNumbers(MemorySegment value) {
        return IntStream.range(0, Service.VIPS.count())
                .map(i -> (int) Service.VIPS.get(value, i))
                .filter(number -> number != 0);
    }

    private static Image.Service service(MemorySegment value, IntFunction<IpAddress> addressOf) {
        boolean hasSources = Service.SOURCES.get(value, 0) + Service.SOURCES.get(value, SOURCES_PER_FAMILY) != 0;
        List<IpAddress> sources =
                hasSources ? sourceNumbers(value).mapToObj(addressOf).sorted().toList() : List.of();
        ServiceOptions options = new ServiceOptions(
                flags(Service.FLAGS.getInt(value)),
                Duration.ofMillis(Service.HELLO_TIMEOUT_MS.getInt(value)),
                sources,
                vipNumbers(value).mapToObj(addressOf).toList(),
                Service.GUE_PORT.getInt(value),
                Service.RETRIES.getInt(value),
                AccessList.ofId(AccessLists.readId(value, Service.ACCESS_LIST)),
                ProxyTable.read(Service.OPTIONS.slice(value, 0)));
        return new Image.Service(Service.PROXY.getInt(value), Service.GROUP.getInt(value), options);
    }

    Set<Integer> proxies() {
        return services().values().stream().map(Image.Service::proxy).collect(Collectors.toUnmodifiableSet());
    }

    void put(Image.RouteKey key, Image.Route route) {
        routes.put(key(key), value(route));
    }

    static MemorySegment value(Image.Route route) {
        MemorySegment value = Route.LAYOUT.allocate();
        Route.GROUP.set(value, route.group());
        Route.FLAGS.set(value, route.persistent() ? Flag.PERSISTENT.bit() : 0);
        return value;
    }

    static Image.Route route(MemorySegment value) {
        return new Image.Route(Route.GROUP.getInt(value), (Route.FLAGS.getInt(value) & Flag.PERSISTENT.bit()) != 0);
    }

    void remove(Image.RouteKey key) {
        routes.remove(key(key));
    }

    Map<Image.RouteKey, Image.Route> routes() {
        Map<Image.RouteKey, Image.Route> found = new HashMap<>();
        routes.forEach((key, value) -> {
            int scope = RouteKey.SCOPE.getInt(key);
            IpAddress.Family family = scope % 2 == 0 ? IpAddress.Family.V4 : IpAddress.Family.V6;
            Cidr source = new Cidr(
                    Addresses.read(key, RouteKey.SOURCE, family), RouteKey.PREFIX_LENGTH.getInt(key) - SCOPE_BITS);
            found.put(new Image.RouteKey(scope >>> 1, source), route(value));
        });
        return found;
    }

    private static MemorySegment key(Image.ServiceKey key) {
        MemorySegment struct = ServiceKey.LAYOUT.allocate();
        key.address().ifPresent(address -> Addresses.write(struct, ServiceKey.ADDRESS, ServiceKey.FAMILY, address));
        ServiceKey.INTERFACE.set(struct, key.interfaceIndex());
        ServiceKey.PORT.set(struct, key.port());
        ServiceKey.PROTOCOL.set(struct, key.protocol().number());
        return struct;
    }

    private static MemorySegment rangeKey(Image.ServiceKey key) {
        MemorySegment struct = RangeKey.LAYOUT.allocate();
        RangeKey.PREFIX_LENGTH.set(struct, RANGE_BITS + key.portBits());
        RangeKey.LISTENER.slice(struct, 0).copyFrom(key(key));
        return struct;
    }

    private static Image.ServiceKey key(MemorySegment struct, int portBits) {
        return new Image.ServiceKey(
                Addresses.find(struct, ServiceKey.ADDRESS, ServiceKey.FAMILY),
                ServiceKey.INTERFACE.getInt(struct),
                ServiceKey.PORT.getInt(struct),
                portBits,
                Protocol.ofNumber(ServiceKey.PROTOCOL.getInt(struct)));
    }

    private static MemorySegment key(Image.RouteKey key) {
        MemorySegment struct = RouteKey.LAYOUT.allocate();
        boolean v6 = key.source().address().family() == IpAddress.Family.V6;
        RouteKey.PREFIX_LENGTH.set(struct, SCOPE_BITS + key.source().prefixLength());
        RouteKey.SCOPE.set(struct, key.proxy() * 2L + (v6 ? 1 : 0));
        Addresses.write(struct, RouteKey.SOURCE, key.source().address());
        return struct;
    }

    /** Ignores unknown bits, which a newer Weir version may have left in the map. */
    private static Set<Flag> flags(int bits) {
        Set<Flag> flags = EnumSet.allOf(Flag.class);
        flags.removeIf(flag -> (bits & flag.bit()) == 0);
        return flags;
    }
}
