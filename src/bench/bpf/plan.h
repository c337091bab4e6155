/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Describes the traffic of a benchmark. The packets of all flows are generated from one template frame. A reply can
 * follow each packet.
 */
#ifndef WEIR_BENCH_PLAN_H
#define WEIR_BENCH_PLAN_H

#include <linux/bpf.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define FRAME_WORDS 10
#define FRAME_BYTES (8 * FRAME_WORDS)

/* The low 14 bits of a flow's number select the client port, and the other bits the client address. */
#define PORT_BITS 14
#define FIRST_CLIENT_PORT 1024

enum pick {
	PICK_SAME = 0,    /* always use flow 0 */
	PICK_RANDOM = 1,   /* use a random flow from 0 to plan.mask */
	PICK_SEQUENCE = 2, /* cycle through all flows in order */
};

/*
 * The benchmark simulates replies in two passes. First it records the source address and port that NAT chose. Then it
 * sends replies there.
 */
enum sources {
	SOURCES_IGNORE = 0,
	SOURCES_RECORD = 1, /* record the source address and port of the forwarded packet */
	SOURCES_REPLY = 2, /* send a reply to the address and port saved by SOURCES_RECORD */
};

struct plan {
	__u64 frame[FRAME_WORDS];
	__u64 answer[FRAME_WORDS]; /* the template for reply packets */
	/* The offset in "frame" of the client's IPv4 address, or of the last word of its IPv6 address. */
	__u32 address_at;
	__u32 port_at; /* offset of the client's port */
	__u32 answer_address_at; /* the offset of the client's address in answer[]; 0 disables replies */
	__u32 answer_port_at;
	__u32 mask; /* the number of flows minus 1; the number of flows must be a power of two */
	__u32 pick; /* enum pick */
	__u32 program; /* for driver.bpf.c: the index of the program to run */
	__u32 interface; /* for generator.bpf.c: the outgoing interface */
	/* The lowest client address (for IPv6, its last 32 bits), in host order. Further clients count up from it. */
	__u32 client;
	/* Remembers the flow of the last request, so that the reply can use the same flow. */
	__u32 flow;
	__u32 sources; /* enum sources */
	__u32 pad;
	__u64 random;
	__u64 sequence;
	__u64 failed; /* counts the packets for which the tail call or the header write failed */
	__u64 jiffies; /* the current time, which the BPF program tell_time() writes */
};

static __always_inline __u64 random_next(__u64 *state)
{
	__u64 x = *state;

	/* xorshift64 (Marsaglia 2003) */
	x ^= x << 13;
	x ^= x >> 7;
	x ^= x << 17;
	*state = x;
	return x >> 20;
}

#define PLAN_ANSWERS 0x80000000u

static __always_inline __u32 plan_flow(struct plan *plan)
{
	switch (plan->pick) {
	case PICK_RANDOM:
		return random_next(&plan->random) & plan->mask;
	case PICK_SEQUENCE:
		return ++plan->sequence & plan->mask;
	default:
		return 0;
	}
}

/* Writes the header of a flow's packet. Returns false if the packet is too short. */
static __always_inline int plan_fill(struct plan *plan, const struct xdp_md *context, __u32 words, __u32 flow,
				     __be32 *client, const __u64 *frame, __u32 address_at, __u32 port_at)
{
	void *data = (void *)(long)context->data, *end = (void *)(long)context->data_end;
	__be32 *address;
	__be16 *port;

	if (data + 8 * words > end)
		return 0;
#pragma unroll
	for (__u32 i = 0; i < words; i++)
		((__u64 *)data)[i] = frame[i];
	if (address_at > FRAME_BYTES || port_at > FRAME_BYTES)
		return 0;
	address = data + address_at;
	port = data + port_at;
	if ((void *)(address + 1) > end || (void *)(port + 1) > end)
		return 0;
	*client = bpf_htonl(plan->client + (flow >> PORT_BITS));
	*address = *client;
	*port = bpf_htons(FIRST_CLIENT_PORT + (flow & ((1 << PORT_BITS) - 1)));
	return 1;
}

/*
 * Writes the next packet's headers from a template. Returns false if the packet is too short. "words" is the number of
 * 64-bit words to copy. It must be a constant, and large enough to cover the TCP or UDP ports.
 */
static __always_inline int plan_write(struct plan *plan, const struct xdp_md *context, __u32 words, __be32 *client)
{
	__u32 flow = plan->flow;

	if (plan->answer_address_at && flow & PLAN_ANSWERS) {
		plan->flow = 0;
		return plan_fill(plan, context, words, flow & ~PLAN_ANSWERS, client, plan->answer,
				 plan->answer_address_at, plan->answer_port_at);
	}
	flow = plan_flow(plan);
	plan->flow = flow | PLAN_ANSWERS;
	return plan_fill(plan, context, words, flow, client, plan->frame, plan->address_at, plan->port_at);
}

#endif
