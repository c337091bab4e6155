/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Sends a translated packet from the TC hook, either by redirecting it or by passing it to the kernel's stack. */
#ifndef WEIR_OUTPUT_SEND_H
#define WEIR_OUTPUT_SEND_H

#include <linux/pkt_cls.h>
#include "output/obstacle.h"

/*
 * Marks a packet as already translated, so that the egress program can skip it. The mark is stored in skb->cb, so it is
 * lost if the packet passes through the IP stack or a qdisc.
 */
#define SENT_MARK_0 0x77656972
#define SENT_MARK_1 0xffffffff /* cannot occur by accident: the IP stack stores only small numbers in cb[1] */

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

/* Not inlined, because the verifier expands each map lookup, and then updates all jump offsets in the program. */
__noinline int drop(enum reason reason)
{
	count_reason(reason);
	return TC_ACT_SHOT;
}

/* Sends a packet to a link-local target through the interface of its IPv6 zone ID. The kernel fills in the MACs. */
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

/* Sends a packet whose next hop still needs ARP or NDP. The kernel queues the packet meanwhile. */
__noinline int send_to_neighbour(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	struct bpf_redir_neigh next = {};
	struct bpf_fib_lookup fib = {};
	long result;

	if (!packet || !rewrite)
		return drop(REASON_REWRITE_FAILED);
	fib_parameters(&fib, packet, rewrite);
	result = fib_lookup(context, &fib);
	if (result != BPF_FIB_LKUP_RET_SUCCESS && result != BPF_FIB_LKUP_RET_NO_NEIGH) {
		count_reason(REASON_NO_ROUTE); /* the route was removed after the packet's earlier route lookup */
		return rewrite->mode & MODE_CROSS_FAMILY ? TC_ACT_SHOT : TC_ACT_UNSPEC;
	}
	/*
	 * Pass the next hop explicitly. Otherwise the kernel would route the packet as locally generated instead of
	 * forwarded, and might choose a different route.
	 */
	next.nh_family = fib.family;
	__builtin_memcpy(next.ipv6_nh, fib.ipv6_dst, sizeof(next.ipv6_nh));
	/* The kernel queues up to unres_qlen_bytes of packets for an unresolved neighbour, and drops the rest. */
	return bpf_redirect_neigh(fib.ifindex, &next, sizeof(next), 0);
}

/*
 * Whether a packet for this host must be delivered through the loopback interface. For example, on any other interface
 * Linux drops packets that have a local source address.
 */
static __always_inline bool needs_loopback(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	/*
	 * After translation between IPv4 and IPv6, the packet may still carry a cached route for its old IP version. A
	 * redirect clears that route.
	 */
	if (rewrite->mode & MODE_CROSS_FAMILY)
		return true;
	if (packet->interface == LOOPBACK_INTERFACE)
		return false;
	/*
	 * A packet for ::1 must arrive on the loopback interface (RFC 4291 section 2.5.3). IPv6 has no sysctl like
	 * route_localnet to lift that rule.
	 */
	return (rewrite->direction == DIRECTION_FORWARD && packet->family == FAMILY_V6 &&
		address_is_loopback(FAMILY_V6, rewrite->destination.address)) ||
	       is_local_source(context, packet, rewrite);
}

static __always_inline int send_to_loopback(hook_context *context)
{
	const __u8 loopback_mac[ETH_ALEN] = {};

	mark_sent(context);
	/* Set the destination MAC to zeros, because the loopback interface drops frames for any other MAC. */
	if (bpf_skb_store_bytes(context, offsetof(struct ethhdr, h_dest), loopback_mac, sizeof(loopback_mac), 0))
		return drop(REASON_REWRITE_FAILED);
	return bpf_redirect(LOOPBACK_INTERFACE, BPF_F_INGRESS);
}

static __always_inline int deliver_locally(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	return needs_loopback(context, packet, rewrite) ? send_to_loopback(context) : TC_ACT_UNSPEC;
}

/*
 * Whether this fragment will leave on a link with a smaller MTU than it arrived on.
 *
 * The kernel may then have to reassemble the datagram and split it into smaller pieces. For that it needs every
 * fragment, so even the fragments that would fit must go to the kernel.
 */
static __always_inline bool may_be_refragmented(hook_context *context, const struct packet *packet, __u32 mtu)
{
	return is_fragment(packet) && !(packet->flags & PACKET_DONT_FRAGMENT) && mtu &&
	       mtu < interface_mtu(context, packet->interface);
}

/*
 * Returns the reason why a packet cannot be redirected to its next hop, or REASON_NONE. The result at egress is always
 * REASON_NONE, because the stack has already routed the packet.
 */
__noinline enum reason obstacle_of(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	const struct hop *hop;
	enum reason obstacle;

	if (!packet || !rewrite)
		return REASON_REWRITE_FAILED;
	if (must_bypass_stack(packet, rewrite) && !packet->egress)
		return obstacle_without_stack(packet, rewrite);
	hop = &rewrite->hop;
	obstacle = packet->egress ? REASON_NONE : hop_obstacle(packet, hop);
	if (!packet->egress && (!obstacle || needs_neighbour_lookup(obstacle)) &&
	    may_be_refragmented(context, packet, hop->mtu))
		obstacle = REASON_MTU_EXCEEDED;
	return rewrite->direction == DIRECTION_REPLY ? reply_obstacle(packet, rewrite, hop, obstacle) : obstacle;
}

/* Whether this program routes the packet itself, which means decrementing the TTL and writing the MAC addresses. */
static __always_inline bool is_routed(const struct packet *packet, enum reason obstacle)
{
	return !packet->egress && (!obstacle || needs_neighbour_lookup(obstacle));
}

/* Removes the VLAN tag from a forwarded packet. An outgoing VLAN interface will add its own tag. */
static __always_inline bool pop_vlan_tag(hook_context *context, const struct packet *packet)
{
	return !(packet->flags & PACKET_VLAN) || !bpf_skb_vlan_pop(context);
}

/* Redirects a translated packet or passes it to the stack, and returns the TC verdict. */
static __always_inline int tc_send(hook_context *context, struct packet *packet, struct rewrite *rewrite,
				   enum reason obstacle)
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
