/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Promotion: at the first packet on this node, a flow that a peer carried becomes this node's own, and continues as if it had always
 * been. Nobody has to declare the peer dead first.
 *
 * A packet that opens a connection does not use a peer's flow. Neither does one that continues a newer connection of the client on
 * this node. So a forged SYN has no effect unless its sender can complete the handshake.
 */
#ifndef WEIR_PROMOTE_H
#define WEIR_PROMOTE_H

#include "open.h"
#include "peer.h"

/* Whether a client's packet is for a listener with SNI routes. There, only weir_hello can tell whether it begins a connection. */
__noinline int is_for_sni(struct packet *packet)
{
	const struct service *service = packet ? service_find(packet) : NULL;

	return service && service->flags & SERVICE_SNI;
}

/*
 * Whether a packet of a client belongs to a flow that it has begun here since. A connection that was picked up without an
 * answer did not begin here: the peer knows its target, the hash only guessed it.
 */
__noinline int is_begun_anew(hook_context *context, struct packet *packet, __u32 now)
{
	struct scratch *new = scratch_find();
	__u8 state;

	if (!packet || !new)
		return 0;
	entry_describe(&new->entry, packet->family, &packet->key, BY_VIP);
	if (!record_read(&new->entry, BY_VIP | QUOTED, HALF_OPEN, now))
		return 0;
	state = new->entry.flow.state;
	if (new->entry.flow.scales) /* a cookie has proven it */
		return 1;
	if (packet->tcp_flags & TCP_RST && (state == FLOW_SYN_SENT || state == FLOW_SYN_RECEIVED))
		return 1;
	if (state == FLOW_SYN_SENT)
		return 0;
	if (state == FLOW_SYN_RECEIVED)
		return completes_handshake(context, packet, &new->entry);
	return !is_picked_up(state);
}

/*
 * A packet to a listener's port. *found: a peer carried its flow, and it goes on here; or the reason why it must not.
 */
static __always_inline int promote_forward(hook_context *context, struct packet *packet,
					   const struct settings *settings, __u32 now, struct scratch *new, bool *found)
{
	int known = shadow_find(&new->shadowed, &packet->key, packet->family, BY_VIP);
	bool udp = packet->key.protocol == IPPROTO_UDP;

	if (known == SHADOW_MISSING || (!HOOK_BINDS && is_for_sni(packet)) || is_begun_anew(context, packet, now))
		return REASON_NONE;
	if (known == SHADOW_STRAY) /* no other target knows the connection; a datagram it may */
		return udp ? REASON_NONE : REASON_NO_TARGET;
	if (udp && !may_serve(packet, new->shadowed.flow.target, SERVES_DATAGRAMS))
		return REASON_NONE;
	new->entry = new->shadowed;
	*found = true;
	rewrite_entry(&new->rewrite, &new->entry, DIRECTION_FORWARD);
	route(context, packet, &new->rewrite, NULL, settings, now);
	if (hook_leaves(packet, &new->rewrite.hop))
		return REASON_NONE;
	note_fin(context, packet, &new->entry.flow);
	new->word = word_confirmed(&new->entry, false, packet->tcp_flags, false);
	return REASON_NONE;
}

/*
 * A packet of a target. It takes the flow over only if it is proven to be the target's, see origin.h, and does not answer a SYN
 * that went another way.
 */
static __always_inline bool promote_reply(hook_context *context, struct packet *packet, const struct settings *settings,
					  __u32 now, struct scratch *new)
{
	if (shadow_find(&new->entry, &packet->key, packet->family, BY_TARGET) != SHADOW_FOUND)
		return false;
	rewrite_entry(&new->rewrite, &new->entry, DIRECTION_REPLY);
	if (!packet->egress)
		route(context, packet, &new->rewrite, NULL, settings, now);
	if (!hook_leaves(packet, &new->rewrite.hop) && !(packet->tcp_flags & TCP_SYN) &&
	    is_from_target(context, packet, new->entry.flow.target))
		new->word = word_confirmed(&new->entry, true, packet->tcp_flags, false);
	return true;
}

#endif
