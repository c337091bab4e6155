/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles a node that also runs the server or the client of a connection that a peer forwards. The node has a shadow (a
 * replica of the peer's flow) for that connection. Normally a packet that matches a shadow indicates a failover, and
 * makes the node take the connection over. The packets of the local server or client also match the shadow, but they
 * must not cause a takeover.
 *
 * After the VIP has moved, a NAT flow may have its server on one node and its VIP on another. Then the node with the
 * VIP translates the requests, and the server's node translates the replies.
 *
 * To find out whether this host has the VIP, this code asks the kernel's routing table. A BPF map could be out of date,
 * because the VIP can move while the Weir process is not running.
 */
#ifndef WEIR_ENDPOINT_H
#define WEIR_ENDPOINT_H

#include "mode/mode.h"
#include "output/next_hop.h"

/* This function is not inlined, so that its lookup key does not use the caller's stack space. */
__noinline bool is_from_own_address(struct packet *packet)
{
	return packet && is_own_address(packet->family, packet->key.source);
}

/*
 * Whether a packet at egress is a local server's reply on a full-NAT flow. The reply is addressed to the flow's source
 * NAT address, and is translated only when it arrives at the node that has that address. That node is either a peer, or
 * this host, which receives the reply on its loopback interface. The caller must have filled in scratch->rewrite.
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

/*
 * Whether the flow's listener uses full NAT. The flow itself may still use plain NAT. The servers of a full-NAT
 * listener can have any gateway, so the replies of a plain NAT flow may never pass through the node that has the VIP.
 */
__noinline bool has_full_nat_listener(struct flow_entry *entry)
{
	const struct service *service = entry ? listener_at(entry->addresses.vip, entry->flow.vip_port,
							    entry->flow.protocol, entry->flow.family) :
						NULL;

	return service && service->flags & SERVICE_FULL_NAT;
}

/*
 * Whether this host must send out a local server's reply without applying NAT, because the node that receives the reply
 * will apply it. This is true in two cases:
 *
 * 1. The flow uses full NAT. The reply is addressed to the source NAT address, so it reaches the node that has this
 *    address.
 * 2. The flow was replicated from the peer that has the VIP, and neither the flow nor its listener uses full NAT. The
 *    servers of a plain NAT listener have that peer as their gateway, so the reply will pass through the peer.
 *
 * "scratch" must hold the reply's flow and rewrite.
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
 * Whether a client's direct server return (DSR) packet must go to the server on this host instead of being balanced. In
 * DSR, every server has the VIP as a local address. There are two cases:
 *
 * 1. Another server of the same VIP sent the frame, as the source MAC shows. A kernel never forwards packets for its
 *    own addresses, so the frame must come from Weir on that server. Weir has then already chosen this host as the
 *    target.
 *
 * 2. A client on this host uses the VIP as its source address. The replies are then addressed to the VIP, so a server
 *    on any other host would deliver them locally, and they would never reach the client.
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

/*
 * Whether a packet that matches no flow must be delivered to the direct server return (DSR) server on this host instead
 * of being balanced. "service" is the packet's listener, or NULL.
 */
static __always_inline bool bypasses_listener(hook_context *context, struct packet *packet,
					      const struct service *service)
{
	return service && service->flags & SERVICE_DSR && is_for_own_server(context, packet);
}

#endif
