/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A small firewall that protects the targets and this host's loopback addresses. It runs only at TC, which
 * sees all packets that XDP passes.
 *
 * The kernel routes all packets that match no listener. So without this firewall, clients could reach every
 * port of a target. With route_localnet, they could also reach services on loopback addresses.
 *
 * Targets can still open outgoing connections through this host:
 * - TCP: the firewall drops only the clients' SYNs. It keeps no state, so connections survive a failover.
 * - Other protocols: a target's outgoing packet opens a pinhole, which admits replies for two minutes.
 *   Pinholes are not replicated, so after a failover the target must send another packet.
 *
 * A removed target stays protected until its last connection has expired.
 */
#ifndef WEIR_OUTPUT_GUARD_H
#define WEIR_OUTPUT_GUARD_H

#include "output/reverse_path.h"
#include "packet/parse.h"

/* The ICMP types that are requests. All others are replies or errors. */
#define ICMP_ECHO 8
#define ICMP_TIMESTAMP 13
#define ICMP_INFORMATION 15
#define ICMP_ADDRESS_MASK 17
#define ICMPV6_ECHO 128
#define ICMPV6_NODE_INFORMATION 139

/*
 * Whether a packet from the network has a loopback address, and so must be forged (RFC 1122 section 3.2.1.3). The
 * kernel normally drops such packets itself. But targets on a loopback address require route_localnet, and that setting
 * disables the kernel's check.
 */
static __always_inline bool is_loopback_martian(const struct packet *packet)
{
	return packet->interface != LOOPBACK_INTERFACE && !packet->egress &&
	       (address_is_loopback(packet->family, packet->key.source) ||
		address_is_loopback(packet->family, packet->key.destination));
}

#define VLAN_NUMBER 0x0fff

/*
 * Whether a packet hides its IP header behind more priority tags (VLAN ID 0) than Weir can parse. The kernel strips any
 * number of these tags and accepts the packet, so a client could use them to bypass Weir's firewall.
 */
__noinline bool has_excess_priority_tags(hook_context *context, struct packet *packet, enum reason reason)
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

/*
 * Whether a packet comes from a target's host. Its source must be a target's address. It must also pass the reverse
 * path check, so that a client cannot spoof that address. This function is not inlined, because it needs a lot of stack
 * and has several callers.
 */
__noinline bool is_from_target_host(hook_context *context, struct packet *packet)
{
	__u32 arrival, expected;

	if (!packet || !is_target_host(packet->family, packet->key.source))
		return false;
	arrival = packet->egress ? bond_of(context->ingress_ifindex) : packet->interface;
	if (!arrival)
		return true; /* the packet comes from a target on this host */
	expected = route_to_source(context, packet, arrival);
	return expected == arrival || (packet->egress && expected == HOP_UNRESOLVED);
}

/* Opens a pinhole (a temporary firewall rule) that admits the replies to a target's outgoing packet. */
static __always_inline void guard_note_outbound(hook_context *context, struct packet *packet,
						const struct settings *settings)
{
	struct flow_key answer = {
		.source_port = packet->key.destination_port,
		.destination_port = packet->key.source_port,
		.protocol = packet->key.protocol,
	};
	__u32 now = jiffies();
	const __u32 *seen;

	__builtin_memcpy(answer.source, packet->key.destination, sizeof(answer.source));
	__builtin_memcpy(answer.destination, packet->key.source, sizeof(answer.destination));
	seen = bpf_map_lookup_elem(&invitations, &answer);
	if ((!seen || elapsed(*seen, now) >= settings->hz) && is_from_target_host(context, packet))
		bpf_map_update_elem(&invitations, &answer, &now, BPF_ANY);
}

/*
 * Whether a packet matches an open firewall pinhole. A pinhole stays open for two minutes, like a UDP mapping in a NAT
 * (RFC 4787).
 */
static __always_inline bool is_solicited(const struct packet *packet, const struct settings *settings)
{
	struct flow_key key = packet->key;
	const __u32 *seen = bpf_map_lookup_elem(&invitations, &key);

	return seen && elapsed(*seen, jiffies()) <= settings->udp_retention;
}

/* Whether a TCP packet may be a SYN. Fragments and truncated packets count as SYNs, because their flags are unknown. */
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
		return false; /* the first fragment is checked, and the others are harmless without it */
	if (!icmp || !packet->transport)
		return true;
	if (packet->family == FAMILY_V6)
		return icmp->type == ICMPV6_ECHO || icmp->type == ICMPV6_NODE_INFORMATION;
	return icmp->type == ICMP_ECHO || icmp->type == ICMP_TIMESTAMP || icmp->type == ICMP_INFORMATION ||
	       icmp->type == ICMP_ADDRESS_MASK;
}

/*
 * Returns true to drop a packet that bypasses the listeners and is addressed directly to a target. This function is
 * called only for packets that match no listener.
 */
__noinline bool guard_refuses(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	__u32 interface;

	if (!packet || !(settings->flags & SETTINGS_PROTECT))
		return false;
	interface = packet->interface;
	if (!bpf_map_lookup_elem(&client_links, &interface))
		return false;
	if (packet->egress) {
		if (packet->key.protocol != IPPROTO_TCP && is_target_host(packet->family, packet->key.source))
			guard_note_outbound(context, packet, settings);
		return false;
	}
	/*
	 * Let these packets pass:
	 * - packets that are not for a target;
	 * - packets for a target on this host, which the host's own firewall protects;
	 * - packets from one target to another.
	 */
	if (!is_target_host(packet->family, packet->key.destination) ||
	    is_own_address(packet->family, packet->key.destination) || is_from_target_host(context, packet))
		return false;
	if (packet->key.protocol == IPPROTO_TCP)
		return opens_tcp(packet);
	if (packet->key.protocol == (packet->family == FAMILY_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6))
		return is_icmp_request(context, packet);
	return !is_solicited(packet, settings);
}

#endif
