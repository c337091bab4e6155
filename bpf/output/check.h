/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Sends the health checks of direct server return the way that clients' packets take, so that a target without the VIP or the tunnel
 * fails them. The host cannot connect to the VIP, which may be its own. So a check connects to the target's own address, and its
 * packets get the VIP only here, when the kernel has chosen their MAC. The answers get the target's address back.
 */
#ifndef WEIR_OUTPUT_CHECK_H
#define WEIR_OUTPUT_CHECK_H

#include "packet/tunnel.h"
#include "select/listener.h"

static __always_inline struct check *check_find(__be16 own_port, __be16 port)
{
	struct check_key key = { .own_port = own_port, .port = port };

	if (!is_listener_port(port, IPPROTO_TCP) && !is_listener_port(port, IPPROTO_UDP))
		return NULL;
	return bpf_map_lookup_elem(&checks, &key);
}

/* An entry outlives its socket, for the connection's last packets. The SYN of another connection from that port ends it. */
static __always_inline bool check_owns(hook_context *context, const struct packet *packet, struct check *check)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	if (tcp && is_syn(packet) && !check->has_begun++)
		check->sequence = tcp->seq;
	if (tcp && is_syn(packet) && check->sequence != tcp->seq)
		check->mode = MODE_NAT;
	return check->mode != MODE_NAT && check->has_begun;
}

/* Rewrites a packet that no flow has taken, if it belongs to a check. Returns whether it does. */
__noinline bool check_translate(hook_context *context, struct scratch *scratch)
{
	const struct flow_key *key;
	struct rewrite *rewrite;
	struct packet *packet;
	struct check *check;

	if (!scratch || scratch->packet.key.protocol != IPPROTO_TCP || scratch->packet.flags & PACKET_LATER_FRAGMENT)
		return false;
	packet = &scratch->packet;
	key = &packet->key;
	rewrite = &scratch->rewrite;
	check = packet->egress ? check_find(key->source_port, key->destination_port) :
				 check_find(key->destination_port, key->source_port);
	if (!check)
		return false;
	*rewrite = (struct rewrite){};
	if (!packet->egress) {
		if (check->mode == MODE_NAT || !same_address(key->source, check->vip) ||
		    !is_own_address(packet->family, key->destination))
			return false;
		end_rewrite_set(&rewrite->source, 4, key->source, key->source_port, check->target, key->source_port);
		return rewrite_packet(context, packet, rewrite, NULL, 0);
	}
	if (!context->ingress_ifindex && same_address(key->destination, check->vip))
		check->mode = MODE_NAT; /* another program of this host uses the port now */
	if (context->ingress_ifindex || !same_address(key->destination, check->target) ||
	    !check_owns(context, packet, check))
		return false;
	end_rewrite_set(&rewrite->destination, 4, key->destination, key->destination_port, check->vip,
			key->destination_port);
	return rewrite_packet(context, packet, rewrite, NULL, 0) &&
	       (!(check->mode & MODE_IPIP) || tunnel_wrap(context, packet, key->source, key->destination));
}

#endif
