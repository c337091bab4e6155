// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Something that a system test can include, such as a topology, an option or a failure. Each test picks a random set.
 */
enum Feature {
    ONE_SWITCH(Kind.NETWORK),
    GATEWAY(Kind.NETWORK),
    BGP(Kind.NETWORK),

    THREE_NODES(Kind.SITE),
    XDP_GENERIC(Kind.SITE),
    XDP_NATIVE(Kind.SITE),
    SYN_COOKIES(Kind.SITE),

    KILL(Kind.EVENT),
    RESTART(Kind.EVENT),
    POWER_OFF(Kind.EVENT),
    STANDBY(Kind.EVENT),
    PLANNED_REBOOT(Kind.EVENT),
    SPLIT(Kind.EVENT),
    TWO_MASTERS(Kind.EVENT),
    RELOAD(Kind.EVENT),
    REVISION(Kind.EVENT),
    DRAIN(Kind.EVENT),
    SERVER_DIES(Kind.EVENT),
    SERVER_STOPS_LISTENING(Kind.EVENT),
    FORCE_UNHEALTHY(Kind.EVENT),
    DELETE_CONNECTIONS(Kind.EVENT),

    NAT(Kind.MODE),
    FULL_NAT(Kind.MODE),
    DSR(Kind.MODE),

    IPV4(Kind.FAMILY),
    IPV6(Kind.FAMILY),
    DUAL_STACK(Kind.FAMILY),

    SERVERS_ON_NODES(Kind.OPTION),
    CLIENTS_ON_NODES(Kind.OPTION),
    CLIENTS_BEHIND_NAT(Kind.OPTION),
    STATEFUL_FIREWALL(Kind.OPTION),

    NO_ADDRESS(Kind.OPTION),
    LOCAL_ADDRESS(Kind.OPTION),
    PORT_RANGE(Kind.OPTION),
    /** A second proxy has the same targets. */
    SHARED_TARGETS(Kind.OPTION),
    HEALTH_CHECK(Kind.OPTION),
    TARGET_CHECK(Kind.OPTION),
    SOURCE_ROUTE(Kind.OPTION),
    SNI(Kind.OPTION),
    HELLO_TIMEOUT(Kind.OPTION),
    REJECT_NO_NAME(Kind.OPTION, ":when-no-name :reject"),
    HASHED_PERSISTENCE(Kind.OPTION, ":session-persistence true"),
    STORED_PERSISTENCE(Kind.OPTION),
    PERSISTENCE_PREFIX(Kind.OPTION),
    CIRCUIT_BREAKER(Kind.OPTION),
    REJECT_NO_TARGET(Kind.OPTION, ":when-no-target :reject"),
    HAIRPIN(Kind.OPTION, ":hairpin true"),
    SOURCE_ADDRESSES(Kind.OPTION),
    PROXY_V1(Kind.OPTION, ":proxy-protocol :v1"),
    PROXY_V2(Kind.OPTION, ":proxy-protocol :v2"),
    IPIP(Kind.OPTION, ":encapsulation :ipip"),
    GUE(Kind.OPTION, ":encapsulation :gue :gue-port 6080"),
    ANNOUNCE_WHEN_HEALTHY(Kind.OPTION, ":announce :when-healthy"),
    ROUND_ROBIN(Kind.OPTION),
    LEAST_CONNECTIONS(Kind.OPTION),
    SHORT_TIMEOUTS(Kind.OPTION, ":connection-timeout-sec " + Configuration.IDLE_TIMEOUT_SEC + " :udp-timeout-sec 2"),
    BACKUP(Kind.OPTION),
    MIN_TARGETS(Kind.OPTION, ":min-targets 2"),
    ALL_BACKUPS(Kind.OPTION, ":use-backups :all"),
    NO_FAILBACK(Kind.OPTION, ":failback false"),
    RETRIES(Kind.OPTION, ":retries 2"),
    RESET_UNHEALTHY(Kind.OPTION, ":on-unhealthy :reset"),
    ALLOW(Kind.OPTION),
    DENY(Kind.OPTION),
    NOTIFY(Kind.OPTION, ":notify \"notify\""),
    HOST_NAMES(Kind.OPTION),
    WEIGHTS(Kind.OPTION),
    TARGET_NAMES(Kind.OPTION),
    MAX_CONNECTIONS(Kind.OPTION),

    LONG(Kind.TRAFFIC),
    IDLE(Kind.TRAFFIC),
    HALF_CLOSED(Kind.TRAFFIC),
    CLIENT_RESETS(Kind.TRAFFIC),
    SERVER_CLOSES(Kind.TRAFFIC),
    SERVER_RESETS(Kind.TRAFFIC),
    UDP(Kind.TRAFFIC),
    SERVER_SPEAKS_FIRST(Kind.OPTION),
    SMALL_BACKLOG(Kind.OPTION),

    LIST_TYPO(Kind.CONFIG_FAULT),
    LIST_EMPTY(Kind.CONFIG_FAULT),
    LIST_MISSING(Kind.CONFIG_FAULT),
    BROKEN_FILE(Kind.CONFIG_FAULT),
    LOST_REVISIONS(Kind.CONFIG_FAULT),
    LOST_STATE(Kind.CONFIG_FAULT),
    DAMAGED_REVISION(Kind.CONFIG_FAULT),
    ROLLBACK(Kind.CONFIG_FAULT),
    ROLLBACK_WITHOUT_DNS(Kind.CONFIG_FAULT),
    RESTORE(Kind.CONFIG_FAULT),

    /** The servers use only IPv4 while some or all clients use IPv6, or the reverse. */
    CROSS_FAMILY(Kind.NEWER_OPTION),
    PER_DATAGRAM(Kind.NEWER_OPTION, ":per-datagram true"),
    RESET_IDLE(Kind.NEWER_OPTION, ":on-idle :reset"),
    /** Tests IP fragmentation by sending UDP datagrams that are larger than the MTU. */
    LARGE_DATAGRAMS(Kind.NEWER_OPTION),

    /**
     * The nodes announce their NAT source addresses with BGP. A full NAT connection must then survive the failure of
     * the node that opened it.
     */
    SOURCE_NETWORKS(Kind.NEWER_SITE),
    /** The targets, except backups, come from files. See {@link TargetFiles}. */
    TARGET_FILES(Kind.NEWER_OPTION),
    /** Each target comes from an SRV record. */
    TARGETS_FROM_SRV(Kind.NEWER_OPTION),

    REBALANCE(Kind.NEWER_EVENT),
    /** A restart with a larger flow table. Like an upgrade, it copies all flows and replicas. */
    RESIZE(Kind.NEWER_EVENT),

    /** The network ignores ARP announcements, so a new master must run a script to move the VIPs. See {@link Cloud}. */
    ADDRESS_HOOK(Kind.NEWER_SITE),

    /** The active node goes into standby while a draining server still has connections. */
    DRAIN_FAILOVER(Kind.NEWER_EVENT),

    /** See {@link UnreplicatedFailover}. */
    UNREPLICATED_FAILOVER(Kind.NEWER_EVENT),

    /** In a planned failover, the address hook moves the VIPs and the source addresses several seconds apart. */
    SLOW_ADDRESS_HOOK(Kind.NEWER_SITE),

    /** Clients connect from the ports of connections that have just closed, as proxies and NAT gateways do. */
    REUSED_PORTS(Kind.NEWER_OPTION),
    /** See {@link QuickFailback}. */
    QUICK_FAILBACK(Kind.NEWER_EVENT),
    /** The VIPs move to a node whose Weir process is stopped. */
    FAILOVER_TO_STOPPED(Kind.NEWER_EVENT),

    /** Rate limits that the traffic stays below. New connections then take other branches of the data path. */
    RATE_LIMITS(Kind.NEWER_SITE),

    /** See {@link RestartDuringOutage}. */
    RESTART_DURING_OUTAGE(Kind.NEWER_EVENT),
    /** The active node goes into standby, and its process stays stopped until the idle connections have been reset. */
    STOP_IN_STANDBY(Kind.NEWER_EVENT);

    /**
     * The categories of features. Five of them apply to a single service: MODE, FAMILY, OPTION, NEWER_OPTION and
     * TRAFFIC. The others apply to the whole scenario.
     */
    enum Kind {
        NETWORK,
        /** A setting of the whole test site, such as the number of nodes or the XDP mode. */
        SITE,
        /** Like {@link #SITE}, but for settings that were added after the last Weir release. */
        NEWER_SITE,
        EVENT,

        /** An operation that the last Weir release does not support, such as a rebalance. */
        NEWER_EVENT,
        /** An event such as a typo in an access list, a lost state file, or a configuration rollback. */
        CONFIG_FAULT,
        MODE,
        FAMILY,
        OPTION,
        TRAFFIC,
        /** Like {@link #OPTION}, but for options that were added after the last Weir release. */
        NEWER_OPTION;

        List<Feature> features() {
            return Arrays.stream(Feature.values())
                    .filter(feature -> feature.kind == this)
                    .toList();
        }

        boolean isEvent() {
            return this == EVENT || this == NEWER_EVENT || this == CONFIG_FAULT;
        }

        /** Whether features of this kind apply to all services of a scenario. */
        boolean isSiteWide() {
            return this == NETWORK || this == SITE || this == NEWER_SITE || isEvent();
        }

        /** Whether exactly one feature of this kind must be chosen. */
        boolean isExclusive() {
            return this == NETWORK || this == MODE || this == FAMILY;
        }
    }

    final Kind kind;

    /**
     * The configuration text that enables this feature. Empty if no text is needed, or if {@link Configuration}
     * generates the text.
     */
    final String configText;

    Feature(Kind kind) {
        this(kind, "");
    }

    Feature(Kind kind, String configText) {
        this.kind = kind;
        this.configText = configText;
    }

    /** Returns this feature's prerequisites. Without them, the feature is either invalid or useless. */
    List<Feature> prerequisites() {
        return switch (this) {
            case THREE_NODES, SOURCE_NETWORKS -> List.of(BGP);
            case ANNOUNCE_WHEN_HEALTHY -> List.of(BGP, HEALTH_CHECK);
            case SERVERS_ON_NODES -> List.of(FULL_NAT, HEALTH_CHECK);
            case CLIENTS_ON_NODES, SOURCE_ADDRESSES, CROSS_FAMILY -> List.of(FULL_NAT);
            case PER_DATAGRAM, LARGE_DATAGRAMS -> List.of(UDP);
            case RESET_IDLE -> List.of(SHORT_TIMEOUTS, IDLE);
            case REUSED_PORTS -> List.of(SERVER_CLOSES); // a client that closes first keeps its port in TIME-WAIT
            case HAIRPIN -> List.of(NAT);
            case SLOW_ADDRESS_HOOK -> List.of(ADDRESS_HOOK);
            case IPIP, GUE -> List.of(DSR);
            case TARGET_CHECK, BACKUP, RESET_UNHEALTHY, NOTIFY -> List.of(HEALTH_CHECK);
            case MIN_TARGETS, ALL_BACKUPS, NO_FAILBACK -> List.of(BACKUP, HEALTH_CHECK);
            case HELLO_TIMEOUT, REJECT_NO_NAME -> List.of(SNI);
            case PERSISTENCE_PREFIX -> List.of(STORED_PERSISTENCE);
            case LOST_REVISIONS, LOST_STATE, DAMAGED_REVISION, ROLLBACK, ROLLBACK_WITHOUT_DNS, RESTORE ->
                List.of(REVISION);
            default -> List.of();
        };
    }

    /** Returns features that conflict with this one. Each conflict is listed under only one of its two features. */
    private List<Feature> conflicts() {
        return switch (this) {
            // BGP cannot be combined with these features:
            // - NAT: the servers would need connection marks to route each reply through the right node.
            // - SOURCE_ADDRESSES: a BGP setup already gives each node its own source addresses.
            // - The rest: they need the VIP as a local address, but BGP only routes the VIP to the node.
            case BGP -> List.of(NAT, NO_ADDRESS, LOCAL_ADDRESS, CLIENTS_ON_NODES, SOURCE_ADDRESSES, TWO_MASTERS);
            // DSR does not support these features. For example, replies bypass Weir, so it would never see a server's
            // RST.
            case DSR -> List.of(NO_ADDRESS, LOCAL_ADDRESS, SNI, RETRIES, PROXY_V1, PROXY_V2, SERVER_RESETS);
            // Clients and servers on a node may need to reach the other node through the VIP. That is impossible with
            // two masters, because each node treats the VIP as its own address.
            case TWO_MASTERS -> List.of(SERVERS_ON_NODES, CLIENTS_ON_NODES);
            // This combination can deadlock, even without Weir:
            // 1. The server's backlog is full, so the server drops the last ACK of a handshake.
            // 2. With SYN cookies, the server has no record of the connection, so it retransmits nothing.
            // 3. The client considers itself connected, and waits forever for the server's greeting.
            case SMALL_BACKLOG -> List.of(SERVER_SPEAKS_FIRST);
            case STORED_PERSISTENCE -> List.of(SNI, HASHED_PERSISTENCE);
            // CLIENTS_ON_NODES makes Weir listen on the loopback interface, which does not support native XDP.
            case XDP_NATIVE -> List.of(XDP_GENERIC, CLIENTS_ON_NODES);
            case PER_DATAGRAM -> List.of(HASHED_PERSISTENCE, STORED_PERSISTENCE);
            // These features conflict: with :source-networks, Weir could miss the FIN of a server that runs on a load
            // balancer node. See docs/full-nat.md.
            case SOURCE_NETWORKS -> List.of(SERVERS_ON_NODES);
            // A target from a file or an SRV record has a single port, so it cannot serve a port range.
            case TARGET_FILES -> List.of(PORT_RANGE, TARGETS_FROM_SRV);
            case TARGETS_FROM_SRV -> List.of(PORT_RANGE, HOST_NAMES);
            // ADDRESS_HOOK cannot be combined with these features:
            // - BGP: Weir refuses such a configuration.
            // - TWO_MASTERS: that test relies on ARP, but the hook script replaces ARP with static neighbour entries.
            case ADDRESS_HOOK -> List.of(BGP, TWO_MASTERS);
            // A :per-datagram reply is lost if it reaches another node than its request. See docs/clouds.md.
            case SLOW_ADDRESS_HOOK -> List.of(PER_DATAGRAM);
            case UNREPLICATED_FAILOVER -> List.of(BGP); // the event needs NAT, which conflicts with BGP
            case QUICK_FAILBACK -> List.of(BGP); // the event needs a single master
            case FAILOVER_TO_STOPPED -> List.of(BGP, ADDRESS_HOOK); // both need the process to attract the traffic
            case RELOAD -> List.of(REVISION);
            case NO_ADDRESS -> List.of(LOCAL_ADDRESS);
            case PROXY_V1 -> List.of(PROXY_V2);
            case IPIP -> List.of(GUE);
            case ROUND_ROBIN -> List.of(LEAST_CONNECTIONS);
            default -> List.of();
        };
    }

    /**
     * Whether this feature makes Weir refuse the given connection. Every feature must allow some connections. Otherwise
     * a test that searches for an allowed connection would loop forever.
     */
    boolean refuses(Connection.Plan plan) {
        return switch (this) {
            case REJECT_NO_NAME -> plan.kind() != Connection.Kind.UDP && plan.opening() == Connection.Opening.PLAIN;
            default -> false;
        };
    }

    /** Whether one service can combine these features and their dependencies. */
    static boolean areCompatible(Set<Feature> features) {
        Set<Feature> all = EnumSet.copyOf(features);
        features.forEach(feature -> all.addAll(feature.prerequisites()));
        Set<Kind> chosenKinds = EnumSet.noneOf(Kind.class);
        return all.stream()
                .allMatch(feature -> (!feature.kind.isExclusive() || chosenKinds.add(feature.kind))
                        && feature.conflicts().stream().noneMatch(all::contains));
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
