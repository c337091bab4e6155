/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles servers and clients that run on a load balancer node.
 *
 * This host keeps replicas ("shadows") of its peers' flows. Normally, it sees packets of such a flow only after a
 * failover, so it reacts by taking the flow over. But if the flow's server or client runs on this host, the packets
 * pass through here all the time. They must not cause a takeover while the peer still has the VIP.
 *
 * A local server's replies may bypass the peer on their way to the client. This host must then apply NAT to them, even
 * without a takeover.
 *
 * To find out whether the VIP has moved to this host, this code asks the kernel's routing table. A BPF map could be out
 * of date, because the VIP can move while the Weir process is not running.
 */
#ifndef WEIR_ENDPOINT_H
#define WEIR_ENDPOINT_H

#include "flow/shadow.h"
#include "mode/mode.h"
#include "output/next_hop.h"

/* This function is not inlined, so that its lookup key does not use the caller's stack space. */
__noinline bool is_from_own_address(struct packet *packet)
{
	return packet && is_own_address(packet->family, packet->key.source);
}

/*
 * Whether this is a full-NAT reply that is leaving a target on this host. Such replies are not translated at egress.
 * The node that receives them translates them at ingress.
 *
 * Fill in scratch->rewrite before the call.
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
 * Whether the flow's listener is configured for full NAT. The flow itself may still use plain NAT if its target is on
 * this host; see translates_source().
 */
__noinline bool has_full_nat_listener(struct flow_entry *entry)
{
	return entry && flow_listener_flags(entry) & SERVICE_FULL_NAT;
}

/*
 * Whether to skip NAT for a reply from a server on this host, because the reply will be translated later. Example:
 *
 * 1. A peer forwards a client's packet to a server on this host, with plain NAT.
 * 2. This host routes the server's reply through a gateway.
 * 3. Plain NAT requires replies to return through the load balancer. So Weir assumes that the gateway is the peer, and
 *    leaves the translation to the peer.
 *
 * "scratch" must hold the reply's flow and rewrite.
 */
static __always_inline bool is_translated_elsewhere(hook_context *context, struct scratch *scratch)
{
	struct packet *packet = &scratch->packet;

	return is_own_full_nat_reply(scratch) ||
	       (hook_is_egress(packet) && scratch->entry.flow.state == FLOW_SHADOWED && is_from_own_address(packet) &&
		/* With full NAT, the gateway may be an ordinary router, which would not translate the reply. */
		!has_full_nat_listener(&scratch->entry) && leaves_by_gateway(context, packet) &&
		!is_local_source(context, packet, &scratch->rewrite));
}

/*
 * In direct server return, Weir can run on the backends themselves. Returns true if the packet must be delivered to
 * this host's backend instead of being balanced.
 */
static __always_inline bool is_for_own_server_inline(hook_context *context, const struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	struct server_mac key = {};

	if (!ethernet)
		return false;
	/*
	 * A local client can have the VIP as its source address. Only the local server can answer such a client,
	 * because with DSR every other server also owns the VIP.
	 */
	if (packet->interface == LOOPBACK_INTERFACE)
		return same_address(packet->key.source, packet->key.destination);
	if (settings_find()->no_server_macs)
		return false;
	/*
	 * Avoid balancing a packet twice when Weir runs on the backends themselves. If the source MAC is another
	 * backend's, that backend has already balanced the packet. (Backends send no traffic of their own to the VIP
	 * over the network, because the VIP is local to them.)
	 */
	__builtin_memcpy(key.vip, packet->key.destination, sizeof(key.vip));
	__builtin_memcpy(key.mac, ethernet->h_source, sizeof(key.mac));
	key.family = packet->family;
	return bpf_map_lookup_elem(&server_macs, &key);
}

__noinline bool is_for_own_server(hook_context *context, struct packet *packet)
{
	return packet && is_for_own_server_inline(context, packet);
}

/*
 * In direct server return, this host can also be a backend. Returns true if the packet is meant for that local backend,
 * and so must skip load balancing.
 */
static __always_inline bool bypasses_listener(hook_context *context, struct packet *packet,
					      const struct service *service)
{
	return service && service->flags & SERVICE_DSR && is_for_own_server(context, packet);
}

#endif
