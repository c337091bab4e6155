/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The host's interfaces, the settings, the events for the node, and the state of expiry. See abi.h for the layout
 * rules.
 */
#ifndef WEIR_ABI_NODE_H
#define WEIR_ABI_NODE_H

#include "abi/base.h"
#include "abi/flow.h"

/* clang-format off */

enum link_flag {
	LINK_REDIRECT = 1, /* accepts frames that XDP redirects */
	LINK_SCATTERED = 2, /* also accepts frames in several buffers */
	LINK_STACKED = 4, /* receives its packets through other interfaces: a VLAN device, a bridge or a bond */
	LINK_UNTAGS = 8, /* the NIC strips VLAN tags before XDP runs, and there are VLAN devices on this interface or its bond */
	LINK_OURS = 16, /* runs one of our XDP programs */
	LINK_TRANSLATES = 32, /* weir_egress translates the replies that the stack sends through it */
	LINK_STANDBY = 64, /* an inactive member of a bond; the active member also receives the frames that a switch floods */
};

/* An interface, by its index. */
struct link {
	__u32 flags;  /* enum link_flag */
	__u32 master; /* the bond that it is a member of; 0: none */
};
WEIR_ASSERT_SIZE(struct link, 8);

/* An interface that has lost its listeners, and stays attached only for their connections. */
struct retiring_link {
	__u32 interface;
	__u32 proxy; /* 0 in the entry that the data path looks up; the other entries remember the former proxies' IDs across a restart */
};
WEIR_ASSERT_SIZE(struct retiring_link, 8);

/*
 * A local MAC is a destination address that an interface accepts. Its key is the first six bytes of a frame, followed by the low 16
 * bits of the interface's index. An interface may have several, for example the virtual MACs of VRRP.
 */
#define LOCAL_MAC_MASK 0xffffffffffffULL
#define LOCAL_MAC_SLOTS 16

/* An address of this host itself. */
struct own_address {
	__be32 address[4];
	__u32 family;
};
WEIR_ASSERT_SIZE(struct own_address, 20);

/* With direct server return, the MAC of another server behind the same VIP, see endpoint.h. */
struct server_mac {
	__be32 vip[4];
	__u8 mac[6];
	__u16 family;
};
WEIR_ASSERT_SIZE(struct server_mac, 24);

enum expiry_pause {
	EXPIRY_PAUSE_SECONDS = 60, /* the longest pause, see settings.expiry_paused_until */
};

enum settings_flag {
	SETTINGS_EVENTS = 1, /* write flow events to the ring buffer */
	SETTINGS_TOTALS = 2, /* count the packets and bytes of each flow */
	SETTINGS_LIMIT_SOURCES = 4, /* limit the new connections of each client */
	SETTINGS_LIMIT_TARGETS = 8, /* limit the new connections to each target */
	SETTINGS_PROVEN_SOURCES = 16, /* with LIMIT_SOURCES: only completed handshakes count against the limit */
	SETTINGS_PROVEN_TARGETS = 32, /* with LIMIT_TARGETS: only completed handshakes count against the limit */
	SETTINGS_KEYED = 64, /* select targets with hash_key */
	SETTINGS_PROTECT = 128, /* drop clients' packets that go straight to targets, see output/guard.h */
	SETTINGS_LIMIT_CONNECTIONS = 256, /* some target has :max-connections */
	SETTINGS_RETIRING = 512, /* the map retiring_links has entries */
};

/*
 * The global settings of the data path. The node updates them while packets are being forwarded. Times are in jiffies.
 */
struct settings {
	__u32 generation; /* raised when links, routes or neighbours change, which invalidates cached hops */
	__u32 flags;	  /* enum settings_flag */
	__u32 hz;	  /* jiffies in a second */
	__u32 buckets;	  /* the number of buckets in the flow table */
	__u64 table_key;  /* the secret of the flow table's hash; it lives as long as the table */
	__u32 special_interfaces;  /* bit n: an interface with index n modulo 32 strips tags or is in a bond */
	__u32 seed;	  /* the seed of the hash that selects targets; the same on all nodes of a cluster */
	__u32 established_timeout;
	__u32 udp_timeout;
	__u32 syn_timeout;
	__u32 closing_timeout;
	__u32 max_flows;	  /* the limit for this node's flows, and separately for shadows */
	__u32 high_watermark;	  /* with this many flows, no more UDP flows are confirmed; with this many TCP flows, a client's RST is trusted */
	__u32 trace_until;   /* packets are traced until this time, see trace.h; 0: tracing is off */
	__u32 replicates;    /* not 0: this node sends its flows to peers, which need EVENT_CLOSE_FLAGS */
	__u32 no_vips[4]; /* a filter: bit n is set if no current or former VIP or source address has bytes that XOR to n modulo 128 */
	__u32 source_rate; /* with SETTINGS_LIMIT_SOURCES: a client's new connections per second */
	__u32 source_burst; /* the size of a client's token bucket */
	__u32 target_rate; /* with SETTINGS_LIMIT_TARGETS: a target's new connections per second */
	__u32 target_burst;
	__u32 expiry_paused_until;	  /* expiry pauses until this time, while flows are copied to other maps; 0: no pause */
	__u32 port_sets;  /* the size of the index of source ports; 0: there is none */
	__u64 ranges;	  /* bit n: a listener's port range overlaps the ports 1024 n to 1024 n + 1023 */
	__u64 hash_key[2]; /* with SETTINGS_KEYED: a secret, the same on all nodes of a cluster */
	__u64 namespace;  /* the cookie of the node's network namespace */
	__u32 ports_first; /* the first source port; the range wraps from 65535 to 1024 */
	__u32 ports_count;
	__u32 port_share;  /* this node uses the ports with port % port_shares == port_share */
	__u32 port_shares;
	__u32 route_interface; /* used in route lookups instead of an interface that has forwarding off, see output/next_hop.h; 0: none */
	__u32 proxy_options;   /* not 0: the map "proxy_options" has elements */
	__u32 tcp_retention; /* an idle flow is kept at least this long, while the table has spare capacity */
	__u32 udp_retention;
	__u64 local_macs[LOCAL_MAC_SLOTS]; /* caches one element of the map local_macs for each interface, by its index modulo 16 */
};
WEIR_ASSERT_SIZE(struct settings, 296);

/* The veth pair in which fragments wait for the first one of their datagram, see output/fragment_queue.h. */
struct waiting_line {
	__u32 interface; /* the end that fragments are sent to; 0: there is no queue */
	__u32 fragments; /* the number of queued packets, including segments that wait for a PROXY header; the node resets it when it creates the veth pair */
	__u32 seen;	 /* when a fragment was last queued */
};
WEIR_ASSERT_SIZE(struct waiting_line, 12);

enum event_type {
	EVENT_OPENED = 1,
	EVENT_CLOSED = 2,
	EVENT_CLOSE_FLAGS = 3, /* a FIN or an RST has passed, or an RST was undone */
	EVENT_PROBE_DUE = 4,   /* requests an endpoint probe, see flow/probe.h; written even without SETTINGS_EVENTS */
};

/* Reports a change of a flow. The addresses are those that the client sees, and the target is given by its index. */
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
	__u32 duration;	 /* jiffies from the confirmation to the last packet */
	__u32 idle;	 /* jiffies from the last packet to the report, which expiry may send much later */
	__u32 handshake; /* microseconds from the SYN to the SYN-ACK; 0: not known, or not EVENT_OPENED */
	__u8 type;	 /* enum event_type */
	__u8 protocol;
	__u8 family;
	__u8 flags; /* enum flow_flag */
	__u32 offset; /* the sequence offset of a spliced flow, else 0 */
	__u8 scales;  /* scales, mode and source_port are as in struct flow */
	__u8 mode;
	__be16 source_port;
	__be32 source[4]; /* if source_port is set: the source address that the target sees */
	struct tunnel tunnel;
};
WEIR_ASSERT_SIZE(struct event, 128);

/* The state of the timer that walks the flow table, a slice at a time. */
struct expiry {
	struct bpf_timer timer;
	__s64 flows;	 /* records of this node's own flows, from their confirmation until they are freed */
	__s64 datagrams; /* how many of these flows could have a forged client address, see is_forgeable() */
	__u64 expired;	 /* flows that were freed since the map was created */
	__u64 slices;	 /* how often the timer has fired */
	__u64 rounds;	 /* how often the whole table was walked */
	__u32 half_open; /* the half-open flows and guests that the last complete walk found */
	__u32 counting;	 /* the half-open flows and guests that the current walk has found so far */
	__u32 cursor;	 /* the next bucket */
	__u32 jiffies;	 /* when the last slice ran; user space cannot read jiffies itself */
	__s64 unmarked;	 /* after ORDER_PROBE_ALL: the number of buckets whose idle TCP flows are not yet marked for endpoint probes */
};
WEIR_ASSERT_SIZE(struct expiry, 80);

/* clang-format on */

#endif
