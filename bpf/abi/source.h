/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The source addresses and the index of source ports, for MODE_FULL_NAT. See abi.h for the layout rules. */
#ifndef WEIR_ABI_SOURCE_H
#define WEIR_ABI_SOURCE_H

#include "abi/base.h"

/* clang-format off */

/* Special values of flow.source. All other values are indices in the BPF map "sources". */
enum source_number {
	SOURCE_NONE = 0,
	SOURCE_VIP = 255, /* the source address is the flow's VIP */
};

/* The value of port_slot.flow while a port is reserved, but its flow is not yet in the flow table. */
#define PORT_RESERVED 0xffffffffu

/* Maps a NAT source port to the flow that last used it. Accessed as one 64-bit word, see flow/port_index.h. */
struct port_slot {
	__u32 flow;  /* the flow's id */
	__be16 port; /* 0: the slot was never used */
	/*
	 * Helps to decide when this port can be reused; see mode/port_cost.h. The target may still hold the port's
	 * last connection in TIME-WAIT, and then accepts a new SYN only with a higher sequence number.
	 * - Bits 15-11: the top 5 bits of that connection's last sequence number.
	 * - Bits 10-0: the time at which TIME-WAIT began.
	 * The field is 0 if no TIME-WAIT was recorded.
	 */
	__u16 rest;
};
WEIR_ASSERT_SIZE(struct port_slot, 8);

#define PORT_SLOTS 15

struct port_set {
	struct port_slot slots[PORT_SLOTS];
	__u32 reservations; /* incremented whenever a slot of this set is reserved */
	/*
	 * One entry of the cache of verified client addresses (flow/syn_challenge.h). It is stored here only to save
	 * memory.
	 */
	__u32 proof;
};
WEIR_ASSERT_SIZE(struct port_set, 128);

enum reply_cache_size {
	/* 6 MiB, with two flows per element. A larger reply cache is less likely to stay in the CPU's caches. */
	REPLY_CACHE_ELEMENTS = 786432,
};

/*
 * The key for finding a full NAT flow from a target's reply. An IPv6 address is shortened to 32 bits by XORing its four
 * words.
 */
struct port_key {
	__be32 target;
	__be32 source;
	__be16 target_port;
	__be16 source_port;
	__u8 protocol;
	__u8 family;
	__u16 pad;
};
WEIR_ASSERT_SIZE(struct port_key, 16);

/* A candidate NAT source address and port for a new flow. */
struct port_offer {
	__be16 port;
	__u8 source;
	__u8 cost;  /* enum port_cost */
	__u32 idle; /* jiffies since the last packet of the flow that holds the port */
};
WEIR_ASSERT_SIZE(struct port_offer, 8);

#define FLOODED_TARGETS 16

/* What the search for a source port has found so far. */
struct port_choice {
	struct port_offer cheapest;
	/* The port of the half-open flow that has been idle the longest. */
	struct port_offer oldest;
	__u32 half_open;	  /* how many of the ports tried belong to half-open flows */
	__u32 sequence;		  /* the sequence number of the new flow's SYN */
	/*
	 * Caches which targets are under a SYN flood; see flood_mark(). Unlike the other fields, this one must be
	 * preserved from one packet to the next.
	 */
	__u32 flooded[FLOODED_TARGETS];
};
WEIR_ASSERT_SIZE(struct port_choice, 88);

/* clang-format on */

#endif
