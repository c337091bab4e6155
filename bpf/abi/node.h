/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * What the node says to the data path, and what that tells it: settings, events and the state of expiry.
 * A part of abi.h, which has the rules.
 */
#ifndef WEIR_ABI_NODE_H
#define WEIR_ABI_NODE_H

#include "abi/base.h"

/* clang-format off */

enum link_flag {
	LINK_REDIRECT = 1, /* takes frames of XDP */
	LINK_SCATTERED = 2, /* also those that lie in several buffers */
	LINK_STACKED = 4, /* stands on other interfaces, by which its packets come: VLAN, bridge, bond */
	LINK_UNTAGS = 8, /* its card takes VLAN tags off before XDP sees a frame, and VLAN devices stand on it, or on its bond */
	LINK_OURS = 16, /* XDP of ours runs on it */
	LINK_TRANSLATES = 32, /* weir_egress translates what the stack sends by it */
	LINK_STANDBY = 64, /* a bond's member that is not in use: what a switch floods comes in by the active one as well */
};

/* An interface, by its number. */
struct link {
	__u32 flags;  /* enum link_flag */
	__u32 master; /* the bond that this one is a member of: what comes in here is the bond's; 0: none */
};
WEIR_ASSERT_SIZE(struct link, 8);

/*
 * A station is a MAC that frames are for at an interface: the first six bytes of a frame, then the low 16 bits of the
 * interface's number. An interface may be several, as with the virtual MACs of VRRP.
 */
#define LOCAL_MAC_MASK 0xffffffffffffULL
#define LOCAL_MAC_SLOTS 16

/* An address of this host itself. */
struct own_address {
	__be32 address[4];
	__u32 family;
};
WEIR_ASSERT_SIZE(struct own_address, 20);

enum expiry_pause {
	EXPIRY_PAUSE_SECONDS = 60, /* the longest that expiry rests, see settings.expiry_paused_until */
};

enum settings_flag {
	SETTINGS_EVENTS = 1, /* flow events into the ring buffer */
	SETTINGS_TOTALS = 2, /* packets and bytes of every flow */
	SETTINGS_LIMIT_SOURCES = 4, /* new connections of each client */
	SETTINGS_LIMIT_TARGETS = 8, /* new connections to each target */
	SETTINGS_PROVEN_SOURCES = 16, /* with LIMIT_SOURCES: what counts is a completed handshake */
	SETTINGS_PROVEN_TARGETS = 32, /* the same with LIMIT_TARGETS */
	SETTINGS_KEYED = 64, /* targets are chosen by hash_key */
	SETTINGS_PROTECT = 128, /* targets, from clients that go past the listeners: see guard.h */
};

/* One element, written by the node while packets pass. Times in jiffies. */
struct settings {
	__u32 generation; /* raised when links, routes or neighbours changed: cached hops are looked up anew */
	__u32 flags;	  /* enum settings_flag */
	__u32 hz;	  /* jiffies in a second */
	__u32 buckets;	  /* of the flow table */
	__u64 table_key;  /* a secret, by which flows find their places; as old as the table */
	__u32 special_interfaces;  /* bit n: an interface whose number is n modulo 32 hides tags or has a master; 0: no need to look */
	__u32 seed;	  /* of the choice of target: the same on all nodes of a cluster */
	__u32 established_timeout;
	__u32 udp_timeout;
	__u32 syn_timeout;
	__u32 closing_timeout;
	__u32 max_flows;	  /* how many flows of this node the table takes, and as many of peers */
	__u32 high_watermark;	  /* flows from which on no datagrams get in, and connections from which on a client's RST is believed */
	__u32 tcp_retention; /* while there is room, a flow without packets is remembered for this time if it is longer than its timeout */
	__u32 udp_retention;
	__u32 no_vips[4]; /* bit n: no listener has or had an address whose bytes, XORed, are n modulo 128; 0: look for one */
	__u32 source_rate; /* with SETTINGS_LIMIT_SOURCES: new connections a second of a client */
	__u32 source_burst; /* and at once */
	__u32 target_rate; /* with SETTINGS_LIMIT_TARGETS: the same to a target */
	__u32 target_burst;
	__u32 expiry_paused_until;	  /* jiffies up to which expiry leaves flows alone, as they are being moved; 0: it does not */
	__u32 pad;
	__u64 ranges;	  /* bit n: listeners with several ports have some of 1024 n to 1024 n + 1023 */
	__u64 hash_key[2]; /* with SETTINGS_KEYED: a secret, the same on all nodes of a cluster */
	__u64 namespace;  /* the cookie of the network namespace that interfaces are numbered in */
	__u64 local_macs[LOCAL_MAC_SLOTS]; /* one of an interface's, by its number modulo 16; all others are in the map alone */
};
WEIR_ASSERT_SIZE(struct settings, 264);

/* One element: the pair of interfaces by which fragments wait for the first of their datagram, see wait.h. */
struct waiting_line {
	__u32 interface; /* where they are sent to; 0: none may wait */
	__u32 fragments; /* that wait; the node sets it to 0 when it makes the interfaces */
	__u32 seen;	 /* jiffies: when one was last sent there */
};
WEIR_ASSERT_SIZE(struct waiting_line, 12);

enum event_type {
	EVENT_OPENED = 1,
	EVENT_CLOSED = 2,
};

/* Addresses as the client sees them: client and VIP; the target by its index. */
struct event {
	__u64 time; /* ns, monotonic: when it was told */
	__u64 packets[2];
	__u64 bytes[2];
	__be32 client[4];
	__be32 vip[4];
	__be16 client_port;
	__be16 vip_port;
	__u32 target;
	__u32 proxy;
	__u32 duration;	 /* jiffies from the confirmation to the last packet */
	__u32 idle;	 /* jiffies from the last packet until it was told: an end is found by expiry */
	__u32 handshake; /* us from the client's SYN to the target's answer; 0: not known, or not EVENT_OPENED */
	__u8 type;	 /* enum event_type */
	__u8 protocol;
	__u8 family;
	__u8 flags; /* enum flow_flag */
	__u32 offset; /* of a spliced flow, else 0 */
	__u8 scales;  /* as in struct flow */
	__u8 pad[7];
};
WEIR_ASSERT_SIZE(struct event, 112);

/* The state of the timer that walks the flow table, a slice at a time. */
struct expiry {
	struct bpf_timer timer;
	__s64 flows;	 /* this node's, not yet taken away */
	__s64 datagrams; /* those of UDP among them */
	__u64 expired;	 /* flows taken away since the map was made */
	__u64 slices;	 /* times the timer fired */
	__u64 rounds;	 /* times the whole table was passed */
	__u32 half_open; /* flows that were not confirmed, or guests, in the last round */
	__u32 counting;	 /* the same in this one */
	__u32 cursor;	 /* the next bucket */
	__u32 jiffies;	 /* when the last slice ran, for readers without a clock of this kind */
};
WEIR_ASSERT_SIZE(struct expiry, 72);

/* clang-format on */

#endif
