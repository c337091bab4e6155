/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Obstacles that prevent a translated packet from being sent directly, and what happens to it instead. Only at TC. */
#ifndef WEIR_OUTPUT_OBSTACLE_H
#define WEIR_OUTPUT_OBSTACLE_H

#include "output/next_hop.h"

static __always_inline bool exceeds_mtu(const struct packet *packet, __u32 mtu)
{
	return (packet->flags & PACKET_GSO ? packet->segment : packet->bytes) > mtu;
}

/*
 * Whether a tag stands in the frame itself. The outermost one stands beside a packet here, and comes off when that is sent; what
 * else has one belongs to a device of the kernel's.
 */
static __always_inline bool has_inner_vlan_tag(const struct packet *packet)
{
	return packet->network != ETH_HLEN;
}

/* The stack knows a link-local address only on the interface a packet came by: what needs the stack must not get there. */
static __always_inline int link_local_obstacle(const struct packet *packet, const struct hop *hop)
{
	if (exceeds_mtu(packet, hop->mtu) || has_inner_vlan_tag(packet) || packet->flags & PACKET_OPTIONS)
		return REASON_LINK_UNREACHABLE;
	return packet->ttl <= 1 ? REASON_TTL_EXCEEDED : REASON_LINK_LOCAL;
}

/* REASON_NONE when the packet can leave as any other. */
static __always_inline int hop_obstacle(const struct packet *packet, const struct hop *hop)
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
 * Whether a target's packet that the stack has to carry is left as it is. It is translated where it leaves, if weir_egress is
 * there and finds no tunnel's header before it. Where the VIP is this host's own address there is no other way: the kernel takes
 * whatever else speaks for it for forged. What it will not carry at all it answers, and the answer is for the target.
 */
static __always_inline bool is_translated_at_egress(const struct packet *packet, const struct rewrite *rewrite,
						    const struct hop *hop)
{
	if (hop->interface == HOP_STACK && hop->reason != REASON_NOT_REDIRECTABLE)
		return true;
	return (hop->interface != HOP_STACK && interface_has(hop->interface & HOP_NUMBER, LINK_TRANSLATES)) ||
	       is_own_address(packet->family, rewrite->source.address);
}

/* The obstacle for a target's packet, as one of the reasons for replies. */
static __always_inline int reply_obstacle(const struct packet *packet, const struct rewrite *rewrite,
					  const struct hop *hop, int obstacle)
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
	}
	return is_translated_at_egress(packet, rewrite, hop) ? REASON_REPLY_BY_STACK : obstacle;
}

/* Whether the packet goes on as it came. */
static __always_inline bool stays_untranslated(int obstacle)
{
	return obstacle == REASON_REPLY_TTL_EXCEEDED || obstacle == REASON_REPLY_MTU_EXCEEDED ||
	       obstacle == REASON_REPLY_BY_STACK;
}

/* Whether the packet leaves from here all the same, the kernel finding the neighbour. */
static __always_inline bool needs_neighbour_lookup(int obstacle)
{
	return obstacle == REASON_NO_NEIGHBOUR || obstacle == REASON_REPLY_NO_NEIGHBOUR ||
	       obstacle == REASON_LINK_LOCAL;
}

#endif
