/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* What the pipeline needs of a hook, for the programs at TC. */
#ifndef WEIR_TC_H
#define WEIR_TC_H

#include <linux/pkt_cls.h>
#include "maps.h"
#include "packet.h"

typedef struct __sk_buff hook_context;

static __always_inline __u32 hook_length(hook_context *context)
{
	return context->len;
}

#include "checksum.h"
#include "count.h"
#include "parse.h"

/* Ethernet, two tags, the longest headers, and as much of a quote: what the pipeline may look at. */
#define HEADERS 192

/* skb->pkt_type of linux/if_packet.h, which would drag in the C library: to another host. */
#define PACKET_TO_OTHERS 3

/* The interface a packet came in by, also at egress; 0 for one of this host. */
static __always_inline __u32 hook_arrival(hook_context *context)
{
	return context->ingress_ifindex;
}

/* What goes on untouched is counted where guard.h has said that it may: see guard_passing(). */
#define HOOK_PASSES -1000

static __always_inline int hook_pass(int reason)
{
	return HOOK_PASSES - reason;
}

static __always_inline int hook_drop(void)
{
	return TC_ACT_SHOT;
}

static __always_inline bool hook_is_egress(const struct packet *packet)
{
	return packet->egress;
}

/* In place of a verdict. */
#define HOOK_TO_HELLO -100

#define HOOK_MAY_LEAVE 0

/* No later hook could do more. */
static __always_inline bool hook_leaves(const struct packet *packet, const struct hop *hop)
{
	(void)packet;
	(void)hop;
	return false;
}

/* A tag that the card has removed is stored beside the packet. */
static __always_inline bool hook_hides_tags(const struct packet *packet)
{
	(void)packet;
	return false;
}

/*
 * A card may have computed the checksum of the whole packet (CHECKSUM_COMPLETE). This adjusts it by a change that the checksums
 * inside the packet do not compensate.
 */
static __always_inline void hook_sum_changed(hook_context *context, __u32 delta)
{
	bpf_csum_update(context, delta);
}

/* A function of its own, so that the stack of the pipeline stays within what all calls together may have. */
__noinline int fix_checksum(hook_context *context, struct packet *packet, __u32 address_delta, __u32 port_delta)
{
	const __sum16 *check;
	__u32 offset;
	__u64 flags;
	bool udp, v6;

	if (!packet)
		return 0;
	udp = packet->key.protocol == IPPROTO_UDP;
	v6 = packet->family == FAMILY_V6;
	offset = packet->transport + (udp ? offsetof(struct udphdr, check) : offsetof(struct tcphdr, check));
	flags = udp ? BPF_F_MARK_MANGLED_0 : 0; /* a sum of 0 is sent as its other form */
	check = packet_at(context, offset, sizeof(*check));
	if (!check)
		return 0;
	if (udp && !*check) { /* without a checksum it stays without */
		hook_sum_changed(context, port_delta + (v6 ? address_delta : 0));
		return 1;
	}
	if (bpf_l4_csum_replace(context, offset, 0, address_delta, flags | BPF_F_PSEUDO_HDR) ||
	    bpf_l4_csum_replace(context, offset, 0, port_delta, flags))
		return 0;
	/* The helper takes the packet for IPv4, where the header's own checksum makes up for the address. */
	if (v6)
		hook_sum_changed(context, address_delta);
	return 1;
}

static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 port_delta)
{
	return fix_checksum(context, (struct packet *)packet, address_delta, port_delta);
}

#include "guard.h"
#include "send.h"
#include "answer.h"
#include "fragment.h"

/* Makes the headers readable in one piece. */
static __always_inline void linearize(hook_context *context)
{
	__u32 linear = context->data_end - context->data;

	if (linear < HEADERS && linear < context->len)
		bpf_skb_pull_data(context, context->len < HEADERS ? context->len : HEADERS);
}

/* What is known of a packet before it is parsed. */
static __always_inline struct packet packet_of(hook_context *context, bool egress)
{
	return (struct packet){
		.interface = context->ifindex,
		/* A tag the card took off still says that the packet belongs to another interface. */
		.flags = (context->vlan_present ? PACKET_VLAN : 0) | (context->gso_size ? PACKET_SEGMENTED : 0),
		.segment = context->gso_size,
		.egress = egress,
	};
}

static __always_inline int guard_passing(hook_context *context, struct packet *packet, int verdict)
{
	return verdict <= HOOK_PASSES ? guard(context, packet, HOOK_PASSES - verdict) : verdict;
}

#endif
