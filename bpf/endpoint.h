/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles nodes that are themselves the server or the client of a connection that a peer forwards. Such a node has a
 * shadow of the connection, and the packets of its own socket match that shadow. These packets do not indicate a
 * failover, so they must not make the node take the connection over.
 *
 * After the VIP has moved, a NAT flow may have its server on one node and its VIP on the other. Then the node with
 * the VIP translates the requests, and the server's node translates the replies.
 *
 * The kernel's routing table is asked whether this host has the VIP, because the VIP can move while the node's
 * process is not running.
 */
#ifndef WEIR_ENDPOINT_H
#define WEIR_ENDPOINT_H

#include "mode/mode.h"
#include "output/next_hop.h"

/* A global function, so that the lookup key is not on the callers' stack. */
__noinline bool is_from_own_address(struct packet *packet)
{
	return packet && is_own_address(packet->family, packet->key.source);
}

/*
 * Whether a reply at egress comes from a server on this host and is addressed to a full-NAT source address.
 * scratch->rewrite must be filled in. Such a reply is not translated at egress but on arrival: by the peer that has the
 * source address, or at the loopback interface.
 */
static __always_inline bool is_own_full_nat_reply(struct scratch *scratch)
{
	return hook_is_egress(&scratch->packet) && scratch->rewrite.mode & MODE_FULL_NAT &&
	       is_from_own_address(&scratch->packet);
}

/* Whether the route of an outgoing packet has a gateway. */
__noinline bool leaves_by_gateway(hook_context *context, struct packet *packet)
{
	struct bpf_fib_lookup fib = {};
	long result;

	if (!packet)
		return false;
	fib_begin(&fib, packet, packet->family);
	__builtin_memcpy(fib.ipv6_src, packet->key.source, sizeof(fib.ipv6_src));
	__builtin_memcpy(fib.ipv6_dst, packet->key.destination, sizeof(fib.ipv6_dst));
	result = fib_lookup(context, &fib);
	return (result == BPF_FIB_LKUP_RET_SUCCESS || result == BPF_FIB_LKUP_RET_NO_NEIGH) &&
	       !same_address(fib.ipv6_dst, packet->key.destination);
}

/* Whether a flow's listener uses full NAT, so that its servers need no route through the node with the VIP. */
__noinline bool has_full_nat_listener(struct flow_entry *entry)
{
	const struct service *service = entry ? listener_at(entry->addresses.vip, entry->flow.vip_port,
							    entry->flow.protocol, entry->flow.family) :
						NULL;

	return service && service->flags & SERVICE_FULL_NAT;
}

/*
 * Whether a reply must leave this host untranslated, because the node with the VIP will translate it. The reply's flow
 * and rewrite must be in the scratch memory. This applies to a shadow of a NAT listener, whose servers use the node
 * with the VIP as their gateway. It does not apply to a plain NAT flow of a full-NAT listener: that flow began while
 * this host had the VIP, and its replies pass through no other node.
 */
static __always_inline bool is_translated_elsewhere(hook_context *context, struct scratch *scratch)
{
	struct packet *packet = &scratch->packet;

	return is_own_full_nat_reply(scratch) ||
	       (hook_is_egress(packet) && scratch->entry.flow.state == FLOW_SHADOWED && is_from_own_address(packet) &&
		!has_full_nat_listener(&scratch->entry) && leaves_by_gateway(context, packet) &&
		!is_local_source(context, packet, &scratch->rewrite));
}

/*
 * Whether a direct server return request is for this host's own server, and must not be balanced. That is so in two
 * cases. First, the frame comes from the MAC of another server of the VIP: that host has the VIP itself, so it sends
 * such packets out only when it has balanced them. Second, a local client uses the VIP as its source address, so a
 * reply from any other server could not reach that client.
 */
__noinline bool is_for_own_server(hook_context *context, struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	struct server_mac key = {};

	if (!packet || !ethernet)
		return false;
	if (packet->interface == LOOPBACK_INTERFACE)
		return same_address(packet->key.source, packet->key.destination);
	__builtin_memcpy(key.vip, packet->key.destination, sizeof(key.vip));
	__builtin_memcpy(key.mac, ethernet->h_source, sizeof(key.mac));
	key.family = packet->family;
	return bpf_map_lookup_elem(&server_macs, &key);
}

/* is_for_own_server() for a packet without a flow. service is its listener, or NULL. */
static __always_inline bool bypasses_listener(hook_context *context, struct packet *packet,
					      const struct service *service)
{
	return service && service->flags & SERVICE_DSR && is_for_own_server(context, packet);
}

#endif
