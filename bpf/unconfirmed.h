/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles packets of half-open flows and of shadows, which find_unconfirmed.h has loaded into scratch->entry. balance()
 * calls these functions to track the flow's handshake, and to confirm the flow.
 *
 * When a packet matches a shadow, this node takes the flow over at once. So failover need not wait until the peer is
 * declared dead.
 */
#ifndef WEIR_UNCONFIRMED_H
#define WEIR_UNCONFIRMED_H

#include "endpoint.h"
#include "find_unconfirmed.h"
#include "flow/confirm.h"
#include "flow/retry.h"
#include "flow/unproven.h"
#include "mode/mode.h"
#include "output/obstacle.h"
#include "output/reverse_path.h"
#include "select/limit.h"

/*
 * Computes the address rewrite and the next hop for a client's packet. scratch->entry must hold the packet's flow.
 * Returns false if XDP must leave the packet to TC.
 */
static __always_inline bool route_request(hook_context *context, struct scratch *scratch,
					  const struct settings *settings)
{
	mode_rewrite_entry(scratch, DIRECTION_FORWARD);
	route_to_target(context, scratch, settings);
	return !must_defer_to_tc(&scratch->packet, &scratch->rewrite.hop);
}

__noinline enum step track_unconfirmed_request(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	enum reason reason;

	if (!scratch)
		return STEP_DEFER;
	entry = &scratch->entry;
	if (mode_hands_over_flow(&scratch->packet, &entry->flow, DIRECTION_FORWARD))
		return STEP_HAND_OVER;
	if (!route_request(context, scratch, settings))
		return STEP_DEFER;
	if (mode_unconfirmed_needs_probe(context, scratch))
		return STEP_GUARD_PROBE;
	if (entry->flow.state == FLOW_SHADOWED)
		return STEP_CONFIRM;
	if (mode_header_is_pending(&entry->flow))
		return STEP_TRACK_HEADER;
	if (mode_may_reach_earlier(&scratch->packet, &entry->flow))
		return refuse(scratch, REASON_BEFORE_HANDSHAKE);
	if (scratch->packet.flags & PACKET_LATER_FRAGMENT || !mode_request_confirms(context, &scratch->packet, entry))
		return STEP_TRANSLATE;
	if (entry->flow.state != FLOW_SYN_RECEIVED ||
	    !(settings->flags & (SETTINGS_PROVEN_SOURCES | SETTINGS_PROVEN_TARGETS | SETTINGS_LIMIT_CONNECTIONS)))
		return STEP_CONFIRM;
	reason = limit_check_handshake(entry, mode_proxies_handshake(&entry->flow));
	if (reason)
		report_failed_flow(entry, FAILURE_LIMITED, reason);
	return reason ? refuse(scratch, reason) : STEP_CONFIRM;
}

__noinline enum step track_unconfirmed_reply(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	struct packet *packet;

	if (!scratch)
		return STEP_DEFER;
	entry = &scratch->entry;
	packet = &scratch->packet;
	mode_rewrite_entry(scratch, DIRECTION_REPLY);
	if (is_translated_elsewhere(context, scratch))
		return refuse(scratch, REASON_NOT_SERVICE);
	route_to_client(context, scratch, &entry->flow, flow_word(&entry->flow), settings);
	if (must_defer_to_tc(packet, &scratch->rewrite.hop))
		return STEP_DEFER;
	/*
	 * Drop a SYN-ACK that arrives after the PROXY header was delivered. It could open a second connection, which
	 * would have no header; see mode/proxy_guard.h.
	 */
	if (packet->tcp_flags & TCP_SYN && mode_is_guarded(&entry->flow))
		return refuse(scratch, REASON_HEADER_PENDING);
	/*
	 * Take over a peer's flow when its replies start to arrive here. A SYN-ACK does not count, because the peer is
	 * still handling the handshake.
	 */
	if (entry->flow.state == FLOW_SHADOWED)
		return !(packet->tcp_flags & TCP_SYN) && is_from_target(context, packet, entry->flow.target) ?
			       STEP_CONFIRM :
			       STEP_TRANSLATE;
	if (packet->tcp_flags & TCP_RST && mode_may_repeat_syn(&entry->flow) &&
	    is_from_target(context, packet, entry->flow.target))
		return STEP_RETRY;
	if (mode_header_is_pending(&entry->flow))
		return STEP_TRACK_HEADER;
	if (packet->flags & PACKET_LATER_FRAGMENT || !mode_reply_changes_state(packet, &entry->flow, settings))
		return STEP_TRANSLATE;
	if (!is_from_target(context, packet, entry->flow.target)) {
		note_unproven_reply(packet, entry);
		return STEP_TRANSLATE;
	}
	if (packet->tcp_flags & TCP_RST && must_keep_refused_flow(scratch))
		return STEP_TRANSLATE;
	return mode_reply_confirms(context, packet, entry, settings) ? STEP_CONFIRM : STEP_TRANSLATE;
}

/* This wrapper is not inlined, to save BPF stack in the caller. */
__noinline int close_unconfirmed(hook_context *context, struct scratch *scratch, struct closing *closing)
{
	if (scratch && closing)
		*closing = mode_close(context, &scratch->packet, &scratch->entry.flow, scratch->rewrite.direction);
	return 0;
}

/* Marks the flow in scratch->entry as established, and then applies the packet's FIN or RST, if any. */
static __always_inline enum step confirm_flow(hook_context *context, struct scratch *scratch)
{
	struct flow_entry *entry = &scratch->entry;
	__u64 word = flow_next(flow_word(&entry->flow), ON_CONFIRM, 0);
	enum confirm_result result;

	if (scratch->packet.tcp_flags & (TCP_FIN | TCP_RST)) {
		struct closing closing = {};

		close_unconfirmed(context, scratch, &closing);
		word = flow_next(word, closing.event, closing.flags);
	} else if (is_closed_unseen(&entry->flow, word)) {
		/*
		 * The client has sent a FIN. Record a FIN for the target too, because Weir never sees the target's
		 * packets in direct server return.
		 */
		word = flow_next(word, ON_FLAGS, BOTH_FINS);
	}
	result = confirm_by_packet(entry, word);
	if (result == CONFIRM_DONE)
		scratch->id = entry->id;
	if (result == CONFIRM_REPLY_TAKEN && scratch->rewrite.direction == DIRECTION_FORWARD)
		return refuse(scratch, REASON_REPLY_TAKEN);
	return STEP_TRANSLATE;
}

#endif
