/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the commands (ORDER_*) with which user space changes single flows. Most commands manage replicas. A replica
 * is this node's copy of a peer's flow. In the code, a replica is called a "shadow". See abi.h for the layout rules.
 */
#ifndef WEIR_ABI_ORDER_H
#define WEIR_ABI_ORDER_H

#include "abi/base.h"
#include "abi/flow.h"

/* clang-format off */

#define SHADOW_OWNERS 256

/*
 * Identifies a peer that replicates its flows to this node. This map entry is written before the peer's first flow is
 * stored. The entry survives restarts.
 */
struct shadow_owner {
	__u64 table;   /* the id that the peer reports for its flow table, or 0 if unknown */
	__u8 name[64]; /* the peer's name, padded with zeros; empty if this element is unused */
};
WEIR_ASSERT_SIZE(struct shadow_owner, 72);

/* The exact number of flows replicated from peers, in total and for each peer. */
struct shadow_state {
	__s64 all;
	__s64 owned[SHADOW_OWNERS];
	__u32 jiffies; /* the time of the last batch of commands; user space cannot read jiffies itself */
	__u32 handovers; /* counts the local flows that were given up to a peer; wraps around */
};
WEIR_ASSERT_SIZE(struct shadow_state, 2064);

enum order_work {
	ORDER_NOTHING = 0, /* ends the list of commands */
	ORDER_PUT = 1,	   /* stores a replica of a peer's flow (FLOW_SHADOWED) */
	ORDER_REMOVE = 2,  /* removes the replica of a peer's flow that has ended */
	ORDER_CLAIM = 3,   /* turns the replica of a dead peer's flow into this node's own flow */
	ORDER_TURN = 4,    /* changes the owner of a replicated flow to another peer */
	ORDER_END = 5,	   /* ends one of this node's flows at an operator's request */
	ORDER_ADOPT = 6,   /* during an upgrade, inserts a flow that was copied from the old flow table */
	/* Schedules keepalive probes for this node's idle TCP flows that have at least the given age; see flow/probe.h. */
	ORDER_PROBE_ALL = 7,
	ORDER_READ = 8,	   /* looks up a flow of this node and returns a copy, see order_read() */
};

enum order_result {
	ORDER_ABSENT = 0,  /* the flow was not found, or it belongs to a different node than expected */
	ORDER_DONE = 1,
	/* This node already has its own flow for the connection, and keeps it. */
	ORDER_KEPT = 2,
	ORDER_REFUSED = 3, /* the flow table is full */
	/* This node does not know the flow's target. ORDER_PUT stores the flow even with this result. */
	ORDER_UNKNOWN = 4,
	ORDER_OUTDATED = 5, /* the replica was rejected, because the table has a newer one from another peer */
};

/* A command from user space that reads or changes one flow. The program weir_order executes it. */
struct flow_order {
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__be16 client_port;
	__be16 vip_port;
	__be16 target_port;
	__u8 protocol;
	__u8 family;
	__u32 age;     /* jiffies since the flow became established */
	__u32 idle;    /* jiffies since the flow's last packet */
	__u8 owner;
	__u8 proxy[3];
	__u8 work;     /* the operation to perform (enum order_work) */
	__u8 result;   /* enum order_result, written by the program */
	__u8 heir;     /* the peer that takes over the flow (ORDER_TURN only) */
	/* The next four fields are copies of the fields with the same names in struct flow. */
	__u8 scales;
	__be16 source_port;
	__u8 source;
	__u8 mode;
	/* Unless noted otherwise, the fields below are used only to copy a flow during an upgrade (ORDER_ADOPT). */
	__u8 state;
	/*
	 * The flow's flags (enum flow_flag). The command determines which flags are read:
	 * - ORDER_ADOPT: all flags.
	 * - ORDER_REMOVE: the FIN and RST flags (FLOW_CLOSE_FLAGS), and FLOW_DELETED.
	 * - Other commands: only the FIN and RST flags.
	 */
	__u8 flags;
	__u8 answered;
	__u8 probes;
	__u32 index;   /* the target's index */
	union {
		__u32 acknowledgment;  /* the value of flow.acknowledgment */
		__u32 sequence_offset; /* a copy of flow.sequence_offset; used by upgrades and replication */
	};
	/* For a half-open flow, the sequence number of the client's first byte. See mode/proxy_protocol.h. */
	__u32 first_sequence;
	struct tunnel tunnel; /* a copy of flow.tunnel; used by all commands */
	__u64 packets[2]; /* indexed by enum direction */
	__u64 bytes[2];
};
WEIR_ASSERT_SIZE(struct flow_order, 128);

/* clang-format on */

#endif
