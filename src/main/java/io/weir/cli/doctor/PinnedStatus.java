package io.weir.cli.doctor;

import io.weir.cli.PinnedStatusView;
import io.weir.cli.PinnedStatusView.HelloView;
import io.weir.cli.PinnedStatusView.InterfaceView;
import io.weir.cli.PinnedStatusView.ListenerView;
import io.weir.cli.PinnedStatusView.SniRouteView;
import io.weir.cli.PinnedStatusView.TargetView;
import io.weir.cli.PinnedStatusView.VerdictView;
import io.weir.cli.PinnedStatusView.VolumeView;
import io.weir.cli.render.TextFormat;
import io.weir.dataplane.maps.Counters;
import io.weir.engine.image.Image;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Service;
import io.weir.engine.image.Image.ServiceKey;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.ServiceOptions;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.PortRange;
import io.weir.node.host.HostProblems;
import io.weir.node.reload.ReloadRecord;
import io.weir.node.reload.RunningConfig;
import io.weir.stats.HelloOutcome;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads the status of a pinned data path from its maps, for {@code weir status}. */
public final class PinnedStatus {

    private PinnedStatus() {}

    /** @param namespaceHint a message for the user if the data path is attached in another network namespace */
    public static PinnedStatusView of(Path pinPath, Image image, Counters counters, Optional<String> namespaceHint) {
        List<InterfaceView> interfaces = new ArrayList<>();
        image.hooks().forEach((name, hook) -> interfaces.add(new InterfaceView(name, TextFormat.label(hook.mode()))));
        interfaces.sort(Comparator.comparing(InterfaceView::name));
        List<VerdictView> verdicts = new ArrayList<>();
        counters.packetsByReason()
                .forEach((reason, packets) ->
                        verdicts.add(new VerdictView(reason.verdict().text(), reason.text(), packets)));
        List<ListenerView> listeners = new ArrayList<>();
        Map<Integer, List<String>> sniListeners = new TreeMap<>(); // maps a proxy's number to its listeners
        mergePortRanges(image.services()).forEach((key, ports) -> {
            Service service = Objects.requireNonNull(image.services().get(key));
            String address = listenerHost(key, namespaceHint.isEmpty()) + ":" + ports;
            listeners.add(new ListenerView(address, TextFormat.label(key.protocol()), shares(image, service.group())));
            if (service.options().has(ServiceOptions.Flag.SNI)) {
                sniListeners
                        .computeIfAbsent(service.proxy(), _ -> new ArrayList<>())
                        .add(address);
            }
        });
        listeners.sort(Comparator.comparing(ListenerView::address).thenComparing(ListenerView::protocol));
        sniListeners.values().forEach(Collections::sort);
        return new PinnedStatusView(
                interfaces,
                namespaceHint,
                listeners,
                sniRoutes(image, sniListeners),
                hellos(counters, sniListeners),
                targets(image, counters),
                verdicts,
                0,
                namespaceHint.isPresent() ? List.of() : hostProblems(pinPath, image));
    }

    /** Lists the host settings that block traffic. Empty if there is no saved configuration, as after a clean stop. */
    private static List<String> hostProblems(Path pinPath, Image image) {
        if (!Files.isReadable(ReloadRecord.configuration(ReloadRecord.of(pinPath)))) {
            return List.of();
        }
        return HostProblems.describe(() -> HostProblems.of(
                RunningConfig.fromRecord(pinPath).desired(), image.hooks().keySet()));
    }

    private static List<SniRouteView> sniRoutes(Image image, Map<Integer, List<String>> listeners) {
        Map<Integer, SortedMap<String, Double>> byGroup = new HashMap<>();
        List<SniRouteView> views = new ArrayList<>();
        image.routes().forEach((match, route) -> {
            List<String> addresses = listeners.get(match.proxy());
            if (addresses != null && match instanceof Image.SniKey key) {
                views.add(new SniRouteView(
                        addresses, key.name(), byGroup.computeIfAbsent(route.group(), group -> shares(image, group))));
            }
        });
        views.sort(Comparator.comparing((SniRouteView view) -> view.listeners().getFirst())
                .thenComparing(SniRouteView::sniHostname));
        return views;
    }

    private static List<HelloView> hellos(Counters counters, Map<Integer, List<String>> listeners) {
        Map<Integer, Map<HelloOutcome, Long>> counts = counters.hellos();
        List<HelloView> views = new ArrayList<>();
        listeners.forEach((proxy, addresses) -> counts.getOrDefault(proxy, Map.of())
                .forEach((outcome, count) -> views.add(new HelloView(addresses, outcome.text(), count))));
        return views.stream().filter(view -> view.connections() > 0).toList();
    }

    /**
     * The BPF map stores a listener's port range as several entries. This method merges them back into one range, and
     * returns that range under the first entry's key.
     */
    private static Map<ServiceKey, PortRange> mergePortRanges(Map<ServiceKey, Service> services) {
        Map<ServiceKey, PortRange> ranges = new HashMap<>();
        Map<List<Object>, ServiceKey> rangeStarts = new HashMap<>();
        List<ServiceKey> keys = new ArrayList<>(services.keySet());
        keys.sort(Comparator.comparing(ServiceKey::port));
        for (ServiceKey key : keys) {
            PortRange ports = key.ports();
            List<Object> listener = List.of(key.address(), key.interfaceIndex(), key.protocol(), services.get(key));
            ServiceKey first = rangeStarts.get(listener);
            PortRange previous = first == null ? null : ranges.get(first);
            if (key.portBits() > 0 && first != null && previous != null && previous.last() + 1 == ports.first()) {
                ranges.put(first, new PortRange(previous.first(), ports.last()));
            } else {
                ranges.put(key, ports);
                rangeStarts.put(listener, key);
            }
        }
        return ranges;
    }

    /** @param isLocal whether the data path is in this network namespace, so that interface indices can be resolved */
    private static String listenerHost(ServiceKey key, boolean isLocal) {
        return key.address()
                .map(IpAddress::beforePort)
                .or(() -> isLocal ? NetworkInterfaces.name(key.interfaceIndex()) : Optional.empty())
                .orElse("interface " + key.interfaceIndex());
    }

    /** Returns each target's percentage of the Maglev slots. The IPv4 and the IPv6 table each add up to 100. */
    private static SortedMap<String, Double> shares(Image image, int group) {
        SortedMap<String, Double> shares = new TreeMap<>();
        for (Family family : Family.values()) {
            Optional.ofNullable(image.groups().get(new GroupKey(group, family)))
                    .map(image.slots()::get)
                    .ifPresent(slots -> addShares(image, slots, shares));
        }
        return shares;
    }

    private static void addShares(Image image, Slots slots, Map<String, Double> shares) {
        Map<Integer, Integer> counts = new HashMap<>();
        int[] targets = slots.toArray();
        Arrays.stream(targets).forEach(index -> counts.merge(index, 1, Integer::sum));
        double slotPercent = 100.0 / targets.length;
        Map<String, Double> familyShares = new HashMap<>();
        counts.forEach((index, count) -> Optional.ofNullable(image.targets().get(index))
                .ifPresent(target -> familyShares.merge(target.toString(), count * slotPercent, Double::sum)));
        // If a target gets both IPv4 and IPv6 traffic, its IPv6 share overwrites its IPv4 share, so only one is shown.
        shares.putAll(familyShares);
    }

    private static List<TargetView> targets(Image image, Counters counters) {
        return image.targets().entrySet().stream()
                .sorted(Map.Entry.comparingByValue())
                .map(entry -> {
                    Counters.TargetCounts counts = counters.target(entry.getKey());
                    VolumeView volume = new VolumeView(
                            counts.open(),
                            counts.packetsToTarget(),
                            counts.bytesToTarget(),
                            counts.packetsToClient(),
                            counts.bytesToClient());
                    return new TargetView(entry.getValue().toString(), counts.connections(), volume);
                })
                .toList();
    }
}
