/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * An obstacle is the reason why a packet cannot be redirected straight to its next hop. Its type is "enum reason". The
 * obstacle determines how TC sends the packet instead.
 */
#ifndef WEIR_OUTPUT_OBSTACLE_H
#define WEIR_OUTPUT_OBSTACLE_H

#include "output/next_hop.h"

/* Whether the frame has a second VLAN tag. At the TC hook, the kernel has already stripped the first. */
static __always_inline bool has_inner_vlan_tag(const struct packet *packet)
{
	return packet->network != ETH_HLEN;
}

/*
 * Checks whether Weir can send a packet to a link-local target. Returns the reason to count: REASON_LINK_LOCAL if the
 * packet can be sent, and otherwise a drop reason.
 */
static __always_inline enum reason link_local_obstacle(const struct packet *packet, const struct hop *hop)
{
	/*
	 * Other packets like these are left to the kernel. But the kernel cannot forward to a link-local address on
	 * another interface, so drop them.
	 */
	if (exceeds_mtu(packet, hop->mtu) || has_inner_vlan_tag(packet) || packet->flags & PACKET_OPTIONS)
		return REASON_LINK_UNREACHABLE;
	return packet->ttl <= 1 ? REASON_TTL_EXCEEDED : REASON_LINK_LOCAL;
}

/* Returns REASON_NONE if the packet can be redirected to this hop. */
static __always_inline enum reason hop_obstacle(const struct packet *packet, const struct hop *hop)
{
	if (hop->interface == HOP_LINK)
		return link_local_obstacle(packet, hop);
	if (has_inner_vlan_tag(packet))
		return REASON_VLAN;
	if (packet->flags & PACKET_OPTIONS)
		return REASON_IP_OPTIONS;
	if (hop->interface == HOP_STACK)
		return hop->reason;
	if (packet->ttl <= 1)
		return REASON_TTL_EXCEEDED;
	if (hop->mtu && exceeds_mtu(packet, hop->mtu))
		return REASON_MTU_EXCEEDED;
	return hop->interface == HOP_UNRESOLVED || hop->interface & HOP_NO_NEIGHBOUR ? REASON_NO_NEIGHBOUR :
										       REASON_NONE;
}

/*
 * Whether the code in output/fragmentation.h can split this packet to fit an MTU. It cannot split a UDP GSO packet,
 * which holds several datagrams.
 */
static __always_inline bool may_fragment(const struct packet *packet)
{
	return allows_fragmentation(packet) &&
	       (packet->key.protocol == IPPROTO_TCP || (is_udp(packet) && !(packet->flags & PACKET_GSO)));
}

/*
 * Whether the kernel would not forward this packet after translation:
 * - In full NAT, the source is a local address.
 * - In DSR, the destination is still the VIP.
 * - A local client's packet keeps its route to the VIP, so the kernel would deliver the packet to this host.
 *   Exception: if the route lookup found no next hop, the target may be on this host.
 */
static __always_inline bool must_bypass_stack(const struct packet *packet, const struct rewrite *rewrite)
{
	return rewrite->mode & (MODE_FULL_NAT | MODE_DSR) ||
	       (packet->interface == LOOPBACK_INTERFACE && rewrite->direction == DIRECTION_FORWARD &&
		rewrite->hop.interface != HOP_STACK);
}

/*
 * Checks the route, TTL and MTU of a packet that Weir must forward without the kernel's help; see must_bypass_stack().
 * Returns the problem, or REASON_NONE.
 */
static __always_inline enum reason obstacle_without_stack(const struct packet *packet, const struct rewrite *rewrite)
{
	const struct hop *hop = &rewrite->hop;

	if (hop->interface == HOP_STACK)
		return hop->reason == REASON_LOCAL_TARGET ? REASON_LOCAL_TARGET : REASON_UNROUTABLE;
	if (hop->interface == HOP_UNRESOLVED || has_inner_vlan_tag(packet))
		return REASON_UNROUTABLE;
	if (packet->ttl <= 1)
		return REASON_TTL_EXPIRED;
	if (hop->mtu && exceeds_mtu(packet, hop->mtu))
		return may_fragment(packet) ? REASON_FRAGMENTED : REASON_TOO_BIG;
	if (hop->interface == HOP_LINK)
		return REASON_LINK_LOCAL;
	if (!(hop->interface & HOP_NO_NEIGHBOUR))
		return REASON_NONE;
	return rewrite->direction == DIRECTION_REPLY ? REASON_REPLY_NO_NEIGHBOUR : REASON_NO_NEIGHBOUR;
}

/*
 * Whether to postpone NAT until egress, for a target's reply that the kernel will forward.
 *
 * NAT changes the reply's source address to the VIP. Doing so before the kernel routes the reply has two drawbacks:
 * - If forwarding fails, the kernel sends its ICMP error to the VIP instead of the target.
 * - If the VIP is assigned to this host, the kernel drops the reply as spoofed.
 */
static __always_inline bool is_translated_at_egress(const struct packet *packet, const struct rewrite *rewrite,
						    const struct hop *hop)
{
	if (hop->interface == HOP_STACK && hop->reason != REASON_NOT_REDIRECTABLE)
		return true;
	return (hop->interface != HOP_STACK && interface_has(hop->interface & HOP_NUMBER, LINK_TRANSLATES)) ||
	       is_own_address(packet->family, rewrite->source.address);
}

/*
 * Returns the reason code for a target's reply that cannot be redirected. For example, REASON_TTL_EXCEEDED becomes
 * REASON_REPLY_TTL_EXCEEDED.
 */
static __always_inline enum reason reply_obstacle(const struct packet *packet, const struct rewrite *rewrite,
						  const struct hop *hop, enum reason obstacle)
{
	switch (obstacle) {
	case REASON_NONE:
	case REASON_LOCAL_TARGET:
		return obstacle;
	case REASON_TTL_EXCEEDED:
		return REASON_REPLY_TTL_EXCEEDED;
	case REASON_NO_NEIGHBOUR:
		return REASON_REPLY_NO_NEIGHBOUR;
	case REASON_MTU_EXCEEDED:
		if (packet->flags & PACKET_DONT_FRAGMENT)
			return REASON_REPLY_MTU_EXCEEDED;
		break;
	default:
		break;
	}
	return is_translated_at_egress(packet, rewrite, hop) ? REASON_REPLY_BY_STACK : obstacle;
}

/*
 * Whether a target's RST must not free its half-open flow yet. If the ingress hook leaves the RST to the kernel, the
 * egress hook needs the flow to translate the RST.
 */
__noinline bool must_keep_refused_flow(struct scratch *scratch)
{
	const struct rewrite *rewrite;
	const struct packet *packet;

	if (!scratch)
		return false;
	packet = &scratch->packet;
	rewrite = &scratch->rewrite;
	return !hook_is_egress(packet) && !must_bypass_stack(packet, rewrite) &&
	       reply_obstacle(packet, rewrite, &rewrite->hop, hop_obstacle(packet, &rewrite->hop)) ==
		       REASON_REPLY_BY_STACK;
}

/* Whether a packet with this reason code is passed to the kernel's stack without NAT. */
static __always_inline bool stays_untranslated(enum reason obstacle)
{
	return obstacle == REASON_REPLY_TTL_EXCEEDED || obstacle == REASON_REPLY_MTU_EXCEEDED ||
	       obstacle == REASON_REPLY_BY_STACK;
}

/* Whether the only obstacle is an unknown next-hop MAC. The kernel can resolve it when the packet is redirected. */
static __always_inline bool needs_neighbour_lookup(enum reason obstacle)
{
	return obstacle == REASON_NO_NEIGHBOUR || obstacle == REASON_REPLY_NO_NEIGHBOUR ||
	       obstacle == REASON_LINK_LOCAL;
}

#endif
