/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The steps of balance() that create a half-open flow for the listener in scratch->service.
 *
 * The Maglev table selects the flow's target. If that target is unusable for this client (see assignment_conflicts()),
 * Weir picks another target.
 */
#ifndef WEIR_OPEN_FLOW_H
#define WEIR_OPEN_FLOW_H

#include "assign_target.h"
#include "flow/port_reservation.h"
#include "select/pool.h"
#include "unconfirmed.h"

/* Long enough for a client's first retransmission of its SYN, which comes after 1 s. */
#define SYN_ACK_GRACE_SECONDS 2

/*
 * Initializes an entry as a new flow of this listener, from the flow's first packet. The entry's target must be
 * assigned already.
 */
static __always_inline void entry_begin(hook_context *context, const struct packet *packet, struct flow_entry *entry,
					const struct service *service, const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	if (is_udp(packet))
		flow->state = service->flags & SERVICE_PER_DATAGRAM ? FLOW_PER_DATAGRAM : FLOW_UDP_NEW;
	else
		flow->state = is_syn(packet) ? FLOW_SYN_SENT : FLOW_PICKED_UP;
	flow->seen = jiffies();
	flow->created = flow->seen;
	if (is_udp(packet))
		flow->udp_timeout = service->options.udp_timeout_sec * settings->hz;
	else
		flow->retries = is_syn(packet) ? service->retries << RETRIES_SHIFT : 0;
	flow->answered = 0;
	flow->syn_time = is_syn(packet) && settings->flags & SETTINGS_EVENTS ? microseconds() : 0;
	flow_set_proxy(flow, service->proxy);
	mode_begin(context, packet, entry);
}

/* Initializes scratch->entry as a new flow of scratch->service. Returns REASON_NONE, or the reason for a failure. */
static __always_inline enum reason flow_begin(hook_context *context, struct scratch *scratch,
					      const struct settings *settings)
{
	entry_begin(context, &scratch->packet, &scratch->entry, &scratch->service, settings);
	return mode_is_plain_listener(&scratch->service) ? REASON_NONE : mode_choose(context, scratch);
}

/*
 * Cancels the latency measurement of a handshake whose SYN was retransmitted. The SYN-ACK could answer either SYN, so
 * the result would be ambiguous (Karn's algorithm).
 */
static __always_inline void note_repeated_syn(struct flow_entry *entry)
{
	if (entry->flow.state == FLOW_SYN_SENT && entry->flow.syn_time) {
		entry->flow.syn_time = 0;
		record_write(entry, HALF_OPEN);
	}
}

/*
 * Whether the new flow duplicates an existing flow, for example because the client retransmitted its SYN. If so, loads
 * the existing flow into scratch->entry.
 */
__noinline bool find_repeated_open(struct scratch *scratch)
{
	if (!scratch || !(scratch->entry.states & HALF_OPEN))
		return false;
	scratch->shadow = scratch->entry;
	if (!record_read(&scratch->shadow, DIRECTION_FORWARD, existing_states(&scratch->entry.flow)))
		return false;
	if (!mode_repeats(&scratch->shadow.flow, &scratch->entry.flow)) {
		record_remove(&scratch->shadow, HALF_OPEN);
		return false;
	}
	scratch->entry = scratch->shadow;
	note_repeated_syn(&scratch->entry);
	return true;
}

/* Inserts a new flow and counts it. */
static __always_inline enum insert_result half_open_insert(struct flow_entry *entry)
{
	enum insert_result result = record_insert(entry);

	if (result == INSERT_EXISTS)
		note_repeated_syn(entry);
	if (result != INSERT_DONE)
		return result;
	if (is_in(PICKED_UP, entry->flow.state))
		count_reason(REASON_PICKED_UP);
	if (entry->flow.state == FLOW_SYN_SENT)
		count_flow_handshake(&entry->flow, HANDSHAKE_STARTED);
	return INSERT_DONE;
}

/* Tries to assign the flow to target "index". Returns true if the flow cannot use that target. */
static __always_inline bool assignment_conflicts(struct scratch *scratch, __u32 index)
{
	struct flow_entry *entry = &scratch->entry;
	const struct target *target = target_at(index);
	const struct flow *other;
	int id;

	if (!mode_reaches(scratch->service.flags, target, entry->flow.family) ||
	    !mode_can_answer(scratch->service.flags, target, entry->addresses.client))
		return true;
	entry_assign(entry, index, target);
	/*
	 * The same client port may already be connected to this target through another VIP. A target's replies do not
	 * contain the VIP, so Weir could not tell the two flows' replies apart.
	 */
	id = flow_find(entry, DIRECTION_REPLY, STATE(FLOW_ESTABLISHED));
	other = id < 0 ? NULL : flow_at(id);
	return other && !(other->vip == entry->flow.vip && other->vip_port == entry->flow.vip_port);
}

/*
 * Whether this packet may move its flow to another target. A TCP flow cannot move between its handshake and its
 * close. In a fragmented datagram, only the first fragment may move the flow.
 */
static __always_inline bool may_move(const struct packet *packet, const struct flow *flow)
{
	return !(packet->flags & PACKET_LATER_FRAGMENT) && !is_in(PICKED_UP, flow->state) &&
	       (flow->state != FLOW_GUEST || is_udp(packet) || is_closed_unseen(flow, flow_word(flow)));
}

/*
 * Whether the client may still receive the target's SYN-ACK. If so, the flow must keep its target even after a drain,
 * because another target would answer the client's ACK with an RST. The time limit lets a flow leave a dead target.
 */
static __always_inline bool is_recently_accepted(const struct flow *flow, const struct settings *settings)
{
	return flow->state == FLOW_SYN_RECEIVED &&
	       elapsed(flow->created, jiffies()) < SYN_ACK_GRACE_SECONDS * settings->hz;
}

/*
 * Handles a retransmission on a half-open flow, and decides whether to try another target. "chosen" is the target that
 * a new flow would get.
 */
__noinline enum step handle_repeated_open(struct scratch *scratch, __u32 chosen)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	struct packet *packet;
	bool movable, served, taken;

	if (!scratch)
		return STEP_DEFER;
	entry = &scratch->entry;
	packet = &scratch->packet;
	movable = may_move(packet, &entry->flow);
	served = entry->flow.target == chosen || is_recently_accepted(&entry->flow, settings) ||
		 may_serve(packet, entry->flow.target, is_udp(packet) ? SERVES_DATAGRAMS : SERVES_NEW);
	/*
	 * The client may already be connected to this target from the same port, through another VIP. The replies of
	 * both flows would look the same, so this flow needs another target.
	 */
	taken = movable && assignment_conflicts(scratch, entry->flow.target);
	if (served && !taken && !(entry->flow.answered & ANSWERED_DIRECT) &&
	    !is_retry_due(scratch, &entry->flow, settings))
		return STEP_TRACK_UNCONFIRMED_REQUEST;
	/*
	 * Set the drop reason to use if no other target is available. With REASON_NONE, the flow keeps its target.
	 *
	 * A conflicting direct connection (flow/direct.h) causes no drop, because it may have ended by now.
	 */
	scratch->reason = taken ? REASON_REPLY_TAKEN : served || !is_syn(packet) ? REASON_NONE : REASON_NO_TARGET;
	if (movable)
		return STEP_RESELECT;
	return scratch->reason ? STEP_REFUSE : STEP_TRACK_UNCONFIRMED_REQUEST;
}

/* Rate-limits new connections. A retransmission or a mid-stream packet does not count as new. */
static __always_inline enum reason check_limits(struct flow_entry *entry, const struct settings *settings)
{
	if (!has_rate_limits(settings) || is_in(PICKED_UP, entry->flow.state) ||
	    flow_find(entry, DIRECTION_FORWARD, HALF_OPEN) >= 0)
		return REASON_NONE;
	return limit_check_new(entry, mode_proxies_handshake(&entry->flow));
}

/*
 * Handles a packet for which no new flow can be opened. A non-SYN packet that belongs to an existing half-open flow is
 * forwarded to that flow's target. Any other packet is refused.
 */
static __always_inline enum step refuse_opening(struct scratch *scratch, enum reason reason)
{
	if (!is_syn(&scratch->packet) &&
	    record_read(&scratch->entry, DIRECTION_FORWARD, existing_states(&scratch->entry.flow)))
		return STEP_TRACK_UNCONFIRMED_REQUEST;
	return refuse(scratch, reason);
}

/*
 * Creates a half-open flow from scratch->entry.
 *
 * Conflicts with established flows are detected only later, because checking here would cost a lookup for every SYN of
 * a flood.
 */
__noinline enum step open_flow(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	enum reason reason;
	__u32 chosen;

	if (!scratch)
		return STEP_DEFER;
	entry = &scratch->entry;
	reason = assign_target(scratch) ?: flow_begin(context, scratch, settings);
	if (reason)
		return refuse_opening(scratch, reason);
	if ((mode_header_is_pending(&entry->flow) && !hook_sends_headers()) ||
	    !route_request(context, scratch, settings))
		return STEP_DEFER;
	if (mode_may_repeat_syn(&entry->flow))
		syn_save(context, &scratch->packet, entry);
	chosen = entry->flow.target;
	/* This removes a half-open flow that the packet replaces, so that the new flow is counted below. */
	if (mode_is_single_use(&entry->flow) && find_repeated_open(scratch))
		return handle_repeated_open(scratch, chosen);
	if (is_pooled(&scratch->service, settings) && !is_in(PICKED_UP, entry->flow.state) &&
	    flow_find(entry, DIRECTION_FORWARD, HALF_OPEN) < 0)
		pool_commit(&scratch->packet, &scratch->service, &scratch->choice, entry->flow.target);
	reason = check_limits(entry, settings);
	if (reason)
		return refuse_opening(scratch, reason);
	if (mode_translates_source(&entry->flow))
		return STEP_TAKE_PORT;
	switch (half_open_insert(entry)) {
	case INSERT_DONE:
		return mode_header_is_pending(&entry->flow) ? STEP_TRACK_HEADER : STEP_TRANSLATE;
	case INSERT_EXISTS:
		return handle_repeated_open(scratch, chosen);
	case INSERT_REPLY_TAKEN:
		scratch->reason = REASON_REPLY_TAKEN;
		return may_move(&scratch->packet, &entry->flow) ? STEP_RESELECT : STEP_REFUSE;
	default:
		return refuse_opening(scratch, REASON_NO_ROOM);
	}
}

/*
 * Tries to move the flow in scratch->entry to the target "index", and returns true on success. "skipped" packs the
 * 16-bit indices of two targets that must not be chosen.
 */
__noinline bool try_other_target(struct scratch *scratch, __u32 index, __u32 skipped, __u32 retries)
{
	return scratch && index != skipped >> 16 && index != (__u16)skipped && !was_tried(retries, index) &&
	       !assignment_conflicts(scratch, index) && flow_find(&scratch->entry, DIRECTION_REPLY, HALF_OPEN) < 0 &&
	       !limit_refuses_reselect(&scratch->entry);
}

/* Assigns the flow to a target that it has not tried yet. Returns false if none is usable. */
static __always_inline bool assign_other_target(struct scratch *scratch)
{
	int present, previous;
	__u32 retries;

	present = previous = scratch->entry.flow.target;
	retries = retries_of(&scratch->entry.flow);
	if (retries && scratch->service.flags & SERVICE_STORED) {
		/*
		 * Before searching for another target, try the one in the persistence table. Another connection of this
		 * client may have stored a working target there.
		 */
		int stored = persistent_target(&scratch->packet, &scratch->service, &scratch->choice);

		if (stored >= 0 && try_other_target(scratch, stored, present << 16 | present, retries))
			return true;
		search_by_client(&scratch->packet, &scratch->service, &scratch->choice);
	}
#pragma clang loop unroll(disable)
	for (int i = 0; i < OTHER_SLOTS + (retries ? OTHER_MEMBERS : 0); i++) {
		int target = nth_other_target(&scratch->choice, i);

		if (target < 0)
			return false;
		if (try_other_target(scratch, target, previous << 16 | present, retries))
			return true;
		previous = target;
	}
	return false;
}

/*
 * Stops retrying, because no target is left. During retries, Weir hides the targets' refusals from the client. After
 * this call, the next refusal is forwarded.
 */
static __always_inline void end_retries(struct flow_entry *entry)
{
	if (!(entry->flow.answered & ANSWERED_REFUSED))
		return;
	entry->flow.retries = 0;
	entry->flow.answered &= ~ANSWERED_REFUSED;
	record_write(entry, HALF_OPEN);
}

/* Counts a retry: the flow moves to another target, because its first target refused the SYN or did not answer. */
static __always_inline void count_retry(__u32 proxy, __u32 target, bool is_target_timeout)
{
	if (is_target_timeout)
		count_handshake(counters_of(target), proxy, target, HANDSHAKE_TIMED_OUT);
	count_reason(REASON_RETRIED);
}

/*
 * Reopens the flow with another target.
 *
 * If there is no other target, the packet is refused with scratch->reason. To keep the current target instead, set
 * scratch->reason to REASON_NONE before the call.
 */
__noinline enum step reselect_target(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	enum insert_result result;
	enum reason reason;

	if (!scratch)
		return STEP_DEFER;
	/* Leave the move to TC. If the new target needs a SYN challenge, XDP would remove the flow and then defer. */
	if (!hook_answers_refusals() && is_syn(&scratch->packet) && mode_translates_source(&scratch->entry.flow))
		return STEP_DEFER;
	scratch->shadow = scratch->entry;
	if (assign_other_target(scratch)) {
		/* Compute these after the search, or the verifier checks its loop for each combination of them. */
		const struct flow *before = &scratch->shadow.flow;
		const bool is_retry = is_retry_due(scratch, before, settings), was_silent = !before->answered;
		const __u32 retries = retries_after(before);

		if (is_retry && was_silent)
			report_failed_flow(&scratch->shadow, FAILURE_UNANSWERED, REASON_RETRIED);
		record_remove(&scratch->entry, HALF_OPEN);
		reason = flow_begin(context, scratch, settings);
		if (reason)
			return refuse(scratch, reason);
		if (is_retry) {
			scratch->entry.flow.retries = retries;
			count_retry(flow_proxy(&scratch->entry.flow), retries & TARGET_MASK,
				    was_silent && !began_during_move(before, settings));
		}
		if (mode_translates_source(&scratch->entry.flow))
			return STEP_TAKE_PORT;
		result = half_open_insert(&scratch->entry);
		if (result == INSERT_DONE || result == INSERT_EXISTS)
			return STEP_TRACK_UNCONFIRMED_REQUEST;
	}
	if (scratch->reason)
		return STEP_REFUSE;
	if (!record_read(&scratch->entry, DIRECTION_FORWARD, HALF_OPEN))
		return refuse(scratch, REASON_NO_ROOM);
	end_retries(&scratch->entry);
	return STEP_TRACK_UNCONFIRMED_REQUEST;
}

/* Inserts a flow that needs a NAT source port. The port is reserved first, so that no two flows get the same one. */
__noinline enum step take_port(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	enum insert_result result;
	int position;

	if (!scratch)
		return STEP_DEFER;
	position = mode_reserve_source(context, scratch, settings);
	if (position == NEEDS_PROOF && !hook_answers_refusals())
		refund_opening(scratch);
	if (position < 0)
		return refuse(scratch, position == NEEDS_PROOF ? REASON_SYN_CHALLENGED : REASON_NO_SOURCE_PORT);
	result = half_open_insert(&scratch->entry);
	port_publish(position, result == INSERT_DONE ? scratch->entry.id : NO_FLOW);
	return result == INSERT_DONE || result == INSERT_EXISTS ? STEP_TRACK_UNCONFIRMED_REQUEST :
								  refuse(scratch, REASON_NO_ROOM);
}

/*
 * Reports that a SYN or first datagram was refused. The SYN's sequence number is passed along, so that retransmissions
 * of the same SYN can be recognized.
 */
__noinline int report_refused_opening(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *tcp;

	if (!scratch || (!is_syn(&scratch->packet) && !is_udp(&scratch->packet)))
		return 0;
	tcp = is_udp(&scratch->packet) ? NULL : tcp_header(context, &scratch->packet);
	report_refusal(&scratch->entry, scratch->service.proxy, scratch->reason, tcp ? tcp->seq : 0);
	return 0;
}

#endif
