/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Flows that peers carry, and what the node wants done about single flows.
 * A part of abi.h, which has the rules.
 */
#ifndef WEIR_ABI_ORDER_H
#define WEIR_ABI_ORDER_H

#include "abi/base.h"

/* clang-format off */

#define SHADOW_OWNERS 256

/* The peer that has a number, for the next process of the node. Written before the first of its flows is put. */
struct shadow_owner {
	__u64 table;   /* the peer's flow table that they are from, by the number that it told; 0: not known */
	__u8 name[64]; /* zeros after its end; all zeros: the number is nobody's */
};
WEIR_ASSERT_SIZE(struct shadow_owner, 72);

/* Counts of peers' flows, exact at any time. */
struct shadow_state {
	__s64 all;
	__s64 owned[SHADOW_OWNERS];
	__u32 jiffies; /* when weir_order ran last, for readers without a clock of this kind */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct shadow_state, 2064);

enum order_work {
	ORDER_NOTHING = 0, /* the orders end here */
	ORDER_PUT = 1,	   /* a peer carries this flow */
	ORDER_REMOVE = 2,  /* this owner's flow has ended */
	ORDER_CLAIM = 3,   /* this owner is dead, the flow this node's own from now on */
	ORDER_TURN = 4,    /* another peer carries this owner's flow as well: it becomes that one's */
	ORDER_END = 5,	   /* an operator ends this flow of the node's own */
	ORDER_ADOPT = 6,   /* this node's own flow comes from an earlier data path */
};

enum order_result {
	ORDER_ABSENT = 0,  /* there is no such flow of this owner */
	ORDER_DONE = 1,
	ORDER_KEPT = 2,    /* not put: this node carries the flow; or not claimed: it did so already, and the peer's is gone */
	ORDER_REFUSED = 3, /* no room; a flow that was to be claimed stays the peer's */
	ORDER_UNKNOWN = 4, /* put, but this node has no such target; or for that not claimed */
	ORDER_OUTDATED = 5, /* not put: another peer carries a later connection of the same client's port */
};

/* What the node wants done about one flow. */
struct flow_order {
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__be16 client_port;
	__be16 vip_port;
	__be16 target_port;
	__u8 protocol;
	__u8 family;
	__u32 age;     /* jiffies since it was confirmed */
	__u32 idle;    /* jiffies since its last packet */
	__u8 owner;
	__u8 proxy[3];
	__u8 work;     /* enum order_work */
	__u8 result;   /* enum order_result, written by the program */
	__u8 heir;     /* whose it is after an ORDER_TURN */
	__u8 scales;   /* as in struct flow: if not 0, "acknowledgment" counts for every work */
	/* Of an ORDER_ADOPT: */
	__u8 state;
	__u8 flags;
	__u8 answered;
	__u8 pad;
	__u32 index;   /* of its target */
	__u32 acknowledgment;
	__u32 pad2;
	__u64 packets[2]; /* as in struct flow_totals */
	__u64 bytes[2];
};
WEIR_ASSERT_SIZE(struct flow_order, 120);

/* clang-format on */

#endif
