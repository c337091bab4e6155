/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for an orderly TCP close: the FINs, and the packets that follow them. It updates the flow with the
 * slow path's functions in confirmed.h, but saves that path's parsing, lookup and rewrite.
 *
 * RSTs, reconnecting clients, SYN-proxied flows and translation between IPv4 and IPv6 need the slow path.
 */
#ifndef WEIR_FAST_CLOSE_H
#define WEIR_FAST_CLOSE_H

#include "confirmed.h"
#include "fast_new_flow.h"

/* Whether a flow has seen nothing unusual apart from FINs. "word" is the record's first 8 bytes. */
static __always_inline bool is_open_or_closing(__u64 word, enum direction direction)
{
	/* Once the target has finished closing, its next packet may belong to a newer flow. */
	const __u8 allowed = BOTH_FINS | (direction == DIRECTION_FORWARD ? FLOW_CLOSED_BY_TARGET : 0);

	return is_in(STATE(FLOW_ESTABLISHED) | STATE(FLOW_CLOSING), state_of(word)) && !(flags_of(word) & ~allowed);
}

/*
 * Stores the packet, and its flow's id and first word, in the scratch memory. Returns false if the packet needs the slow
 * path. The other scratch fields stay stale, so this function must refuse every packet for which confirmed.h reads them.
 *
 * The next hop is checked here already, so that the slow path rarely has to update the flow a second time.
 */
__noinline bool prepare_close(hook_context *context, __u32 id, __u64 word, __u32 family, enum direction direction)
{
	const struct settings *settings = settings_find();
	struct scratch *scratch = scratch_find();
	const struct flow *flow = flow_at(id);
	union hop_words to_client;

	if (!scratch || !flow || strips_vlan_tags(context->ingress_ifindex) || !is_open_or_closing(word, direction) ||
	    flow->mode & MODE_CROSS_FAMILY || mode_proxies_handshake(flow) ||
	    !(family == FAMILY_V4 ? read_state_changing_packet(context, &scratch->packet, FAMILY_V4, direction) :
				    read_state_changing_packet(context, &scratch->packet, FAMILY_V6, direction)) ||
	    scratch->packet.tcp_flags & TCP_SYN)
		return false;
	scratch->id = id;
	scratch->word = word;
	if (direction == DIRECTION_REPLY)
		return client_hop_read(&to_client, flow, word, settings, jiffies()) &&
		       !must_defer_to_tc(&scratch->packet, &to_client.hop);
	return reachable_target(&scratch->packet, flow->target, settings);
}

/* Calls track_client_packet(). This function is global, so that the verifier checks it once for both families. */
__noinline enum step track_closing_request(hook_context *context, struct scratch *scratch)
{
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;

	return flow ? track_client_packet(context, scratch, flow, settings_find()) : STEP_DEFER;
}

/* Updates the flow for a FIN, or for a packet after a FIN. Returns false if the packet needs the slow path. */
static __always_inline bool accept_close(hook_context *context, const struct found_flow *found, enum family family,
					 enum direction direction)
{
	if (!prepare_close(context, found->id, found->word, family, direction))
		return false;
	return (direction == DIRECTION_FORWARD ? track_closing_request(context, scratch_find()) :
						 track_confirmed_reply(context, scratch_find())) == STEP_TRANSLATE;
}

#endif
