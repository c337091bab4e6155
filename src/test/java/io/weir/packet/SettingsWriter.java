package io.weir.packet;

import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.VipFilter;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Writes the global settings of a {@link Setup} into the map {@code settings}. */
final class SettingsWriter {

    private final BpfMap map;
    private final PacketNamespace namespace;
    private int generation;
    private Set<Optional<IpAddress>> previousVips = Set.of();

    SettingsWriter(BpfMap map, PacketNamespace namespace) {
        this.map = map;
        this.namespace = namespace;
    }

    void write(Setup setup, Arena arena) {
        MemorySegment settings = NodeAbi.Settings.LAYOUT.allocate(arena);
        NodeAbi.Settings.GENERATION.set(settings, ++generation);
        NodeAbi.Settings.FLAGS.set(
                settings,
                (setup.events() ? NodeAbi.SETTINGS_EVENTS : 0)
                        | (setup.totals() ? NodeAbi.SETTINGS_TOTALS : 0)
                        | (setup.limits().perSource().isPresent() ? NodeAbi.SETTINGS_LIMIT_SOURCES : 0)
                        | (setup.limits().perTarget().isPresent() ? NodeAbi.SETTINGS_LIMIT_TARGETS : 0)
                        | (countsHandshakes(setup.limits().perSource()) ? NodeAbi.SETTINGS_PROVEN_SOURCES : 0)
                        | (countsHandshakes(setup.limits().perTarget()) ? NodeAbi.SETTINGS_PROVEN_TARGETS : 0)
                        | (setup.guards().hashSeed().isPresent() ? NodeAbi.SETTINGS_KEYED : 0)
                        | (setup.guards().protectTargets() ? NodeAbi.SETTINGS_PROTECT : 0));
        setup.guards().hashSeed().map(HashSeed::key).ifPresent(key -> {
            NodeAbi.Settings.HASH_KEY.set(settings, 0, key.first());
            NodeAbi.Settings.HASH_KEY.set(settings, 1, key.second());
        });
        setup.limits().perSource().ifPresent(rate -> {
            NodeAbi.Settings.SOURCE_RATE.set(settings, rate.perSecond());
            NodeAbi.Settings.SOURCE_BURST.set(settings, rate.burst());
        });
        setup.limits().perTarget().ifPresent(rate -> {
            NodeAbi.Settings.TARGET_RATE.set(settings, rate.perSecond());
            NodeAbi.Settings.TARGET_BURST.set(settings, rate.burst());
        });
        NodeAbi.Settings.HZ.set(settings, Setup.HZ);
        NodeAbi.Settings.ESTABLISHED_TIMEOUT.set(settings, Setup.jiffies(Setup.ESTABLISHED_SECONDS));
        NodeAbi.Settings.UDP_TIMEOUT.set(settings, Setup.jiffies(Setup.UDP_SECONDS));
        NodeAbi.Settings.SYN_TIMEOUT.set(settings, Setup.jiffies(Setup.SYN_SECONDS));
        NodeAbi.Settings.CLOSING_TIMEOUT.set(settings, Setup.jiffies(Setup.CLOSING_SECONDS));
        NodeAbi.Settings.TCP_RETENTION.set(settings, Setup.jiffies(Setup.TCP_RETENTION_SECONDS));
        NodeAbi.Settings.UDP_RETENTION.set(settings, Setup.jiffies(Setup.UDP_RETENTION_SECONDS));
        NodeAbi.Settings.BUCKETS.set(settings, setup.buckets());
        NodeAbi.Settings.HIGH_WATERMARK.set(settings, setup.highWatermark());
        NodeAbi.Settings.MAX_FLOWS.set(settings, setup.maxFlows());
        NodeAbi.Settings.SEED.set(settings, Integer.toUnsignedLong(setup.seed()));
        Set<Optional<IpAddress>> addresses =
                setup.listeners().stream().map(Listener::address).collect(Collectors.toSet());
        // The data path filters packets by VIP. Include the previous VIPs, so that pending handshakes can finish.
        VipFilter filter = VipFilter.of(
                Stream.concat(addresses.stream(), previousVips.stream()).toList());
        for (int word = 0; word < NodeAbi.Settings.NO_VIPS.count(); word++) {
            NodeAbi.Settings.NO_VIPS.set(settings, word, filter.word(word));
        }
        previousVips = addresses;
        long ranges = 0;
        for (Listener listener : setup.listeners()) {
            for (int port = listener.port();
                    listener.lastPort() > listener.port() && port <= listener.lastPort();
                    port++) {
                ranges |= 1L << port / 1024;
            }
        }
        NodeAbi.Settings.RANGES.set(settings, ranges);
        for (Side side : Side.values()) {
            NodeAbi.Settings.LISTENER_INTERFACES.set(settings, side.ordinal(), namespace.index(side));
        }
        map.update(SetupWriter.intSegment(0, arena), settings);
    }

    private static boolean countsHandshakes(Optional<Rate> limit) {
        return limit.filter(rate -> rate.count() == Rate.Count.HANDSHAKES).isPresent();
    }
}
