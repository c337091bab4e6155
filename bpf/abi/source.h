/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The source addresses and the index of source ports, for MODE_FULL_NAT. See abi.h for the layout rules. */
#ifndef WEIR_ABI_SOURCE_H
#define WEIR_ABI_SOURCE_H

#include "abi/base.h"

/* clang-format off */

/* Values of flow.source that are not an index in the map sources. */
enum source_number {
	SOURCE_NONE = 0,
	SOURCE_VIP = 255, /* the flow's own VIP */
};

#define PORT_RESERVED 0xffffffffu /* used as the flow id while the record is being inserted */

/* A source port that a flow has or had. It is read and changed as one word, see flow/port_index.h. */
struct port_slot {
	__u32 flow;  /* the flow's id */
	__be16 port; /* 0: the slot was never used */
	__u16 rest;  /* for the target's TIME-WAIT: the high bits of the sequence number, and the start time, see mode/source_port.h; 0: none */
};
WEIR_ASSERT_SIZE(struct port_slot, 8);

#define PORT_SLOTS 15

struct port_set {
	struct port_slot slots[PORT_SLOTS];
	__u32 reservations; /* counts the slots that were reserved here */
	__u32 proof;	    /* a hash of the last client address in this set that answered a SYN challenge, see flow/syn_challenge.h */
};
WEIR_ASSERT_SIZE(struct port_set, 128);

/* The key of a target's packets. An IPv6 address is the XOR of its words, as in struct flow. */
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

/* A source address and port that a new flow could get. */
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
	struct port_offer oldest; /* of the ports that half-open flows hold, the one that has been idle the longest */
	__u32 half_open;	  /* how many tries found a half-open flow */
	__u32 sequence;		  /* the sequence number of the new flow's SYN */
	__u32 flooded[FLOODED_TARGETS]; /* when this CPU last found a target's source ports exhausted by a flood; kept from packet to packet */
};
WEIR_ASSERT_SIZE(struct port_choice, 88);

/* clang-format on */

#endif
