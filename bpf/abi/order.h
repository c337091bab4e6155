/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The owners of shadows, and the commands ("orders") with which the node changes single flows. See abi.h for the layout
 * rules.
 */
#ifndef WEIR_ABI_ORDER_H
#define WEIR_ABI_ORDER_H

#include "abi/base.h"
#include "abi/flow.h"

/* clang-format off */

#define SHADOW_OWNERS 256

/* The peer that an owner number identifies. It is written before the peer's first shadow, and survives restarts. */
struct shadow_owner {
	__u64 table;   /* the id that the peer reports for its flow table; 0: not known */
	__u8 name[64]; /* padded with zeros; empty if the number is free */
};
WEIR_ASSERT_SIZE(struct shadow_owner, 72);

/* The number of shadows, in total and by owner. The counts are always exact. */
struct shadow_state {
	__s64 all;
	__s64 owned[SHADOW_OWNERS];
	__u32 jiffies; /* when weir_order ran last; user space cannot read jiffies itself */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct shadow_state, 2064);

enum order_work {
	ORDER_NOTHING = 0, /* ends the list of commands */
	ORDER_PUT = 1,	   /* stores a peer's flow as a shadow */
	ORDER_REMOVE = 2,  /* removes a shadow whose flow has ended */
	ORDER_CLAIM = 3,   /* makes the shadow of a dead owner this node's own flow */
	ORDER_TURN = 4,    /* transfers a shadow to another peer that also forwards the flow */
	ORDER_END = 5,	   /* ends one of this node's flows at an operator's request */
	ORDER_ADOPT = 6,   /* inserts a flow from the table of the pre-upgrade data path */
	ORDER_PROBE_ALL = 7, /* applies to no single flow: requests endpoint probes for all idle TCP flows of this node, see flow/probe.h */
};

enum order_result {
	ORDER_ABSENT = 0,  /* this owner has no such flow */
	ORDER_DONE = 1,
	ORDER_KEPT = 2,    /* this node already owns the flow; after ORDER_CLAIM the shadow is removed */
	ORDER_REFUSED = 3, /* the table has no space for the flow; after ORDER_CLAIM it stays a shadow */
	ORDER_UNKNOWN = 4, /* this node has no such target: the shadow is stored, but cannot be claimed */
	ORDER_OUTDATED = 5, /* not stored, because another peer owns a newer connection from the same client port */
};

/* A command for one flow, which weir_order executes. */
struct flow_order {
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__be16 client_port;
	__be16 vip_port;
	__be16 target_port;
	__u8 protocol;
	__u8 family;
	__u32 age;     /* jiffies since the flow was confirmed */
	__u32 idle;    /* jiffies since the flow's last packet */
	__u8 owner;
	__u8 proxy[3];
	__u8 work;     /* enum order_work */
	__u8 result;   /* enum order_result, written by the program */
	__u8 heir;     /* the new owner for ORDER_TURN */
	__u8 scales;   /* scales, source_port, source and mode are as in struct flow */
	__be16 source_port;
	__u8 source;
	__u8 mode;
	/* The remaining fields are for ORDER_ADOPT, unless noted otherwise. */
	__u8 state;
	__u8 flags;    /* as in struct flow; other commands use only FLOW_CLOSE_FLAGS, and ORDER_REMOVE also FLOW_DELETED */
	__u8 answered;
	__u8 pad;
	__u32 index;   /* the target's index */
	union {
		__u32 acknowledgment;  /* as in struct flow */
		__u32 sequence_offset; /* used by all commands, if scales is not 0 */
	};
	__u32 first_sequence; /* only for a half-open flow, see mode/proxy_protocol.h */
	struct tunnel tunnel; /* used by all commands, as in struct flow */
	__u64 packets[2]; /* as in struct flow_totals */
	__u64 bytes[2];
};
WEIR_ASSERT_SIZE(struct flow_order, 128);

/* clang-format on */

#endif
