/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A node may be the server or the client of a connection that a peer carries. It has a shadow of that connection, and the packets
 * of its own socket match the shadow. Such packets are no sign of a failover, and must not make the node take the connection over.
 *
 * After the VIP has moved, a NAT flow may have its server on one node and its VIP on the other. Then the node with the VIP translates
 * the requests, and the server's node the replies.
 *
 * Whether the VIP is here is read from the kernel's routing table, because the VIP can move while the node's process is dead.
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
 * Whether a reply at egress comes from this host and goes to a source address of full NAT. Its rewrite must be in the
 * scratch memory. Such a reply is translated on arrival: at the peer that has this address, or at the loopback
 * interface.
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
 * Whether a reply, whose flow and rewrite are in the scratch memory, must leave this host untranslated. The servers of a NAT listener
 * have the node with the VIP as their gateway. A NAT flow of a full-NAT listener began while its server's host had the VIP, and its
 * replies pass no other node.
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
 * Whether a request of direct server return is for this host's own server, and must not be balanced. There are two cases.
 * Another server of the VIP has sent the frame: a host that has the VIP sends packets to it only as a balancer. Or a local client uses
 * the VIP as its source address, so that the reply of any other server could not reach that client.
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
