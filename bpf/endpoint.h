/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles connections that a peer node forwards, but whose server or client runs on this host. This host has a replica
 * of the peer's flow (a "shadow"). A packet that matches a shadow normally means a failover, so this host takes the
 * connection over. Packets of the local server or client match the shadow too, but must not cause a takeover.
 *
 * After the VIP has moved, the server of a NAT flow may be on this host and the VIP on a peer. In that case the peer
 * translates the requests, and this host may translate the replies.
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
 * Whether a packet at egress is a local server's reply on a full-NAT flow. Such a reply is not translated at egress.
 * The node that owns the source NAT address translates the reply on arrival. That node is a peer, or this host itself
 * (reached over loopback). The caller must have filled in scratch->rewrite.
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
 * Whether the flow's listener uses full NAT, even if the flow itself uses plain NAT. The servers of such a listener can
 * have any gateway, so their replies may bypass the node that has the VIP.
 */
__noinline bool has_full_nat_listener(struct flow_entry *entry)
{
	const struct service *service = entry ? listener_at(entry->addresses.vip, entry->flow.vip_port,
							    entry->flow.protocol, entry->flow.family) :
						NULL;

	return service && service->flags & SERVICE_FULL_NAT;
}

/*
 * Whether a local server's reply must leave untranslated, because the node that receives it will apply NAT. There are
 * two cases:
 *
 * 1. The flow uses full NAT. The reply goes to the node that has the source NAT address.
 * 2. A peer owns the flow and the VIP, and the reply leaves through a gateway. This case applies only if both the flow
 *    and its listener use plain NAT, where the server's gateway must be the node with the VIP.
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
 * 1. Weir on another server has already balanced the packet to this host. The sign is a source MAC that belongs to a
 *    server of the same VIP. Only Weir forwards such a packet, because that server's kernel would deliver it locally.
 * 2. A client on this host uses the VIP as its source address. A server on another host would send the replies to the
 *    VIP, that is, to itself.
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
