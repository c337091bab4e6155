/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Accepts packets that a peer has already translated, and whose new source is one of this host's own addresses. The
 * kernel would drop such packets as spoofed. They occur in these cases:
 *
 * - This host has just taken a VIP or a NAT source address over, but the network still delivers traffic to the old
 *   master. In a cloud, that can last for many seconds.
 * - The client and the target both run on this host, so the flow has no source NAT, and the VIP has moved to a peer.
 * - A full NAT flow began on this host with a fixed address as its NAT source, and a peer has taken the flow over.
 *
 * The packets of a connection that the peer has just deleted must pass too. The peer's report of the deletion can
 * overtake its probes and RSTs (see deleted.h), and nobody retransmits an RST.
 */
#ifndef WEIR_PEER_TRANSLATED_H
#define WEIR_PEER_TRANSLATED_H

#include "icmp_error.h"

/* Stores the packet's reversed key in scratch->quote.key, where quote_find_flow() expects its key. */
static __always_inline const struct flow_key *reversed_key(struct scratch *scratch)
{
	scratch->quote.key = (struct flow_key){ .protocol = scratch->packet.key.protocol };
	key_reverse(&scratch->quote.key, &scratch->packet.key);
	return &scratch->quote.key;
}

static __always_inline bool may_be_from_listener(const struct packet *packet, const struct settings *settings)
{
	return !cannot_be_vip(settings, packet->key.source) &&
	       is_listener_port(packet->key.source_port, packet->key.protocol);
}

/*
 * Finds the live or deleted flow of a translated packet, and sets the mode and the target in scratch->rewrite.
 * "direction" is the direction of an answer to the packet.
 */
static __always_inline bool find_flow_of_translated(struct scratch *scratch, enum direction direction)
{
	const struct flow *flow;
	int id;

	reversed_key(scratch);
	if (quote_find_flow(scratch, direction))
		return true;
	id = flow_find(&scratch->entry, direction, REPLACED);
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow || !was_deleted(flow, flow_word(flow)))
		return false;
	scratch->rewrite.mode = flow->mode;
	scratch->rewrite.target = flow->target;
	return true;
}

/*
 * Handles a plain NAT reply that passes through this host on its way to the client. The kernel refuses to forward a
 * packet from one of its own addresses, so Weir must forward the reply. Returns true for such a reply, and prepares to
 * send it unchanged.
 */
__noinline bool find_translated_reply(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct rewrite *rewrite;
	struct packet *packet;

	if (!scratch)
		return false;
	packet = &scratch->packet;
	rewrite = &scratch->rewrite;
	if (packet->interface == LOOPBACK_INTERFACE || !may_be_from_listener(packet, settings) ||
	    !find_flow_of_translated(scratch, DIRECTION_FORWARD) || rewrite->mode & (MODE_FULL_NAT | MODE_DSR))
		return false;
	*rewrite = (struct rewrite){ .direction = DIRECTION_REPLY, .target = rewrite->target, .source.changes = true };
	__builtin_memcpy(rewrite->source.address, packet->key.source, sizeof(packet->key.source));
	rewrite->source.port = packet->key.source_port;
	if (!is_local_source(context, packet, rewrite))
		return false;
	scratch->id = NO_FLOW;
	hop_lookup(context, scratch);
	return true;
}

/*
 * Whether an IPv4 packet's source is an address of this host. The map own_addresses learns of a new address with a
 * delay. A route lookup has no delay, but is worth its cost only for an RST, because TCP retransmits all else.
 */
static __always_inline bool has_local_source(hook_context *context, struct scratch *scratch)
{
	struct packet *packet = &scratch->packet;

	if (!(packet->tcp_flags & TCP_RST))
		return is_from_own_address(packet);
	scratch->rewrite.source = (struct end_rewrite){ .changes = true, .address[0] = packet->key.source[0] };
	return is_local_source(context, packet, &scratch->rewrite);
}

/*
 * Whether a peer has translated this packet for a target or a client on this host. The caller must then
 * send the packet to the loopback interface, because only there does IPv4 accept a local source address. IPv6 accepts
 * one on every interface.
 */
__noinline bool is_translated_for_this_host(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct flow_key *reversed;
	bool may_be_for_target, may_be_for_client;
	struct packet *packet;

	if (!scratch)
		return false;
	packet = &scratch->packet;
	if (packet->interface == LOOPBACK_INTERFACE || packet->family != FAMILY_V4)
		return false;
	reversed = reversed_key(scratch);
	may_be_for_target = settings->port_sets && from_target_port(reversed);
	may_be_for_client = may_be_from_listener(packet, settings);
	if (!(may_be_for_target || may_be_for_client) || !has_local_source(context, scratch) ||
	    !is_own_address(FAMILY_V4, packet->key.destination))
		return false;
	if (!(may_be_for_target && find_flow_of_translated(scratch, DIRECTION_REPLY)) &&
	    !(may_be_for_client && find_flow_of_translated(scratch, DIRECTION_FORWARD)))
		return false;
	return scratch->rewrite.mode & MODE_FULL_NAT || (settings->replicates && !(scratch->rewrite.mode & MODE_DSR));
}

#endif
