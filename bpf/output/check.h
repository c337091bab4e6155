/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates the packets of health checks for direct server return. A check must reach the target in the same way as a
 * client's packet, so that it fails if the target lacks the VIP or the tunnel.
 *
 * A check cannot simply connect to the VIP, because the VIP may be an address of this host. So it connects to the
 * target's own address, and the kernel fills in the target's MAC. This code then changes the destination address to the
 * VIP. In replies, it changes the VIP back to the target's address.
 *
 * If the VIP and the target differ in address family, the packets are also converted between IPv4 and IPv6.
 */
#ifndef WEIR_OUTPUT_CHECK_H
#define WEIR_OUTPUT_CHECK_H

#include "mode/mode.h"
#include "packet/cross_family.h"
#include "packet/tunnel.h"
#include "select/listener.h"

static __always_inline struct check *check_find(__be16 own_port, __be16 port)
{
	struct check_key key = { .own_port = own_port, .port = port };

	if (!is_listener_port(port, IPPROTO_TCP) && !is_listener_port(port, IPPROTO_UDP))
		return NULL;
	return bpf_map_lookup_elem(&checks, &key);
}

/* Whether the packet belongs to this health check. Returns false once another connection has reused the source port. */
static __always_inline bool check_owns(hook_context *context, const struct packet *packet, struct check *check)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	if (tcp && is_syn(packet) && !check->has_begun) {
		__builtin_memcpy(check->source, packet->key.source, sizeof(check->source));
		check->sequence = tcp->seq;
		check->has_begun = true;
	}
	/*
	 * This entry outlives the health check's socket, to translate its last packets. A SYN with a new sequence
	 * number means that an unrelated connection has reused the port.
	 */
	if (tcp && is_syn(packet) && check->sequence != tcp->seq)
		check->has_ended = true;
	return check->has_begun && !check->has_ended;
}

/* Sets the addresses in scratch->rewrite, and keeps the packet's ports. */
static __always_inline void check_set_addresses(struct scratch *scratch, const __be32 *from, const __be32 *to)
{
	const struct flow_key *key = &scratch->packet.key;
	struct rewrite *rewrite = &scratch->rewrite;

	end_rewrite_set(&rewrite->source, 4, key->source, key->source_port, from, key->source_port);
	end_rewrite_set(&rewrite->destination, 4, key->destination, key->destination_port, to, key->destination_port);
}

/* Gives the packet the addresses in scratch->rewrite. If "family" is not the packet's, replaces the IP header. */
__noinline bool check_readdress(hook_context *context, struct scratch *scratch, __u32 family)
{
	struct packet *packet;

	if (!scratch)
		return false;
	packet = &scratch->packet;
	if (family == packet->family)
		return rewrite_packet(context, packet, &scratch->rewrite, NULL, 0);
	if (packet->network != ETH_HLEN || !mode_change_family(context, scratch, false, 0))
		return false;
	packet->family = family;
	packet->bytes += ETH_HLEN + ip_header_length(packet->family) - packet->transport;
	return true;
}

/* The source address that the target sees for the health check. */
static __always_inline const __be32 *check_client(const struct check *check)
{
	return check->tunnel.family && check->tunnel.family != check->family ? check->client : check->source;
}

/*
 * Called for a packet that matches no flow. If the packet belongs to a health check, this function rewrites it.
 * Otherwise it returns STEP_REFUSE, and leaves scratch->reason unchanged.
 */
__noinline enum step check_translate(hook_context *context, struct scratch *scratch)
{
	const struct flow_key *key;
	struct packet *packet;
	struct check *check;
	bool is_ready;

	if (!scratch || scratch->packet.key.protocol != IPPROTO_TCP || scratch->packet.flags & PACKET_LATER_FRAGMENT)
		return STEP_REFUSE;
	packet = &scratch->packet;
	key = &packet->key;
	check = packet->egress ? check_find(key->source_port, key->destination_port) :
				 check_find(key->destination_port, key->source_port);
	if (!check || (packet->egress && context->ingress_ifindex))
		return STEP_REFUSE;
	if (packet->egress) {
		if (same_address(key->destination, check->vip))
			check->has_ended = true;
		if (!same_address(key->destination, check->target) || !check_owns(context, packet, check))
			return STEP_REFUSE;
		check_set_addresses(scratch, check_client(check), check->vip);
		is_ready = check_readdress(context, scratch, check->family) &&
			   (!check->tunnel.family ||
			    tunnel_wrap(context, packet, check->tunnel, key->source, key->destination));
	} else {
		if (!check->has_begun || check->has_ended || !same_address(key->source, check->vip) ||
		    !same_address(key->destination, check_client(check)))
			return STEP_REFUSE;
		check_set_addresses(scratch, check->target, check->source);
		is_ready = check_readdress(context, scratch, check->tunnel.family ?: check->family);
	}
	return is_ready ? STEP_DEFER : refuse(scratch, REASON_REWRITE_FAILED);
}

#endif
