/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Connection tracking after the handshake.
 *
 * When a target fails, is removed, or finishes draining:
 * - Open TCP connections stay on it.
 * - New TCP connections go to another target, even if they reuse a client port.
 * - UDP flows move to another target within a second.
 */
#ifndef WEIR_CONFIRMED_H
#define WEIR_CONFIRMED_H

#include "find_confirmed.h"
#include "flow/direct.h"
#include "output/reverse_path.h"
#include "select/pool.h"
#include "select/members.h"
#include "unconfirmed.h"

/*
 * Applies a state machine event to the packet's flow, which must have completed its handshake. Returns the previous
 * state, or FLOW_NONE if nothing changed.
 */
static __always_inline enum flow_state confirmed_change(const struct scratch *scratch, enum flow_event event,
							__u8 added)
{
	return flow_change(scratch->id, scratch->word, event, added);
}

/*
 * Whether XDP must pass this packet to TC, so that TC can identify its VLAN interface.
 *
 * Before a packet may change a flow's state, Weir checks its incoming interface. Some NICs hide the VLAN tag
 * from XDP, which then mistakes eth0.100 for eth0. TC always sees the tag.
 */
static __always_inline bool must_defer_for_vlan(const struct scratch *scratch)
{
	return (state_of(scratch->word) != FLOW_ESTABLISHED || scratch->packet.tcp_flags & TCP_SYN_FIN_RST) &&
	       hook_may_miss_vlan(&scratch->packet);
}

static __always_inline void wake_if_silent(const struct scratch *scratch, const struct flow *flow)
{
	if (flow->state == FLOW_SILENT)
		confirmed_change(scratch, ON_ACTIVE, 0);
}

/* Records that a flow is still in use, so that the flow does not time out. */
static __always_inline void track_data(const struct scratch *scratch, struct flow *flow,
				       const struct settings *settings)
{
	if (flow->flags & FLOW_PROMOTED) {
		/*
		 * The first packet after a takeover makes the flow subject to idle resets again. Refresh the timestamp
		 * first, so that the expiry timer cannot reset the flow in between.
		 */
		flow->seen = jiffies();
		confirmed_change(scratch, ON_FIRST_PACKET, 0);
	}
	if (elapsed(flow->seen, jiffies()) < settings->hz)
		return;
	/*
	 * The flow still has traffic a second after an RST. Either the RST was forged or the client has reconnected, so
	 * clear the flag.
	 */
	if (flow->flags & FLOW_RESET)
		confirmed_change(scratch, ON_DATA_AFTER_RST, 0);
	flow->seen = jiffies();
}

/* Updates a flow for a FIN or an RST. */
static __always_inline void track_close(hook_context *context, const struct scratch *scratch, struct flow *flow,
					enum direction direction, const struct settings *settings)
{
	struct closing closing;

	mode_note_fin(context, &scratch->packet, flow, direction);
	closing = mode_close(context, &scratch->packet, flow, direction);
	/*
	 * Update flow->seen before the state changes. FLOW_CLOSING has a short timeout, so with an old timestamp the
	 * flow could expire at once.
	 */
	flow->seen = jiffies();
	if (confirmed_change(scratch, closing.event, closing.flags) != FLOW_ESTABLISHED ||
	    closing.event != ON_TARGET_RST || elapsed(flow->created, jiffies()) > settings->hz)
		return;
	/* The target accepted the connection, but reset it within a second. Count this in early_resets. */
	count_flow_handshake(flow, HANDSHAKE_THEN_RESET);
}

/*
 * Records a FIN or RST that arrived while another CPU was establishing the flow. Otherwise the flow would stay open
 * until its idle timeout.
 */
__noinline enum step track_close_after_race(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const int id = scratch ? scratch->entry.id : NO_FLOW;
	struct flow_bucket *bucket = id < 0 ? NULL : bucket_of(id);
	enum direction direction;
	struct flow *flow;

	if (!scratch || !bucket || !has_key(bucket, way_of(id), &scratch->entry, DIRECTION_FORWARD, CONFIRMED))
		return STEP_TRANSLATE;
	flow = &bucket->flows[way_of(id)];
	direction = scratch->rewrite.direction;
	if (direction == DIRECTION_REPLY && !is_from_target(context, &scratch->packet, flow->target))
		return STEP_TRANSLATE;
	scratch->id = id;
	scratch->word = flow_word(&scratch->entry.flow);
	track_close(context, scratch, flow, direction, settings);
	return STEP_TRANSLATE;
}

/*
 * Whether a client that reconnects after an RST must go through target selection again. Retries, round robin and
 * connection limits work only through target selection, so keeping the old target would bypass them.
 */
static __always_inline bool needs_new_selection(const struct flow *flow, const struct service *service)
{
	const struct settings *settings = settings_find();

	return flow->flags & FLOW_RESET && service && (service->retries || is_pooled(service, settings));
}

static __always_inline bool is_past_timeout(const struct flow *flow)
{
	return elapsed(flow->seen, jiffies()) > (__u32)flow_timeout(flow_proxy(flow), flow->state, IPPROTO_TCP);
}

static __always_inline bool syn_replaces(const struct flow *flow, bool is_stale)
{
	return flow->flags & FLOW_CLOSED_BY_TARGET || (is_stale && flow->state == FLOW_CLOSING);
}

static __always_inline bool syn_opens_second_flow(struct packet *packet, const struct flow *flow,
						  const struct service *service, bool is_stale)
{
	return mode_reopens(flow, service) || needs_new_selection(flow, service) ||
	       !may_serve(packet, flow->target, is_stale ? SERVES_IF_SELECTED : SERVES_NEW);
}

/* Handles a SYN that matches an existing flow. The SYN may be forged, so it never ends a flow that is still open. */
static __always_inline enum step track_syn(struct scratch *scratch, struct flow *flow)
{
	struct service *service;
	bool is_stale = is_past_timeout(flow);

	if (syn_replaces(flow, is_stale)) {
		confirmed_change(scratch, ON_END, 0);
		return without_confirmed_flow(scratch);
	}
	/* This SYN is a retransmission by Weir's own SYN proxy, and does not start a new connection. */
	if (hook_made_syn())
		return STEP_TRANSLATE;
	service = listener_find(&scratch->packet);
	if (is_denied(&scratch->packet, service))
		return refuse(scratch, REASON_DENIED);
	if (syn_opens_second_flow(&scratch->packet, flow, service, is_stale)) {
		confirmed_change(scratch, ON_FLAGS, FLOW_REOPENING);
		return without_confirmed_flow(scratch);
	}
	wake_if_silent(scratch, flow);
	if (flow->flags & FLOW_RESET && flow->state != FLOW_CLOSING)
		confirmed_change(scratch, ON_RESTART, 0);
	flow->seen = jiffies();
	return STEP_TRANSLATE;
}

/*
 * Whether a client's packet belongs to a newer connection than the flow that it matched. A client that reconnects from
 * the same port can briefly have two flows. The old flow ends only if the new handshake completes.
 */
__noinline bool yield_to_newer_flow(hook_context *context, struct scratch *scratch)
{
	const struct service *service;

	if (!scratch)
		return false;
	service = listener_find(&scratch->packet);
	if (mode_proxies_listener(service))
		return mode_hands_over_listener(service);
	if (is_syn(&scratch->packet))
		return false;
	if (!record_peek(&scratch->entry, DIRECTION_FORWARD, HALF_OPEN)) {
		confirmed_change(scratch, ON_REOPENING_ENDED, 0);
		return false;
	}
	if (!belongs_to_half_open_flow(context, &scratch->packet, &scratch->entry.flow))
		return false;
	if (!(scratch->packet.tcp_flags & TCP_RST))
		confirmed_change(scratch, ON_END, 0);
	return true;
}

/* Ends a UDP flow whose target is unhealthy, removed or drained, and returns whether it did. Checks once a second. */
static __always_inline bool end_udp_if_target_gone(struct scratch *scratch, struct flow *flow,
						   const struct settings *settings)
{
	if (hook_may_miss_vlan(&scratch->packet) ||
	    (flow->state != FLOW_SILENT && elapsed(flow->target_checked, jiffies()) < settings->hz))
		return false;
	flow->target_checked = jiffies();
	return !may_serve(&scratch->packet, flow->target, SERVES_DATAGRAMS) && confirmed_change(scratch, ON_END, 0);
}

/*
 * Prevents a packet from being load-balanced twice. With direct server return, this host can be both a load balancer
 * and a backend. Returns true if another load balancer has already chosen this host as the packet's backend. The caller
 * must then deliver the packet locally.
 */
static __always_inline bool yields_to_own_server(hook_context *context, struct scratch *scratch)
{
	const bool opens = is_syn(&scratch->packet);

	if (!mode_keeps_addresses(scratch->rewrite.mode) || (!opens && scratch->rewrite.hop.interface != HOP_STACK) ||
	    !is_for_own_server(context, &scratch->packet))
		return false;
	/* Another node has balanced this SYN to our local server. It starts a new connection, so end our old flow. */
	if (opens)
		confirmed_change(scratch, ON_END, 0);
	/*
	 * For any other packet, leave our flow in place. It will become idle, and the other node can then take it over.
	 */
	return true;
}

/* Updates a flow for a client's packet that belongs to the flow's own connection, and not to a newer one. */
static __always_inline enum step track_client_packet(hook_context *context, struct scratch *scratch, struct flow *flow,
						     const struct settings *settings)
{
	const struct packet *packet = &scratch->packet;

	if (mode_confirmed_needs_probe(context, &scratch->packet, flow))
		return STEP_GUARD_PROBE;
	/* A SYN or RST may be forged, so it must not reactivate a flow that has passed its idle timeout. */
	if (!(packet->tcp_flags & (TCP_SYN | TCP_RST)))
		wake_if_silent(scratch, flow);
	if (packet->tcp_flags & (TCP_FIN | TCP_RST))
		track_close(context, scratch, flow, DIRECTION_FORWARD, settings);
	else if (!(packet->tcp_flags & TCP_SYN))
		track_data(scratch, flow, settings);
	return STEP_TRANSLATE;
}

__noinline enum step track_confirmed_request(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;
	const struct packet *packet;

	if (!flow)
		return STEP_DEFER;
	packet = &scratch->packet;
	/*
	 * During a SYN flood, Weir verifies a client by sending it an ACK, which a real client answers with an RST
	 * (flow/syn_challenge.h). That RST is meant for Weir, so do not forward it to the target.
	 */
	if (packet->tcp_flags & TCP_RST && mode_accepts_proof(context, &scratch->packet))
		return refuse(scratch, REASON_SYN_CHALLENGED);
	if (yields_to_own_server(context, scratch))
		return refuse(scratch, REASON_LOCAL_TARGET);
	if (((is_syn(packet) || flow->flags & FLOW_REOPENING) && yield_to_newer_flow(context, scratch)) ||
	    (is_udp(packet) && end_udp_if_target_gone(scratch, flow, settings)))
		return without_confirmed_flow(scratch);
	if (must_defer_for_vlan(scratch))
		return STEP_DEFER;
	if (is_syn(packet))
		return track_syn(scratch, flow);
	return track_client_packet(context, scratch, flow, settings);
}

/*
 * Whether a target's reply belongs to a newer connection than "flow". This happens when the client reconnects from the
 * same port.
 */
static __always_inline bool reply_belongs_to_newer_flow(struct scratch *scratch, const struct flow *flow)
{
	const bool is_established = state_of(scratch->word) == FLOW_ESTABLISHED;
	const __u8 flags = flags_of(scratch->word);
	const struct flow *newer;

	/*
	 * An attacker can create a second flow by forging a SYN, and must not receive the open connection's data that
	 * way. So while the connection is open, only SYN-ACKs and RSTs go to the second flow.
	 */
	if ((is_established && !(flags & FLOW_REOPENING)) ||
	    !(flags & FLOW_CLOSED_BY_TARGET || scratch->packet.tcp_flags & (TCP_SYN | TCP_RST)))
		return false;
	newer = flow_at(flow_find(&scratch->entry, DIRECTION_REPLY, HALF_OPEN));
	/* After a client's RST, the new flow needs the SYN-ACK even from the same target, to finish its handshake. */
	return newer &&
	       (!is_established || flags & FLOW_RESET || mode_proxies_handshake(flow) || mode_is_single_use(newer));
}

/*
 * Handles a SYN-ACK on a flow that has already finished its handshake. The SYN-ACK is either a duplicate or part of a
 * new connection.
 */
static __always_inline enum step track_syn_ack(hook_context *context, struct scratch *scratch, const struct flow *flow)
{
	if (!(scratch->packet.tcp_flags & TCP_ACK))
		return STEP_TRANSLATE;
	/*
	 * A client may reuse its port to connect straight to the target, without the VIP. The target's replies then
	 * match the client's old flow, and would wrongly get the VIP as their source. End the old flow to prevent that.
	 */
	if (is_direct_reply(context, &scratch->packet)) {
		confirmed_change(scratch, ON_END, 0);
		return without_confirmed_flow(scratch);
	}
	/* The client has reconnected. Reuse the closing flow if possible. */
	if (flow->state == FLOW_CLOSING && !(flow->flags & FLOW_CLOSED_BY_TARGET) && !mode_reopens(flow, NULL))
		confirmed_change(scratch, ON_RESTART, 0);
	return STEP_TRANSLATE;
}

/*
 * Handles a target's reply on a PROXY protocol flow. This is part of the defense against forged PROXY headers; see
 * mode/proxy_guard.h.
 */
__noinline enum step guard_reply(hook_context *context, struct scratch *scratch)
{
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;
	struct packet *packet;

	if (!flow)
		return STEP_DEFER;
	packet = &scratch->packet;
	if (packet->tcp_flags & TCP_SYN) {
		if (!is_from_target(context, packet, flow->target))
			return refuse(scratch, REASON_HEADER_PENDING);
		if (is_direct_reply(context, packet))
			return STEP_TRACK_CONFIRMED_REPLY;
		/*
		 * An unexpected SYN-ACK may mean that the target has accepted a new connection, which has no PROXY
		 * header. Mark the flow as reset, so that the client cannot send a forged header.
		 */
		flow->seen = jiffies();
		confirmed_change(scratch, ON_CLOSE, FLOW_RESET);
		return refuse(scratch, REASON_HEADER_PENDING);
	}
	if (!(flow->flags & FLOW_RESET) || packet->tcp_flags & TCP_RST)
		return STEP_TRACK_CONFIRMED_REPLY;
	if (flow->flags & FLOW_CLOSED_BY_TARGET)
		return refuse(scratch, REASON_HEADER_PENDING);
	/*
	 * The flow is marked as reset, but that can be a false alarm. If this reply really came from the target, the
	 * connection is still alive. In that case, let track_data() clear the mark.
	 */
	return is_from_target(context, packet, flow->target) ? STEP_TRACK_CONFIRMED_REPLY : STEP_TRANSLATE;
}

/*
 * Updates an established flow for a reply from its target. A reply that looks forged is forwarded, but cannot close or
 * restart the flow.
 */
__noinline enum step track_confirmed_reply(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;
	struct packet *packet;

	if (!flow || must_defer_for_vlan(scratch))
		return STEP_DEFER;
	if (reply_belongs_to_newer_flow(scratch, flow))
		return without_confirmed_flow(scratch);
	if (mode_is_guarded(flow)) {
		enum step step = guard_reply(context, scratch);

		if (step != STEP_TRACK_CONFIRMED_REPLY)
			return step;
	}
	packet = &scratch->packet;
	if (!(packet->tcp_flags & (TCP_SYN | TCP_RST)))
		wake_if_silent(scratch, flow);
	if (!(packet->tcp_flags & TCP_SYN_FIN_RST)) {
		if (state_of(scratch->word) != FLOW_ESTABLISHED && !(flow->flags & FLOW_CLOSED_BY_TARGET) &&
		    mode_acknowledges_fin(context, packet, flow) && is_from_target(context, packet, flow->target))
			confirmed_change(scratch, ON_FLAGS, FLOW_CLOSED_BY_TARGET);
		if (!(flow->flags & ~FLOW_PROMOTED))
			probe_note_reply(flow, settings);
		track_data(scratch, flow, settings);
	} else if (!(packet->tcp_flags & (TCP_FIN | TCP_RST))) {
		if (is_from_target(context, packet, flow->target))
			return track_syn_ack(context, scratch, flow);
	} else if (is_from_target(context, packet, flow->target)) {
		wake_if_silent(scratch, flow);
		track_close(context, scratch, flow, DIRECTION_REPLY, settings);
	} else {
		flow->seen = jiffies();
	}
	return STEP_TRANSLATE;
}

#endif
