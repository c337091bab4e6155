package io.weir.failover;

import io.weir.failover.Rack.Place;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A load balancer built from nftables and conntrackd, for comparison with Weir. */
public final class NatBalancer implements Balancer {

    private static final String RULES = """
            table ip lb {
              chain pre {
                type nat hook prerouting priority dstnat;
                ip daddr %1$s tcp dport 443 dnat to jhash ip saddr . tcp sport mod 2 seed 0x77656972 map { 0 : 10.0.0.1, 1 : 10.0.0.2 }
              }
            }
            table ip6 lb {
              chain pre {
                type nat hook prerouting priority dstnat;
                ip6 daddr %2$s tcp dport 443 dnat to jhash ip6 saddr . tcp sport mod 2 seed 0x77656972 map { 0 : 2001:db8:1::1, 1 : 2001:db8:1::2 }
              }
            }
            """;

    private static final String CONNTRACKD_CONFIG = """
            Sync {
              Mode FTFW { DisableExternalCache no }
              UDP {
                IPv4_address %1$s
                IPv4_Destination_Address %2$s
                Port 3780
                Interface eth1
                SndSocketBuffer 8388608
                RcvSocketBuffer 8388608
                Checksum on
              }
            }
            General {
              HashSize 65536
              HashLimit 262144
              LogFile off
              Syslog off
              LockFile %3$s/conntrackd.lock
              UNIX { Path %3$s/conntrackd.ctl }
              NetlinkBufferSize 2097152
              NetlinkBufferSizeMaxGrowth 16777216
              Filter From Userspace { Protocol Accept { TCP } }
            }
            """;

    /** A keepalived notify script with the same commands as the script that is shipped with conntrackd. */
    private static final String NOTIFY_SCRIPT = """
            #!/bin/sh
            c="conntrackd -C %1$s/conntrackd.conf"
            case $1 in
              primary) $c -c; $c -f; $c -R; $c -B ;;
              backup) $c -t; $c -n ;;
              fault) $c -t ;;
            esac
            """;

    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    /**
     * The backup counts as in sync once it has this fraction of the master's connections. An exact match is not
     * required, because connections open and close while they are being counted.
     */
    private static final double IN_SYNC_FRACTION = 0.99;

    private final Rack rack;
    private final Place place;
    private final Path directory;
    private Optional<BackgroundProcess> daemon = Optional.empty();

    /** Writes a host's nftables and conntrackd configuration files into {@code directory}. */
    public NatBalancer(Rack rack, Place place, Path directory) {
        this.rack = rack;
        this.place = place;
        this.directory = directory;
        try {
            Files.writeString(
                    directory.resolve("conntrackd.conf"),
                    CONNTRACKD_CONFIG.formatted(
                            place.address(), rack.others(place).getFirst().address(), directory));
            Files.writeString(directory.resolve("rules.nft"), RULES.formatted(Rack.VIP, Rack.VIP6));
            Path script = Files.writeString(directory.resolve("notify"), NOTIFY_SCRIPT.formatted(directory));
            Run.command("chmod", "+x", script.toString());
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    @Override
    public void start() {
        try {
            Files.deleteIfExists(directory.resolve("conntrackd.lock"));
            Files.deleteIfExists(directory.resolve("conntrackd.ctl"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        rack.in(
                place.role(),
                "nft -f " + directory.resolve("rules.nft")
                        + "; sysctl -qw net.netfilter.nf_conntrack_tcp_be_liberal=1");
        daemon = Optional.of(BackgroundProcess.start(
                rack.path(place.role()),
                List.of("conntrackd", "-C", directory.resolve("conntrackd.conf").toString())));
        Until.within(
                TIMEOUT, () -> cachedConnections(directory, "internal") >= 0); // wait until conntrackd accepts commands
    }

    /**
     * Waits until the backup is in sync. conntrackd does not report that state, so this method waits until the backup
     * has nearly as many connections as the master.
     */
    @Override
    public void awaitPeers(int alive) {
        if (alive < 2 || rack.hasVip(place)) {
            return;
        }
        Path peerDirectory =
                directory.resolveSibling(rack.others(place).getFirst().role());
        if (!Until.within(
                TIMEOUT,
                () -> cachedConnections(directory, "external")
                        >= cachedConnections(peerDirectory, "internal") * IN_SYNC_FRACTION)) {
            System.err.printf(
                    "weir: conntrackd on %s knows %,d of %,d connections%n",
                    place.role(),
                    cachedConnections(directory, "external"),
                    cachedConnections(peerDirectory, "internal"));
        }
    }

    /** Returns the number of connections in one of conntrackd's caches, or -1 if conntrackd does not answer. */
    private static long cachedConnections(Path directory, String cache) {
        String output = Run.command(
                "sh", "-c", "conntrackd -C " + directory.resolve("conntrackd.conf") + " -s 2>/dev/null || true");
        Matcher count = Pattern.compile("cache " + cache + ":\\s+current active connections:\\s+(\\d+)")
                .matcher(output);
        return count.find() ? Long.parseLong(count.group(1)) : -1;
    }

    @Override
    public List<Long> pids() {
        return daemon.filter(BackgroundProcess::isAlive)
                .map(BackgroundProcess::pids)
                .orElse(List.of());
    }

    @Override
    public String notifyLines() {
        return "    notify_master \"" + directory + "/notify primary\"\n    notify_backup \"" + directory
                + "/notify backup\"\n    notify_fault \"" + directory + "/notify fault\"";
    }

    @Override
    public void close() {
        daemon.ifPresent(BackgroundProcess::close);
    }
}
