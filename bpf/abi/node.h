/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The structs for the host's interfaces, the settings, the flow events and the expiry timer. See abi.h for the layout
 * rules.
 */
#ifndef WEIR_ABI_NODE_H
#define WEIR_ABI_NODE_H

#include "abi/base.h"
#include "abi/flow.h"

/* clang-format off */

enum link_flag {
	LINK_REDIRECT = 1, /* the interface accepts frames that XDP redirects */
	LINK_SCATTERED = 2, /* the interface also accepts multi-buffer XDP frames */
	LINK_STACKED = 4, /* the interface is a VLAN device, bridge or bond, stacked on other interfaces */
	/*
	 * Set if the NIC strips VLAN tags before XDP runs, so that tagged frames look untagged. The flag is set only if
	 * VLANs are configured on the interface or on its bond.
	 */
	LINK_UNTAGS = 8,
	LINK_OURS = 16, /* one of our XDP programs is attached to the interface */
	/* The program weir_egress is attached. It applies NAT to replies that the kernel sends on this interface. */
	LINK_TRANSLATES = 32,
	/*
	 * The interface is an inactive bond member. Its frames can be ignored, because they are duplicates: the switch
	 * floods the same frames to the active member.
	 */
	LINK_STANDBY = 64,
};

/* The properties of a network interface. The map's key is the interface index. */
struct link {
	__u32 flags;  /* enum link_flag */
	__u32 master; /* the index of the bond that the interface is a member of; 0: none */
};
WEIR_ASSERT_SIZE(struct link, 8);

/* An interface on which Weir no longer accepts new connections, but still forwards existing ones. */
struct retiring_link {
	__u32 interface;
	/*
	 * The ID of a proxy that used to listen on the interface. User space reads these IDs back after a restart.
	 *
	 * Each interface also has an entry with 0 here, so that the data path can look it up without knowing a proxy.
	 */
	__u32 proxy;
};
WEIR_ASSERT_SIZE(struct retiring_link, 8);

/*
 * Use this interface index to ask the map "local_macs" whether any interface of this host has a given MAC. To support
 * that lookup, each MAC has an extra entry under this index.
 */
#define ANY_INTERFACE 0
#define LOCAL_MAC_MASK 0xffffffffffffULL
#define LOCAL_MAC_SLOTS 16
#define LISTENER_INTERFACES 16

/* An IP address of this host. */
struct own_address {
	__be32 address[4];
	__u32 family;
};
WEIR_ASSERT_SIZE(struct own_address, 20);

/*
 * The key of the map "announcements", which decides who answers ARP and NDP requests during a VRRP split brain. See
 * two_masters.h.
 *
 * The map's value is a timestamp. There are three kinds of entries:
 * - An entry with a zero MAC records the other master's announcement of the address.
 * - An entry with a neighbour's MAC records a request from that neighbour that this host ignored.
 * - An entry with interface 0 records this host's own announcement; see announced_address.h.
 */
struct announcement_key {
	struct own_address address;
	__u32 interface;
	__u8 mac[6];
	__u16 pad;
};
WEIR_ASSERT_SIZE(struct announcement_key, 32);

/* The key of the map "server_macs": a VIP, and the MAC address of one of its backends. */
struct server_mac {
	__be32 vip[4];
	__u8 mac[6];
	__u16 family;
};
WEIR_ASSERT_SIZE(struct server_mac, 24);

enum expiry_pause {
	EXPIRY_PAUSE_SECONDS = 60, /* the longest pause of flow expiry, see settings.expiry_paused_until */
};

enum settings_flag {
	SETTINGS_EVENTS = 1, /* write flow events to the ring buffer */
	SETTINGS_TOTALS = 2, /* count the packets and bytes of each flow */
	SETTINGS_LIMIT_SOURCES = 4, /* limit the new connections of each client */
	SETTINGS_LIMIT_TARGETS = 8, /* limit the new connections to each target */
	SETTINGS_PROVEN_SOURCES = 16, /* the per-client rate limit counts only completed handshakes */
	SETTINGS_PROVEN_TARGETS = 32, /* the per-target rate limit counts only completed handshakes */
	SETTINGS_KEYED = 64, /* select targets with a keyed hash, using settings.hash_key */
	SETTINGS_PROTECT = 128, /* drop client packets addressed to a target instead of a VIP, see output/guard.h */
	SETTINGS_LIMIT_CONNECTIONS = 256, /* some target has :max-connections */
	/* Some interfaces are closed to new connections. They are listed in the map "retiring_links". */
	SETTINGS_RETIRING = 512,
	SETTINGS_ONLY_DSR = 1024, /* all proxies use direct server return, see flow/capacity.h */
};

/*
 * The global settings of the data path. User space updates them while packets are being forwarded. Times are in
 * jiffies.
 */
struct settings {
	__u32 generation; /* incremented when links, routes or neighbours change, to invalidate cached next hops */
	__u32 flags;	  /* enum settings_flag */
	__u32 hz;	  /* jiffies in a second */
	__u32 buckets;	  /* the number of buckets in the flow table */
	__u64 table_key;  /* the secret key of the flow table's hash; it never changes while the table exists */
	/*
	 * A bit mask of the interfaces that need special handling, because they strip VLAN tags or are bond members.
	 * Each such interface sets bit (interface index % 32).
	 */
	__u32 special_interfaces;
	__u32 seed;	  /* the seed of the hash that selects targets; the same on all nodes of a cluster */
	__u32 established_timeout;
	__u32 udp_timeout;
	__u32 syn_timeout;
	__u32 closing_timeout;
	/*
	 * The maximum number of flows that this node forwards. Replicas of peers' flows are counted separately, and
	 * have a limit of the same size.
	 */
	__u32 max_flows;
	/* The table counts as nearly full at this many flows: 75% of max_flows. */
	__u32 high_watermark;
	__u32 trace_until;   /* packets are traced until this time, see trace.h; 0: tracing is off */
	/*
	 * Nonzero if this node replicates its flows to peers. The data path then reports FINs and RSTs to user space
	 * (EVENT_CLOSE_FLAGS).
	 */
	__u32 replicates;
	/*
	 * A Bloom filter of the VIPs and NAT source addresses, for skipping unrelated traffic quickly. The bits are
	 * inverted: 0 means "may be present", and 1 means "absent". Removed VIPs stay in the filter.
	 */
	__u32 no_vips[4];
	__u32 source_rate; /* each client's limit, in new connections per second; needs SETTINGS_LIMIT_SOURCES */
	__u32 source_burst; /* the size of a client's token bucket */
	__u32 target_rate; /* each target's limit, in new connections per second */
	__u32 target_burst;
	/* Flow expiry is paused until this time; 0: not paused. User space pauses expiry to copy flows to new maps. */
	__u32 expiry_paused_until;
	/*
	 * The number of buckets ("sets") in the hash table that finds a flow by its NAT source port, see
	 * flow/port_index.h. It is 0 if that table does not exist.
	 */
	__u32 port_sets;
	/*
	 * Lets most packets skip the search for a listener with a port range. Each bit covers 1024 consecutive ports,
	 * and is set if any of them is in such a range.
	 */
	__u64 ranges;
	__u64 hash_key[2]; /* with SETTINGS_KEYED: the secret key for target selection, the same on all nodes */
	__u64 namespace;  /* the cookie of the daemon's network namespace */
	/* The first port of the range for source NAT. If the range extends past port 65535, it continues at 1024. */
	__u32 ports_first;
	__u32 ports_count;
	/*
	 * Cluster nodes divide the NAT source ports among themselves, so that they never choose the same port. A port
	 * belongs to this node if port % port_shares == port_share.
	 */
	__u32 port_share;
	__u32 port_shares;
	/*
	 * The index of a dummy interface with IP forwarding enabled, or 0 for none. bpf_fib_lookup() fails if
	 * forwarding is disabled on the ingress interface. Weir then repeats the lookup with the dummy interface.
	 */
	__u32 route_interface;
	__u32 proxy_options;   /* nonzero if the map "proxy_options" has elements */
	/*
	 * The minimum time that Weir keeps an idle TCP flow, even if its idle timeout is shorter. The connection may
	 * still be alive. This minimum applies only while the flow table has spare room.
	 */
	__u32 tcp_retention;
	__u32 udp_retention;
	/* A cache of the map "local_macs", with one MAC per interface. It is indexed by interface index % 16. */
	__u64 local_macs[LOCAL_MAC_SLOTS];
	/*
	 * The UDP ports that may have a :per-datagram listener. The fast path skips the listener lookup for all other
	 * ports.
	 *
	 * Such a listener sets bit (port % 64) when it receives a datagram. A stale bit only costs a needless lookup.
	 */
	__u64 datagram_ports;
	/*
	 * A bitmap of the IPv4 listeners that have IPv6 targets. It is only a hint to speed up flow lookups; see
	 * cross_family_bit().
	 */
	__u64 cross_family_listeners;
	__u32 no_server_macs; /* nonzero if the map "server_macs" is empty, so that new flows can skip the lookup */
	/*
	 * The latest period in which an address hook moves addresses to or from this node; see began_during_move(). The
	 * times are seconds of CLOCK_MONOTONIC, because jiffies would wrap around. Both are 0 before the first move.
	 */
	__u32 address_move_start;
	__u32 address_move_end;
	/* The interfaces that have a listener without an address. A 0 ends the list. See flow_listener_flags(). */
	__u32 listener_interfaces[LISTENER_INTERFACES];
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct settings, 392);

/* A queue for IP fragments that arrive out of order; see output/fragment_queue.h. */
struct waiting_line {
	__u32 interface; /* the veth interface that fragments are sent to; 0: there is no queue */
	/*
	 * The number of queued packets. Besides IP fragments, the queue holds TCP segments that must not overtake their
	 * connection's PROXY header.
	 */
	__u32 fragments;
	__u32 seen;	 /* when a fragment was last queued */
};
WEIR_ASSERT_SIZE(struct waiting_line, 12);

enum event_type {
	EVENT_OPENED = 1,
	EVENT_CLOSED = 2,
	EVENT_CLOSE_FLAGS = 3, /* the flow's FIN or RST flags have changed */
	/* Asks user space to send keepalive probes, see flow/probe.h. Sent even without SETTINGS_EVENTS. */
	EVENT_PROBE_DUE = 4,
	/* A reply has no flow, see unknown_reply.h. The fields vip and vip_port hold the target. */
	EVENT_UNKNOWN_REPLY = 5,
};

/* An event that reports a change in a flow to user space. The flow's target is identified by its index. */
struct event {
	__u64 time; /* the time of the report, in nanoseconds of the monotonic clock */
	__u64 packets[2];
	__u64 bytes[2];
	__be32 client[4];
	__be32 vip[4];
	__be16 client_port;
	__be16 vip_port;
	__u32 target;
	__u32 proxy;
	__u32 duration; /* jiffies between the flow's establishment and its last packet */
	/* Jiffies from the flow's last packet to this event. The value is large if the flow has timed out. */
	__u32 idle;
	__u32 handshake; /* microseconds from SYN to SYN-ACK, or 0 if unknown; set only in EVENT_OPENED */
	__u8 type;	 /* enum event_type */
	__u8 protocol;
	__u8 family;
	__u8 flags; /* enum flow_flag */
	/* When Weir acts as a SYN proxy, it shifts the target's sequence numbers by this amount. Otherwise 0. */
	__u32 offset;
	__u8 scales; /* the TCP window scales, encoded as in struct flow */
	__u8 mode;
	__be16 source_port;
	__be32 source[4]; /* the NAT source address; valid only if source_port is nonzero */
	struct tunnel tunnel;
};
WEIR_ASSERT_SIZE(struct event, 128);

/* The state of the expiry timer. The timer scans the flow table, a few buckets (a "slice") per run. */
struct expiry {
	struct bpf_timer timer;
	/* The number of this node's own flows. A flow is counted from when it is established until it is freed. */
	__s64 flows;
	/* The number of established UDP and DSR flows. These are easy to spoof, so they have a separate limit. */
	__s64 datagrams;
	__u64 expired;	 /* flows that were freed since the map was created */
	__u64 slices;	 /* how often the timer has fired */
	__u64 rounds;	 /* how often the whole table has been scanned */
	__u32 half_open; /* the number of half-open flows that the last complete scan found */
	__u32 counting; /* the number of half-open flows that the current scan has found so far */
	__u32 cursor;	 /* the next bucket to scan */
	__u32 jiffies;	 /* the timer copies jiffies here for user space to read */
	/* The number of buckets left to scan for ORDER_PROBE_ALL, which sends keepalives on all idle flows. */
	__s64 unmarked;
	__u32 mark_created_until; /* ORDER_PROBE_ALL skips the flows that were established after this time */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct expiry, 88);

/* clang-format on */

#endif
