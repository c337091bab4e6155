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
	__u32 reason; /* an enum reason that gives more detail than "kind", or REASON_NONE */
};
WEIR_ASSERT_SIZE(struct failure, 80);

/*
 * Remembers a recently counted connection failure, so that the client's retransmissions are not counted again.
 * flow/late_replica.h also uses it, to remember when an unknown connection was first seen.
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
 * Indices in the maps "budgets" (the rate limits for reports) and "omitted" (the counts of dropped reports). The first
 * indices are the values of enum failure_kind. Each kind has its own limit, so that a flood of one kind does not
 * suppress the reports of another.
 */
enum budget_number {
	BUDGET_TRACE = FAILURE_KINDS,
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
	__u32 length_in; /* the length of the whole frame; the field "in" holds only its first bytes */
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
	 * A copy of the counters in the map "verdicts" (low 32 bits), taken before the packet is handled. There is one
	 * counter for each enum reason. Afterwards, the counter that has changed gives the packet's reason.
	 *
	 * "| 1" makes the array's length odd, so that the struct needs no padding.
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
	BY_RECORD = 5, /* the connection reuses the target of the previous connection from the same client port */
	BY_DATAGRAM = 6, /* each datagram selects its own target */
};

/*
 * The input and output of the command "weir explain". The inputs are "name", "wildcard", "interface", and the client
 * and VIP fields of "ends". The BPF program weir_explain fills in all other fields.
 */
struct question {
	struct flow_ends ends;
	struct sni_key name;
	struct sni_key wildcard;
	__u32 interface;   /* the incoming interface */
	__u16 reason;	   /* an enum reason: why the connection is refused, or else how its packet is sent */
	/*
	 * True if the connection in "ends" has already ended. The target in "ends" is then the one that a new
	 * connection from the same client port would get.
	 */
	__u16 is_over;
	__u32 group_offset; /* where the Maglev table of the selected target group starts; group_size is its length */
	__u32 group_size;
	__u32 hop_interface;
	__u32 age;	   /* age, idle, state and owner describe the connection's flow record, if it has one */
	__u32 idle;
	__u8 state;
	__u8 owner;
	__u8 mode;
	__u8 choice;	   /* enum choice_by */
	__be32 source[4];  /* the translated source address, with MODE_FULL_NAT */
	__be32 next_hop[4];
	__be16 source_port;
	__u8 next_hop_family;
	__u8 named;	   /* which key matched an SNI route: 1 for "name", 2 for "wildcard", 0 for neither */
};
WEIR_ASSERT_SIZE(struct question, 660);

/* clang-format on */

#endif
