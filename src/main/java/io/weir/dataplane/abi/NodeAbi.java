package io.weir.dataplane.abi;

import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;

/** The structs of {@code bpf/abi/abi.h} for settings, events and the state of the host. */
public final class NodeAbi {

    public static final int SETTINGS_EVENTS = 1;
    public static final int SETTINGS_TOTALS = 2;
    public static final int SETTINGS_LIMIT_SOURCES = 4;
    public static final int SETTINGS_LIMIT_TARGETS = 8;
    public static final int SETTINGS_PROVEN_SOURCES = 16;
    public static final int SETTINGS_PROVEN_TARGETS = 32;
    public static final int SETTINGS_KEYED = 64;
    public static final int SETTINGS_PROTECT = 128;
    public static final int SETTINGS_LIMIT_CONNECTIONS = 256;
    public static final int SETTINGS_RETIRING = 512;
    public static final int SETTINGS_ONLY_DSR = 1024;

    public static final int LINK_REDIRECT = 1;
    public static final int LINK_SCATTERED = 2;
    public static final int LINK_STACKED = 4;
    public static final int LINK_UNTAGS = 8;
    public static final int LINK_OURS = 16;
    public static final int LINK_TRANSLATES = 32;
    public static final int LINK_STANDBY = 64;

    public static final int EXPIRY_PAUSE_SECONDS = 60;

    public static final int EVENT_OPENED = 1;
    public static final int EVENT_CLOSED = 2;
    public static final int EVENT_CLOSE_FLAGS = 3;
    public static final int EVENT_PROBE_DUE = 4;

    private NodeAbi() {}

    /** Builds a key for the BPF map {@code local_macs}. {@code mac} holds the MAC address in little-endian order. */
    public static long localMacKey(int interfaceIndex, long mac) {
        return mac | (long) interfaceIndex << 48;
    }

    public static int localMacSlot(int interfaceIndex) {
        return interfaceIndex % Settings.LOCAL_MACS.count();
    }

    public static final class Link {
        public static final Layout LAYOUT = Layout.of("link");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field MASTER = LAYOUT.field("master");

        private Link() {}
    }

    /** An interface on which Weir accepts no new connections, but still forwards existing ones. */
    public static final class RetiringLink {
        public static final Layout LAYOUT = Layout.of("retiring_link");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field PROXY = LAYOUT.field("proxy");

        private RetiringLink() {}
    }

    public static final class OwnAddress {
        public static final Layout LAYOUT = Layout.of("own_address");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field FAMILY = LAYOUT.field("family");

        private OwnAddress() {}

        public static MemorySegment encode(IpAddress address) {
            MemorySegment struct = LAYOUT.allocate();
            Addresses.write(struct, ADDRESS, FAMILY, address);
            return struct;
        }
    }

    /**
     * The MAC address of a remote backend of a DSR VIP. It is needed only if this host is itself a backend of the VIP.
     */
    public static final class ServerMac {
        public static final Layout LAYOUT = Layout.of("server_mac");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field MAC = LAYOUT.field("mac");
        public static final Field FAMILY = LAYOUT.field("family");

        private ServerMac() {}
    }

    /** The veth interface in which IP fragments wait until the first fragment of their datagram arrives. */
    public static final class WaitingLine {
        public static final Layout LAYOUT = Layout.of("waiting_line");
        public static final Field INTERFACE = LAYOUT.field("interface");

        private WaitingLine() {}
    }

    public static final class Settings {
        public static final Layout LAYOUT = Layout.of("settings");
        public static final Field GENERATION = LAYOUT.field("generation");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field HZ = LAYOUT.field("hz");
        public static final Field ESTABLISHED_TIMEOUT = LAYOUT.field("established_timeout");
        public static final Field UDP_TIMEOUT = LAYOUT.field("udp_timeout");
        public static final Field SYN_TIMEOUT = LAYOUT.field("syn_timeout");
        public static final Field CLOSING_TIMEOUT = LAYOUT.field("closing_timeout");
        public static final Field BUCKETS = LAYOUT.field("buckets");
        public static final Field TABLE_KEY = LAYOUT.field("table_key");
        public static final Field SEED = LAYOUT.field("seed");
        public static final Field HIGH_WATERMARK = LAYOUT.field("high_watermark");
        public static final Field TCP_RETENTION = LAYOUT.field("tcp_retention");
        public static final Field TRACE_UNTIL = LAYOUT.field("trace_until");
        public static final Field REPLICATES = LAYOUT.field("replicates");
        public static final Field UDP_RETENTION = LAYOUT.field("udp_retention");
        public static final Field MAX_FLOWS = LAYOUT.field("max_flows");
        public static final Field NO_VIPS = LAYOUT.field("no_vips");
        public static final Field SOURCE_RATE = LAYOUT.field("source_rate");
        public static final Field SOURCE_BURST = LAYOUT.field("source_burst");
        public static final Field TARGET_RATE = LAYOUT.field("target_rate");
        public static final Field TARGET_BURST = LAYOUT.field("target_burst");
        public static final Field EXPIRY_PAUSED_UNTIL = LAYOUT.field("expiry_paused_until");
        public static final Field SPECIAL_INTERFACES = LAYOUT.field("special_interfaces");
        public static final Field RANGES = LAYOUT.field("ranges");
        public static final Field HASH_KEY = LAYOUT.field("hash_key");
        public static final Field NAMESPACE = LAYOUT.field("namespace");
        public static final Field PORT_SETS = LAYOUT.field("port_sets");
        public static final Field PORTS_FIRST = LAYOUT.field("ports_first");
        public static final Field PORTS_COUNT = LAYOUT.field("ports_count");
        public static final Field PORT_SHARE = LAYOUT.field("port_share");
        public static final Field PORT_SHARES = LAYOUT.field("port_shares");
        public static final Field ROUTE_INTERFACE = LAYOUT.field("route_interface");
        public static final Field PROXY_OPTIONS = LAYOUT.field("proxy_options");
        public static final Field LOCAL_MACS = LAYOUT.field("local_macs");
        public static final Field NO_SERVER_MACS = LAYOUT.field("no_server_macs");

        private Settings() {}
    }

    public static final class Event {
        public static final Layout LAYOUT = Layout.of("event");
        public static final Field TIME = LAYOUT.field("time");
        public static final Field PACKETS = LAYOUT.field("packets");
        public static final Field BYTES = LAYOUT.field("bytes");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field CLIENT_PORT = LAYOUT.field("client_port");
        public static final Field VIP_PORT = LAYOUT.field("vip_port");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field DURATION = LAYOUT.field("duration");
        public static final Field IDLE = LAYOUT.field("idle");
        public static final Field HANDSHAKE = LAYOUT.field("handshake");
        public static final Field TYPE = LAYOUT.field("type");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field OFFSET = LAYOUT.field("offset");
        public static final Field SCALES = LAYOUT.field("scales");
        public static final Field TUNNEL = LAYOUT.field("tunnel");
        public static final Field MODE = LAYOUT.field("mode");
        public static final Field SOURCE_PORT = LAYOUT.field("source_port");
        public static final Field SOURCE = LAYOUT.field("source");

        private Event() {}
    }

    /** The state and counters of the BPF timer that removes expired flows. */
    public static final class Expiry {
        public static final Layout LAYOUT = Layout.of("expiry");
        public static final Field FLOWS = LAYOUT.field("flows");
        public static final Field EXPIRED = LAYOUT.field("expired");
        public static final Field SLICES = LAYOUT.field("slices");
        public static final Field ROUNDS = LAYOUT.field("rounds");
        public static final Field HALF_OPEN = LAYOUT.field("half_open");
        public static final Field JIFFIES = LAYOUT.field("jiffies");

        private Expiry() {}
    }
}
