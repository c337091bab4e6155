/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Targets, with their next hops and counters. See abi.h for the layout rules. */
#ifndef WEIR_ABI_TARGET_H
#define WEIR_ABI_TARGET_H

#include "abi/flow.h"

/* clang-format off */

/*
 * Flags that say why XDP cannot send to a next hop, and must leave the packet to TC. They are stored in the top two
 * bits of hop.interface, above the interface index.
 */
#define HOP_BY_TC 0x40000000u	     /* the interface does not accept frames that XDP redirects */
/* The hop's MAC is unknown, so the kernel must resolve it. The hop is looked up again for the next packet. */
#define HOP_NO_NEIGHBOUR 0x80000000u
#define HOP_NUMBER 0x3fffffffu

/* Special values of hop.interface. */
#define HOP_UNRESOLVED 0u     /* not looked up yet, or the lookup failed */
#define HOP_LINK 0xfffffffeu  /* the target is link-local, and is reached through the interface in target.interface */
#define HOP_STACK 0xffffffffu /* the kernel must take the packet: the target is local, or the route has a tunnel */

/* A cached result of bpf_fib_lookup(). The lookup costs more than all other processing of a packet together. */
struct hop {
	__u32 interface;
	__u8 destination_mac[6];
	__u8 source_mac[6];
	__u16 mtu;	  /* the path MTU, in bytes of the IP packet; 0: not known */
	__u16 reason;	  /* for HOP_STACK: why the packet must go through the kernel's stack (an enum reason) */
	__u32 generation; /* settings.generation at the time of the lookup; the hop is stale if they differ */
};
WEIR_ASSERT_SIZE(struct hop, 24);

/* A cached next hop, shared by all clients that are reached through it; see output/next_hop.h. */
struct client_hop {
	struct hop hop;
	__u64 pad;
};
WEIR_ASSERT_SIZE(struct client_hop, 32);

struct target {
	__be32 address[4];
	__be16 port; /* if 0, Weir uses the port that the client connected to */
	__u8 family;
	__u8 source;	    /* the local address used to reach the target (an index in the map "sources"); 0: unknown */
	__u32 interface;    /* the interface of a link-local IPv6 target (its zone ID); 0 for other targets */
	__u32 network_bits; /* the prefix length of the target's network, if it is directly connected; else 0 */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct target, 32);

struct target_key {
	__be32 address[4];
	__be16 port;
	__u8 family;
	__u8 pad;
};
WEIR_ASSERT_SIZE(struct target_key, 20);

#define PROXY_SLOTS 2

/* The events from which a circuit breaker learns whether a target works. */
enum handshake_event {
	HANDSHAKE_STARTED,
	HANDSHAKE_COMPLETED,
	HANDSHAKE_REFUSED,
	HANDSHAKE_TIMED_OUT,
	HANDSHAKE_THEN_RESET,
	HANDSHAKE_EVENTS,
};

/* The handshake counters for one proxy and one target. struct target_counters has the sums over all proxies. */
struct handshake_counts {
	__u64 events[HANDSHAKE_EVENTS]; /* indexed by enum handshake_event */
};
WEIR_ASSERT_SIZE(struct handshake_counts, 40);

/*
 * The per-CPU counters of a target. The fields that each packet touches come first.
 *
 * A flow can open on one CPU and close on another. So "active" and "half_open" may be negative on one CPU, but their
 * sums over all CPUs are exact.
 */
struct target_counters {
	__u64 packets[2]; /* by enum direction */
	__u64 bytes[2];
	struct hop hop;	  /* the next hop to the target, shared by its flows and looked up once a second */
	__u32 hop_checked; /* when "hop" was looked up */
	__u32 hop_arrival; /* the ingress interface that was used in the route lookup for "hop" */
	/*
	 * The IDs of the proxies that have a counter in "proxy_traffic"; 0 marks a free slot. The slots go to the first
	 * proxies that use this target. See count_traffic().
	 */
	__u32 proxies[PROXY_SLOTS];
	struct flow_totals proxy_traffic[PROXY_SLOTS]; /* element i counts the traffic of proxies[i] */
	__u64 connections;	  /* the total number of flows that were ever established */
	/* Flows that are currently established or closing. */
	__s64 active;
	/*
	 * The number of half-open flows. Also includes connections that completed their handshake while the flow table
	 * was full (FLOW_GUEST).
	 */
	__s64 half_open;
	__u64 syns;		  /* new TCP connections sent to the target, not counting retransmissions */
	__u64 handshakes;	  /* completed handshakes */
	__u64 handshake_resets;	  /* SYNs that the target answered with an RST */
	__u64 handshake_timeouts; /* handshakes that were not completed in time */
	__u64 early_resets;	  /* connections that the target reset within a second of the handshake */
	struct handshake_counts proxy_handshakes[PROXY_SLOTS]; /* element i counts the handshakes of proxies[i] */
};
WEIR_ASSERT_SIZE(struct target_counters, 280);

/* The key of a client's rate limit: an IPv4 address, or the /64 of an IPv6 address. */
struct source_key {
	__be32 prefix[2];
	__u32 family;
};
WEIR_ASSERT_SIZE(struct source_key, 12);

struct connection_key {
	__u32 proxy;
	__u32 target;
};
WEIR_ASSERT_SIZE(struct connection_key, 8);

/*
 * The per-CPU flow counts for one proxy and one target. A flow can open on one CPU and close on another, so one CPU's
 * count may be negative. The sums over all CPUs are exact.
 */
struct connection_counts {
	__u64 opened; /* the total number of flows that were ever established */
	__s64 active; /* established and closing flows */
	__s64 open;   /* connections that have been neither closed nor reset; see is_open() in flow/state.h */
	__s64 ports;  /* the number of NAT source ports in use by established flows */
	/* Fallback counters, used if the proxy has no slot in struct target_counters. */
	struct flow_totals traffic;
	struct handshake_counts handshakes;
};
WEIR_ASSERT_SIZE(struct connection_counts, 104);

/* clang-format on */

#endif
