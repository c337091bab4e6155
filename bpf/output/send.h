/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* How a translated packet leaves at TC: by its hop, by way of a neighbour that the kernel asks for, or by the stack. */
#ifndef WEIR_OUTPUT_SEND_H
#define WEIR_OUTPUT_SEND_H

#include <linux/pkt_cls.h>
#include "output/obstacle.h"

/*
 * Marks a packet as sent from here for weir_egress, which would otherwise look for its flow again, by addresses that are
 * already translated. The control buffer is passed from hook to hook. The stack overwrites it, and so do queues.
 */
#define SENT_MARK_0 0x77656972
#define SENT_MARK_1 0xffffffff /* no IP options that the stack notes there are that long */

static __always_inline void mark_sent(hook_context *context)
{
	context->cb[0] = SENT_MARK_0;
	context->cb[1] = SENT_MARK_1;
}

static __always_inline void mark_unsent(hook_context *context)
{
	context->cb[0] = 0;
}

static __always_inline bool is_sent(const hook_context *context)
{
	return context->cb[0] == SENT_MARK_0 && context->cb[1] == SENT_MARK_1;
}

static __always_inline int drop(enum reason reason)
{
	count_reason(reason);
	return TC_ACT_SHOT;
}

/* By the interface of the target's zone; the kernel finds the neighbour there and writes the MACs. */
__noinline int send_link_local(struct rewrite *rewrite)
{
	struct bpf_redir_neigh next = { .nh_family = ADDRESS_FAMILY_INET6 };
	const struct target *target;
	__u32 index;

	if (!rewrite)
		return drop(REASON_REWRITE_FAILED);
	index = rewrite->target;
	target = bpf_map_lookup_elem(&targets, &index);
	if (!target)
		return drop(REASON_REWRITE_FAILED);
	__builtin_memcpy(next.ipv6_nh, rewrite->destination.address, sizeof(next.ipv6_nh));
	return bpf_redirect_neigh(target->interface, &next, sizeof(next), 0);
}

/*
 * Sends to a neighbour whose MAC the kernel resolves. The next hop is given explicitly: otherwise the kernel would use the
 * route for packets of this host itself, which other rules may lead elsewhere.
 */
__noinline int send_to_neighbour(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	struct bpf_redir_neigh next = {};
	struct bpf_fib_lookup fib = {};
	long result;

	if (!packet || !rewrite)
		return drop(REASON_REWRITE_FAILED);
	fib_parameters(&fib, packet, rewrite);
	result = bpf_fib_lookup(context, &fib, sizeof(fib), 0);
	if (result != BPF_FIB_LKUP_RET_SUCCESS && result != BPF_FIB_LKUP_RET_NO_NEIGH) {
		count_reason(REASON_NO_ROUTE); /* it has gone since it was found */
		return TC_ACT_UNSPEC;
	}
	next.nh_family = fib.family;
	__builtin_memcpy(next.ipv6_nh, fib.ipv6_dst, sizeof(next.ipv6_nh));
	return bpf_redirect_neigh(fib.ifindex, &next, sizeof(next), 0);
}

/*
 * Whether a packet for this host has to come in by the loopback interface. Linux takes 127.0.0.0/8 from another interface when
 * route_localnet is set, but ::1 never (RFC 4291 section 2.5.3). Nor does it take a packet with one of its own addresses as the
 * source: the VIP, where this host itself is the client.
 */
static __always_inline bool needs_loopback(const struct packet *packet, const struct rewrite *rewrite)
{
	if (packet->interface == LOOPBACK_INTERFACE)
		return false;
	return rewrite->direction == DIRECTION_FORWARD ?
		       packet->family == FAMILY_V6 && address_is_loopback(FAMILY_V6, rewrite->destination.address) :
		       is_own_address(packet->family, rewrite->source.address);
}

static __always_inline int deliver_locally(hook_context *context, const struct packet *packet,
					   const struct rewrite *rewrite)
{
	const __u8 loopback_mac[ETH_ALEN] = {};

	if (!needs_loopback(packet, rewrite))
		return TC_ACT_UNSPEC;
	mark_sent(context);
	/* The loopback interface drops packets for another MAC than its own. */
	if (bpf_skb_store_bytes(context, offsetof(struct ethhdr, h_dest), loopback_mac, sizeof(loopback_mac), 0))
		return drop(REASON_REWRITE_FAILED);
	return bpf_redirect(LOOPBACK_INTERFACE, BPF_F_INGRESS);
}

/*
 * Whether the kernel may have to cut other pieces of a datagram again, for a smaller MTU ahead. Where it tracks connections, it puts
 * the datagram together before, and needs them all.
 */
static __always_inline bool may_be_refragmented(hook_context *context, const struct packet *packet, __u32 mtu)
{
	return packet->flags & (PACKET_FIRST_FRAGMENT | PACKET_LATER_FRAGMENT) &&
	       !(packet->flags & PACKET_DONT_FRAGMENT) && mtu && mtu < interface_mtu(context, packet->interface);
}

/*
 * What a packet meets on its way: nothing at egress, where the stack has found the way already. A global function: the verifier
 * looks at it once.
 */
__noinline int obstacle_of(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	const struct hop *hop;
	int obstacle;

	if (!packet || !rewrite)
		return REASON_REWRITE_FAILED;
	hop = &rewrite->hop;
	obstacle = packet->egress ? REASON_NONE : hop_obstacle(packet, hop);
	if (!packet->egress && (!obstacle || needs_neighbour_lookup(obstacle)) &&
	    may_be_refragmented(context, packet, hop->mtu))
		obstacle = REASON_MTU_EXCEEDED;
	return rewrite->direction == DIRECTION_REPLY ? reply_obstacle(packet, rewrite, hop, obstacle) : obstacle;
}

/* Whether a packet is sent on from here, as a router sends it: one hop less, and new MACs. */
static __always_inline bool is_routed(const struct packet *packet, int obstacle)
{
	return !packet->egress && (!obstacle || needs_neighbour_lookup(obstacle));
}

/* A packet that leaves from here goes without the tag it came with: the way out has its own, or none. */
static __always_inline bool pop_vlan_tag(hook_context *context, const struct packet *packet)
{
	return !(packet->flags & PACKET_VLAN) || !bpf_skb_vlan_pop(context);
}

static __always_inline int tc_send(hook_context *context, struct packet *packet, struct rewrite *rewrite, int obstacle)
{
	if (packet->egress)
		return TC_ACT_UNSPEC;
	if (obstacle)
		count_reason(obstacle);
	if (obstacle == REASON_LOCAL_TARGET)
		return deliver_locally(context, packet, rewrite);
	if (obstacle && obstacle != REASON_LINK_LOCAL && !needs_neighbour_lookup(obstacle))
		return TC_ACT_UNSPEC;
	mark_sent(context);
	if (!obstacle)
		return bpf_redirect(rewrite->hop.interface & HOP_NUMBER, 0);
	if (obstacle == REASON_LINK_LOCAL)
		return send_link_local(rewrite);
	return send_to_neighbour(context, packet, rewrite);
}

#endif
