/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The steps of balance() for packets of confirmed flows: find the flow, and track its state. */
#ifndef WEIR_CONFIRMED_H
#define WEIR_CONFIRMED_H

#include "flow/direct.h"
#include "output/reverse_path.h"
#include "select/members.h"
#include "unconfirmed.h"

/* Makes scratch->entry the key of the packet in hand for this direction, and returns the id of its confirmed flow. */
__noinline int confirmed_lookup(struct scratch *scratch, enum direction direction)
{
	const struct settings *settings = settings_find();
	const struct flow_bucket *bucket;
	struct flow_entry *entry;

	if (!scratch || !settings)
		return NO_FLOW;
	entry = &scratch->entry;
	mode_key(entry, scratch->packet.family, &scratch->packet.key, direction, settings);
	entry_survey(entry);
	if (!(entry->states & CONFIRMED))
		return NO_FLOW;
	bucket = entry->id >= 0 ? bucket_of(entry->id) : NULL;
	if (bucket && has_key(bucket, way_of(entry->id), entry, direction, CONFIRMED))
		return entry->id;
	return flow_search(entry, direction, CONFIRMED);
}

/* Fills scratch->rewrite from the confirmed flow that was found for scratch->entry. False if the record has been reused since. */
static __always_inline bool confirmed_read(struct scratch *scratch, const struct flow_bucket *bucket, __u32 id,
					   enum direction direction)
{
	const struct flow *flow = &bucket->flows[way_of(id)];
	__u64 word = flow_word(flow);

	bucket = load_after(word, bucket);
	scratch->word = word;
	mode_rewrite(&scratch->rewrite, &bucket->flows[way_of(id)], addresses_in(bucket, id), scratch->packet.family,
		     direction);
	return same_client(word, flow_word(&scratch->entry.flow)) &&
	       flow_is_unchanged(flow, word, rewrite_digest(&scratch->rewrite));
}

/* The next step for a packet that has no confirmed flow, or has just ended it. */
static __always_inline enum step without_confirmed_flow(struct scratch *scratch)
{
	scratch->id = NO_FLOW;
	if (hook_may_miss_tag(&scratch->packet))
		return STEP_DEFER;
	if (scratch->may_be_reply)
		return STEP_FIND_UNCONFIRMED_REPLY;
	return scratch->may_be_request ? STEP_FIND_UNCONFIRMED_REQUEST : refuse(scratch, REASON_NOT_SERVICE);
}

/* Finds the confirmed flow of a packet, with its rewrite and its next hop. */
__noinline enum step find_confirmed(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_bucket *bucket;
	enum direction direction;
	int id = NO_FLOW;

	if (!scratch || !settings)
		return STEP_DEFER;
	scratch->may_be_request = !hook_is_egress(&scratch->packet) && may_be_request(settings, &scratch->packet.key);
	scratch->may_be_reply = from_target_port(&scratch->packet.key);
	if (scratch->may_be_request)
		id = confirmed_lookup(scratch, DIRECTION_FORWARD);
	if (id < 0 && scratch->may_be_reply)
		id = confirmed_lookup(scratch, DIRECTION_REPLY);
	bucket = id < 0 ? NULL : bucket_of(id);
	direction = scratch->entry.direction;
	if (!bucket || !confirmed_read(scratch, bucket, id, direction))
		return without_confirmed_flow(scratch);
	scratch->id = id;
	if (direction == DIRECTION_FORWARD)
		route_to_target(context, scratch, settings);
	else
		route_to_client(context, scratch, &bucket->flows[way_of(id)], scratch->word, settings);
	if (must_defer_to_tc(&scratch->packet, &scratch->rewrite.hop))
		return STEP_DEFER;
	return direction == DIRECTION_FORWARD ? STEP_TRACK_CONFIRMED_REQUEST : STEP_TRACK_CONFIRMED_REPLY;
}

/* Applies an event to the confirmed flow of the packet in hand. Returns the state before, or FLOW_NONE if nothing changed. */
static __always_inline enum flow_state confirmed_change(const struct scratch *scratch, enum flow_event event,
							__u8 added)
{
	return flow_change(scratch->id, scratch->word, event, added);
}

/* A packet that may belong to another interface must not change a flow's state. TC sees its tag. */
static __always_inline bool needs_its_tag(const struct scratch *scratch)
{
	return (state_of(scratch->word) != FLOW_ESTABLISHED || scratch->packet.tcp_flags & TCP_SYN_FIN_RST) &&
	       hook_may_miss_tag(&scratch->packet);
}

static __always_inline void wake_if_silent(const struct scratch *scratch, const struct flow *flow)
{
	if (flow->state == FLOW_SILENT)
		confirmed_change(scratch, ON_ACTIVE, 0);
}

/* Notes a packet without SYN, FIN and RST, once a second. If it follows an RST, that was forged or a new connection has begun. */
static __always_inline void note_data(const struct scratch *scratch, struct flow *flow, const struct settings *settings)
{
	if (elapsed(flow->seen, jiffies()) < settings->hz)
		return;
	if (flow->flags & FLOW_RESET)
		confirmed_change(scratch, ON_DATA_AFTER_RST, 0);
	flow->seen = jiffies();
}

/* Applies a FIN or an RST. */
static __always_inline void note_close(hook_context *context, const struct scratch *scratch, struct flow *flow,
				       enum direction direction, const struct settings *settings)
{
	struct closing closing = mode_close(context, &scratch->packet, flow, direction);
	struct target_counters *counters;

	flow->seen = jiffies(); /* before the state, or expiry would apply the shorter timeout to the earlier time */
	if (confirmed_change(scratch, closing.event, closing.flags) != FLOW_ESTABLISHED ||
	    closing.event != ON_TARGET_RST || elapsed(flow->created, jiffies()) > settings->hz)
		return;
	counters = counters_of(flow->target);
	if (counters)
		counters->early_resets++;
}

/*
 * Handles a SYN on a confirmed flow. If the target has closed the flow, the SYN replaces it. Otherwise the SYN may be forged, and must
 * neither end nor move the flow. It goes to the flow's target if that still takes connections. If not, it opens a half-open flow beside
 * this one, which replaces it only when its handshake is complete: see is_superseded().
 */
static __always_inline enum step reopen(struct scratch *scratch, struct flow *flow, const struct settings *settings)
{
	bool is_stale = elapsed(flow->seen, jiffies()) > flow_timeout(settings, flow->state, IPPROTO_TCP);

	if (flow->flags & FLOW_CLOSED_BY_TARGET || (is_stale && flow->state == FLOW_CLOSING)) {
		confirmed_change(scratch, ON_END, 0);
		return without_confirmed_flow(scratch);
	}
	if (hook_made_syn()) /* it was sent again while another CPU confirmed its flow */
		return STEP_TRANSLATE;
	if (mode_proxies_handshake(flow) ||
	    !may_serve(&scratch->packet, flow->target, is_stale ? SERVES_IF_SELECTED : SERVES_NEW)) {
		confirmed_change(scratch, ON_FLAGS, FLOW_REOPENING);
		return without_confirmed_flow(scratch);
	}
	wake_if_silent(scratch, flow);
	if (flow->flags & FLOW_RESET && flow->state != FLOW_CLOSING)
		confirmed_change(scratch, ON_RESTART, 0);
	flow->seen = jiffies();
	return STEP_TRANSLATE;
}

/* Whether a SYN, or a request on a flow with FLOW_REOPENING, belongs to a newer connection. If it proves that one, the flow ends. */
__noinline bool is_superseded(hook_context *context, struct scratch *scratch)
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

/* Ends a UDP flow whose target is unhealthy, removed, or at the end of its drain. This is checked once a second. */
static __always_inline bool udp_leaves_target(struct scratch *scratch, struct flow *flow,
					      const struct settings *settings)
{
	if (hook_may_miss_tag(&scratch->packet) ||
	    (flow->state != FLOW_SILENT && elapsed(flow->target_checked, jiffies()) < settings->hz))
		return false;
	flow->target_checked = jiffies();
	return !may_serve(&scratch->packet, flow->target, SERVES_DATAGRAMS) && confirmed_change(scratch, ON_END, 0);
}

__noinline enum step track_confirmed_request(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;
	const struct packet *packet;

	if (!flow || !settings)
		return STEP_DEFER;
	packet = &scratch->packet;
	if (((is_syn(packet) || flow->flags & FLOW_REOPENING) && is_superseded(context, scratch)) ||
	    (is_udp(packet) && udp_leaves_target(scratch, flow, settings)))
		return without_confirmed_flow(scratch);
	if (needs_its_tag(scratch))
		return STEP_DEFER;
	if (is_syn(packet))
		return reopen(scratch, flow, settings);
	if (!(packet->tcp_flags & (TCP_SYN | TCP_RST))) /* these may be forged, and wake nothing */
		wake_if_silent(scratch, flow);
	if (packet->tcp_flags & (TCP_FIN | TCP_RST))
		note_close(context, scratch, flow, DIRECTION_FORWARD, settings);
	else if (!(packet->tcp_flags & TCP_SYN))
		note_data(scratch, flow, settings);
	return STEP_TRANSLATE;
}

/*
 * Whether a reply on a flow that is ending belongs to a connection that the client's port has opened since, to the same target. Until
 * the target has closed the flow, only a SYN-ACK or an RST does: other packets may be the flow's, and the new SYN may be forged.
 */
static __always_inline bool reply_belongs_to_newer_flow(struct scratch *scratch, const struct flow *flow)
{
	const __u8 flags = flags_of(scratch->word);

	if (state_of(scratch->word) == FLOW_ESTABLISHED && !(flags & FLOW_REOPENING && mode_proxies_handshake(flow)))
		return false;
	return (flags & FLOW_CLOSED_BY_TARGET || scratch->packet.tcp_flags & (TCP_SYN | TCP_RST)) &&
	       flow_find(&scratch->entry, DIRECTION_REPLY, HALF_OPEN) >= 0;
}

/* A target that sends a SYN-ACK has forgotten the connection that the flow carried, unless this is a retransmission. */
static __always_inline enum step track_syn_ack(hook_context *context, struct scratch *scratch, const struct flow *flow)
{
	if (!(scratch->packet.tcp_flags & TCP_ACK))
		return STEP_TRANSLATE;
	if (is_direct_reply(context, &scratch->packet)) {
		confirmed_change(scratch, ON_END, 0);
		return without_confirmed_flow(scratch);
	}
	/* No SYN passes on a flow whose handshake was proxied. */
	if (flow->state == FLOW_CLOSING && !(flow->flags & FLOW_CLOSED_BY_TARGET) && !mode_proxies_handshake(flow))
		confirmed_change(scratch, ON_RESTART, 0);
	return STEP_TRANSLATE;
}

/* Only a packet that is proven to be the target's closes or restarts a flow. The others are just translated. */
__noinline enum step track_confirmed_reply(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow *flow = scratch ? flow_at(scratch->id) : NULL;
	struct packet *packet;

	if (!flow || !settings || needs_its_tag(scratch))
		return STEP_DEFER;
	if (reply_belongs_to_newer_flow(scratch, flow))
		return without_confirmed_flow(scratch);
	packet = &scratch->packet;
	if (!(packet->tcp_flags & (TCP_SYN | TCP_RST)))
		wake_if_silent(scratch, flow);
	if (!(packet->tcp_flags & TCP_SYN_FIN_RST)) {
		if (state_of(scratch->word) != FLOW_ESTABLISHED && !(flow->flags & FLOW_CLOSED_BY_TARGET) &&
		    mode_acknowledges_fin(context, packet, flow) && is_from_target(context, packet, flow->target))
			confirmed_change(scratch, ON_FLAGS, FLOW_CLOSED_BY_TARGET);
		note_data(scratch, flow, settings);
	} else if (!(packet->tcp_flags & (TCP_FIN | TCP_RST))) {
		if (is_from_target(context, packet, flow->target))
			return track_syn_ack(context, scratch, flow);
	} else if (is_from_target(context, packet, flow->target)) {
		wake_if_silent(scratch, flow);
		note_close(context, scratch, flow, DIRECTION_REPLY, settings);
	} else {
		flow->seen = jiffies();
	}
	return STEP_TRANSLATE;
}

#endif
