/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * What is not for a listener goes on to the kernel, which routes it. So clients would reach every port of the targets, and by
 * route_localnet every service on this host's loopback addresses. Here is what they may not. At TC alone, which sees all that XDP
 * leaves.
 *
 * Targets may still open connections of their own by way of this host. Of TCP only the SYN is dropped: that needs no memory, and
 * connections go on when another node takes over. Of UDP and the rest, what a target has sent makes way for the answers.
 */
#ifndef WEIR_OUTPUT_GUARD_H
#define WEIR_OUTPUT_GUARD_H

#include "output/reverse_path.h"
#include "packet/parse.h"

/* Requests of ICMP. All others are answers or errors. */
#define ICMP_ECHO 8
#define ICMP_TIMESTAMP 13
#define ICMP_INFORMATION 15
#define ICMP_ADDRESS_MASK 17
#define ICMPV6_ECHO 128
#define ICMPV6_NODE_INFORMATION 139

/*
 * Whether a packet has a loopback address that can only be forged: on the wire there are none (RFC 1122 section 3.2.1.3). The kernel
 * drops these too, unless route_localnet is set for targets on this host.
 */
static __always_inline bool is_loopback_martian(const struct packet *packet)
{
	return packet->interface != LOOPBACK_INTERFACE && !packet->egress &&
	       (address_is_loopback(packet->family, packet->key.source) ||
		address_is_loopback(packet->family, packet->key.destination));
}

#define VLAN_NUMBER 0x0fff

/*
 * Whether a packet lies under more tags than parse() reads, all of them without a VLAN's number. The kernel takes off any number of
 * those (IEEE 802.1p), and then the packet is this interface's own, with whatever address it has. No host sends it by chance.
 */
__noinline int has_excess_priority_tags(hook_context *context, struct packet *packet, int reason)
{
	const struct vlan_header *tag;

	if (!packet || reason != REASON_NOT_IP || packet->egress || context->vlan_tci & VLAN_NUMBER)
		return false;
	tag = packet_at(context, ETH_HLEN, VLAN_TAGS * sizeof(*tag));
	if (!tag || packet->network != ETH_HLEN + VLAN_TAGS * sizeof(*tag))
		return false;
	for (int i = 0; i < VLAN_TAGS; i++)
		if (tag[i].tag & bpf_htons(VLAN_NUMBER))
			return false;
	tag += VLAN_TAGS - 1;
	return tag->protocol == bpf_htons(ETH_P_8021Q) || tag->protocol == bpf_htons(ETH_P_8021AD);
}

static __always_inline bool is_target_host(__u8 family, const __be32 *address)
{
	struct own_address key = { .family = family };

	__builtin_memcpy(key.address, address, sizeof(key.address));
	return bpf_map_lookup_elem(&target_hosts, &key);
}

/*
 * Whether a packet is a target's: by its address, and because it came from where the route to the target leads. Else clients could
 * forge it. A global function: it has a large part of the stack, and two callers.
 */
__noinline int is_from_target_host(hook_context *context, struct packet *packet)
{
	__u32 arrival, way;

	if (!packet || !is_target_host(packet->family, packet->key.source))
		return 0;
	arrival = packet->egress ? bond_of(context->ingress_ifindex) : packet->interface;
	if (!arrival)
		return 1; /* a target on this host */
	way = route_to_source(context, packet, arrival);
	return way == arrival || (packet->egress && way == HOP_UNRESOLVED);
}

/* Notes what a target sends, by the key that an answer would have. */
static __always_inline void guard_note_outbound(hook_context *context, struct packet *packet,
						const struct settings *settings, __u32 now)
{
	struct flow_key answer = {
		.source_port = packet->key.destination_port,
		.destination_port = packet->key.source_port,
		.protocol = packet->key.protocol,
	};
	const __u32 *seen;

	__builtin_memcpy(answer.source, packet->key.destination, sizeof(answer.source));
	__builtin_memcpy(answer.destination, packet->key.source, sizeof(answer.destination));
	seen = bpf_map_lookup_elem(&invitations, &answer);
	if ((!seen || elapsed(*seen, now) >= settings->hz) && is_from_target_host(context, packet))
		bpf_map_update_elem(&invitations, &answer, &now, BPF_ANY);
}

/* Whether it answers what the target has sent, for as long as a NAT would let it through (RFC 4787). */
static __always_inline bool is_solicited(const struct packet *packet, const struct settings *settings, __u32 now)
{
	struct flow_key key = packet->key;
	const __u32 *seen = bpf_map_lookup_elem(&invitations, &key);

	return seen && elapsed(*seen, now) <= settings->udp_retention;
}

/* A SYN hides in fragments, and behind a header that ends too early. */
static __always_inline bool opens_tcp(const struct packet *packet)
{
	return packet->flags & (PACKET_FIRST_FRAGMENT | PACKET_LATER_FRAGMENT) ||
	       !(packet->key.source_port | packet->key.destination_port) ||
	       (packet->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
}

static __always_inline bool is_icmp_request(hook_context *context, const struct packet *packet)
{
	const struct icmp_header *icmp = packet_at(context, packet->transport, sizeof(*icmp));

	if (packet->flags & PACKET_LATER_FRAGMENT)
		return false; /* of no use without the first */
	if (!icmp || !packet->transport)
		return true;
	if (packet->family == FAMILY_V6)
		return icmp->type == ICMPV6_ECHO || icmp->type == ICMPV6_NODE_INFORMATION;
	return icmp->type == ICMP_ECHO || icmp->type == ICMP_TIMESTAMP || icmp->type == ICMP_INFORMATION ||
	       icmp->type == ICMP_ADDRESS_MASK;
}

/* Whether a client's packet, which no listener takes, may not go on to a target. */
__noinline int guard_refuses(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	__u32 interface, now = bpf_jiffies64();

	if (!packet || !settings || !(settings->flags & SETTINGS_PROTECT))
		return 0;
	interface = packet->interface;
	if (!bpf_map_lookup_elem(&client_links, &interface))
		return 0;
	if (packet->egress) {
		if (packet->key.protocol != IPPROTO_TCP && is_target_host(packet->family, packet->key.source))
			guard_note_outbound(context, packet, settings, now);
		return 0;
	}
	/* What is for this host itself is its firewall's. */
	if (!is_target_host(packet->family, packet->key.destination) ||
	    is_own_address(packet->family, packet->key.destination) || is_from_target_host(context, packet))
		return 0;
	if (packet->key.protocol == IPPROTO_TCP)
		return opens_tcp(packet);
	if (packet->key.protocol == (packet->family == FAMILY_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6))
		return is_icmp_request(context, packet);
	return !is_solicited(packet, settings, now);
}

#endif
