/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The structs for diagnosis: failed connections, traced packets, and "weir explain". See abi.h for the layout rules. */
#ifndef WEIR_ABI_DIAGNOSIS_H
#define WEIR_ABI_DIAGNOSIS_H

#include "abi/base.h"
#include "abi/hello.h"
#include "abi/reason.h"

/* clang-format off */

#define NO_PROXY 0xffffffffu

/* The client, VIP and target of a connection, as far as they are known. */
struct flow_ends {
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__be16 client_port;
	__be16 vip_port;
	__be16 target_port;
	__u8 protocol;
	__u8 family;
	__u32 proxy;	    /* the proxy's number, or NO_PROXY if no listener matches */
	__u16 index;	    /* the target's index; 0: no target */
	__u16 target_family;
};
WEIR_ASSERT_SIZE(struct flow_ends, 64);

/* Why a connection failed. */
enum failure_kind {
	FAILURE_REFUSED = 0,	/* the target sent an RST or "unreachable" */
	FAILURE_UNANSWERED = 1, /* no SYN-ACK from the target (with MODE_DSR: no ACK from the client) */
	FAILURE_INCOMPLETE = 2, /* the target answered, but the handshake was not completed */
	FAILURE_DENIED = 3,
	FAILURE_LIMITED = 4,
	FAILURE_NO_TARGET = 5,
	FAILURE_NO_PORT = 6,
	FAILURE_KINDS = 7,
};

struct failure_key {
	__u32 proxy;
	__u16 target; /* the target's index; 0: no target was chosen */
	__u16 kind;
};
WEIR_ASSERT_SIZE(struct failure_key, 8);

struct failure {
	struct flow_ends ends;
	__u64 time; /* in nanoseconds of the monotonic clock */
	__u32 kind;
	__u32 reason; /* an enum reason with details of the failure, or REASON_NONE */
};
WEIR_ASSERT_SIZE(struct failure, 80);

/*
 * A connection's hash and a timestamp. The struct has two uses:
 * - It marks a failed connection, so that the failure is counted only once.
 * - It times how long an unknown connection has waited for a peer to replicate its flow (flow/late_replica.h).
 */
struct failure_mark {
	__u32 hash;
	__u32 seen;
};
WEIR_ASSERT_SIZE(struct failure_mark, 8);

/*
 * Limits how many failures or traces are reported per second. Once the limit is reached, CPUs stop writing to this
 * struct, so a packet flood does not make its cache line bounce between CPUs.
 */
struct budget {
	__u32 second;
	__u32 used;
};
WEIR_ASSERT_SIZE(struct budget, 8);

/*
 * Identifies a rate limit on reports to user space. Each kind of failure has its own limit, and so do packet traces. A
 * flood of one kind therefore cannot suppress the other reports.
 */
enum budget_number {
	BUDGET_TRACE = FAILURE_KINDS,
	BUDGET_UNKNOWN_REPLY,
	BUDGETS,
};

/* Selects the packets to trace. A field that is 0 or NO_PROXY matches all packets. */
struct trace_filter {
	__be32 client[4];
	__be32 mask[4];
	__be32 target[4];
	__u32 proxy;
	__be16 target_port;
	__u8 family;
	__u8 target_family;
};
WEIR_ASSERT_SIZE(struct trace_filter, 56);

enum trace_hook {
	TRACE_XDP = 0,
	TRACE_INGRESS = 1,
	TRACE_EGRESS = 2,
};

enum trace_verdict {
	TRACE_SENT = 0,
	TRACE_PASSED = 1, /* passed to the kernel */
	TRACE_DROPPED = 2,
};

#define TRACE_BYTES 256

/* A traced frame, captured both before and after the data path has handled it. */
struct trace {
	struct flow_ends ends;
	__u64 time;
	__u32 interface;
	__u32 length_in; /* the original length of the incoming frame; in[] may be truncated */
	__u32 length_out;
	__u8 hook;	 /* enum trace_hook */
	__u8 verdict;	 /* enum trace_verdict */
	__u8 reason;	 /* enum reason */
	__u8 direction;
	__u8 in[TRACE_BYTES];
	__u8 out[TRACE_BYTES];
};
WEIR_ASSERT_SIZE(struct trace, 600);

/* The packet that a CPU is tracing. */
struct tracing {
	struct trace trace;
	__u32 is_active;
	/*
	 * A snapshot of the counters for each enum reason, taken before the traced packet is handled. A counter that
	 * changes afterwards shows what happened to the packet.
	 *
	 * "| 1" only pads the struct to a multiple of 8 bytes.
	 */
	__u32 verdicts[REASON_COUNT | 1];
};
WEIR_ASSERT_SIZE(struct tracing, 604 + 4 * (REASON_COUNT | 1));

/* The method by which a new connection's target would be selected. */
enum choice_by {
	BY_HASH = 0,
	BY_CLIENT = 1,
	BY_STORED = 2,
	BY_TURN = 3,
	BY_LOAD = 4,
	BY_RECORD = 5, /* the target is taken from an existing flow record */
	BY_DATAGRAM = 6, /* each datagram selects its own target */
};

/* A "weir explain" query. User space describes a connection, and the BPF program fills in how it would be forwarded. */
struct question {
	struct flow_ends ends;
	struct sni_key name;
	struct sni_key wildcard;
	__u32 interface;   /* the incoming interface */
	__u16 reason;	   /* what Weir would do with the packet; see enum reason */
	/* True if the connection was found, but has already ended. */
	__u16 is_over;
	__u32 group_offset; /* the start of the target group's Maglev table in the map "slots" */
	__u32 group_size;
	__u32 hop_interface;
	__u32 age;	   /* the flow's age in jiffies, if a flow was found */
	__u32 idle;
	__u8 state;
	__u8 owner;
	__u8 mode;
	__u8 choice;	   /* enum choice_by */
	__be32 source[4];  /* the translated source address, with MODE_FULL_NAT */
	__be32 next_hop[4];
	__be16 source_port;
	__u8 next_hop_family;
	__u8 named;	   /* the SNI match: 0 = none, 1 = exact, 2 = wildcard */
};
WEIR_ASSERT_SIZE(struct question, 660);

/* clang-format on */

#endif
