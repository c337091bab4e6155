/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The one pass, for both directions, both families and all hooks: of a packet that was parsed, find the flow or open one, and
 * send it by that. Read balance() first. A hook brings hook_context and its hook_ functions, and includes this file.
 */
#ifndef WEIR_PIPELINE_H
#define WEIR_PIPELINE_H

#include "promote.h"
#include "reject.h"
#include "verdict.h"

/*
 * What becomes of a known flow when its client's port opens a connection. One that the target has ended is replaced. Else the
 * SYN may be forged, and must not end or move the flow. It goes to the flow's target, if that takes connections. If not, or if
 * the flow is spliced or was silent for long, a target is chosen afresh, and the new connection stays half open beside it until its
 * handshake is complete; see yields(). 0: the SYN is handled as if there were no flow.
 */
static __always_inline int reopen(struct packet *packet, __u32 place, struct flow *flow,
				  const struct settings *settings, __u32 now)
{
	bool late = elapsed(flow->seen, now) > flow_timeout(settings, flow->state, IPPROTO_TCP);

	if (flow->flags & FLOW_OVER || (late && flow->state == FLOW_CLOSING)) {
		flow_finish(place, flow, 0, settings, now);
		return 0;
	}
	if (hook_calls()) /* sent again while another CPU confirmed it */
		return 1;
	if (flow->scales || !may_serve(packet, flow->target, late ? SERVES_AFRESH : SERVES_NEW)) {
		flow_flag(flow, FLOW_CONTESTED, 0);
		return 0;
	}
	flow_wake(place, flow, settings, now);
	if (flow->flags & FLOW_RESET && flow->state != FLOW_CLOSING)
		flow_restart(flow);
	flow->seen = now;
	return 1;
}

/* SYN, FIN and RST on the same flow, after follow(). 0 when it has ended. */
__noinline int follow_change(hook_context *context, struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	bool by_target, proven;
	struct flow *flow;
	__u32 place;

	if (!packet || !new || !settings)
		return 0;
	by_target = new->rewrite.direction == DIRECTION_REPLY;
	place = new->place;
	flow = flow_at(place);
	if (!flow)
		return 0;
	if (!by_target && is_opening(packet))
		return reopen(packet, place, flow, settings, now);
	if (!by_target && !(packet->tcp_flags & (TCP_FIN | TCP_RST)))
		return 1;
	proven = !by_target || is_from_target(context, packet, flow->target);
	if (!(packet->tcp_flags & (TCP_FIN | TCP_RST))) {
		/* A SYN-ACK: the target has nothing to do any more with the connection that its flow had carried. */
		if (flow->state == FLOW_CLOSING && !(flow->flags & FLOW_OVER) && packet->tcp_flags & TCP_ACK &&
		    proven && !flow->scales) /* no SYN passes by a spliced one: this is a late copy */
			flow_restart(flow);
		return 1;
	}
	if (!proven) {
		flow->seen = now;
		return 1;
	}
	if (by_target) /* a silent one ends like any other. The RST of a client may be forged, and wakes nothing. */
		flow_wake(place, flow, settings, now);
	else
		note_fin(context, packet, flow);
	flow_close(flow, by_target, packet->tcp_flags, by_target && takes_fin(context, packet, flow), settings, now);
	return 1;
}

/*
 * Whether a client's packet belongs to the connection that its port has begun anew, see reopen(). If it proves that one, the
 * earlier flow is over.
 */
__noinline int yields(hook_context *context, struct packet *packet, __u32 place, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	struct flow *flow = flow_at(place);

	if (!packet || !flow || !settings || !new || !(flow->flags & FLOW_CONTESTED || is_opening(packet)) ||
	    new->rewrite.direction != DIRECTION_FORWARD)
		return 0;
	if (is_for_sni(packet))
		return !HOOK_BINDS;
	if (is_opening(packet))
		return 0;
	if (!is_begun_anew(context, packet, now)) {
		if (flow_find(&new->entry, BY_VIP, HALF_OPEN, now) < 0)
			flow_flag(flow, 0, FLOW_CONTESTED);
		return 0;
	}
	if (!(packet->tcp_flags & TCP_RST))
		flow_finish(place, flow, 0, settings, now);
	return 1;
}

/*
 * Whether a client's datagrams leave the target that their flow has, because it is unhealthy, was removed, or its drain is over. Asked
 * once a second.
 */
__noinline int leaves_target(struct packet *packet, __u32 place, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	struct flow *flow = flow_at(place);

	if (!packet || !flow || !settings || !new || new->rewrite.direction != DIRECTION_FORWARD ||
	    hook_hides_tags(packet) ||
	    (flow->state != FLOW_SILENT && elapsed(flow->acknowledgment, now) < settings->hz))
		return 0;
	flow->acknowledgment = now;
	return !may_serve(packet, flow->target, SERVES_DATAGRAMS) && flow_finish(place, flow, 0, settings, now);
}

/*
 * Whether a flow that is not established has no say about a target's packet: it is over, and its target answers what the client has
 * begun since, from the same port through another VIP. As long as the target has not ended it, only a SYN-ACK or an RST is such an
 * answer: the rest may belong to the flow, and who has begun be a forger.
 */
static __always_inline bool is_past(const struct packet *packet, __u8 flags, struct scratch *new, __u32 now)
{
	return (flags & FLOW_OVER || packet->tcp_flags & (TCP_SYN | TCP_RST)) &&
	       flow_find(&new->entry, BY_TARGET, HALF_OPEN, now) >= 0;
}

/* Whether a packet may change its flow's state, so that its origin matters. */
static __always_inline bool is_telling(const struct packet *packet, __u8 state)
{
	return state != FLOW_ESTABLISHED || packet->tcp_flags & TCP_TELLING;
}

/*
 * What a packet does to the confirmed flow that stands at the place in the scratch memory. 0 if it must be handled as if there were none.
 */
__noinline int follow(hook_context *context, struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	__u32 direction, place;
	__u8 state, flags;
	struct flow *flow;
	bool forward, plain;

	if (!packet || !settings || !new)
		return 0;
	place = new->place;
	direction = new->rewrite.direction;
	flow = flow_at(place);
	if (!flow)
		return 0;
	forward = direction == DIRECTION_FORWARD;
	state = flow->state;
	flags = flow->flags;
	plain = !(packet->tcp_flags & TCP_TELLING);
	if (is_telling(packet, state) && hook_hides_tags(packet))
		return 0;
	if ((state != FLOW_ESTABLISHED || (flags & FLOW_CONTESTED && flow->scales)) && !forward &&
	    is_past(packet, flags, new, now))
		return 0;
	if (state == FLOW_SILENT && !(packet->tcp_flags & (TCP_SYN | TCP_RST)))
		flow_wake(place, flow, settings, now);
	/* The last acknowledgment of a flow that closes, after FIN of both sides: then the target has ended it too. */
	if (state != FLOW_ESTABLISHED && !forward && plain && !(flags & FLOW_OVER) &&
	    takes_fin(context, packet, flow) && is_from_target(context, packet, flow->target))
		flow_flag(flow, FLOW_OVER, 0);
	if (plain && elapsed(flow->seen, now) >= settings->hz) {
		flow_revive(flow);
		flow->seen = now;
	}
	return 1;
}

/*
 * Finds the confirmed flow of a packet, and fills the scratch memory with its place, what it makes of the packet, and the way from here.
 * 0: there is none.
 */
__noinline int known_find(hook_context *context, struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	const struct flow_addresses *addresses = NULL;
	struct scratch *new = scratch_find();
	__u32 direction = DIRECTION_FORWARD;
	int place = NOWHERE;
	struct flow *flow;

	if (!packet || !settings || !new)
		return 0;
	poison(new);
	if (!hook_is_egress(packet) && to_listener_port(&packet->key)) {
		entry_describe(&new->entry, packet->family, &packet->key, BY_VIP);
		home_fetch(settings, &new->entry);
		place = flow_find(&new->entry, BY_VIP, CONFIRMED, now);
	}
	if (place < 0 && from_target_port(&packet->key)) {
		direction = DIRECTION_REPLY;
		entry_describe(&new->entry, packet->family, &packet->key, BY_TARGET);
		home_fetch(settings, &new->entry);
		place = flow_find(&new->entry, BY_TARGET, CONFIRMED, now);
	}
	new->place = place;
	flow = place < 0 ? NULL : flow_at(place);
	if (!flow)
		return 0;
	if (packet->family == FAMILY_V6)
		addresses = addresses_at(place);
	rewrite_fill(&new->rewrite, flow, addresses, direction);
	if (!hook_is_egress(packet))
		route(context, packet, &new->rewrite, flow, settings, now);
	return flow_stays(flow, flow_word(&new->entry.flow), new->rewrite.address[0] + new->rewrite.port);
}

/* Finds or begins the flow of a packet that has no confirmed one; a reason why not, or an enum open_step. */
static __always_inline int open_either(hook_context *context, struct packet *packet, __u32 now, bool egress)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	bool found = false, shadows;
	int reason = REASON_NONE;

	if (!packet || !settings || !new || hook_hides_tags(packet))
		return REASON_NOT_SERVICE;
	new->place = NOWHERE;
	new->word = 0;
	shadows = !is_opening(packet) && has_shadows();
	if (from_target_port(&packet->key))
		found = open_reply(context, packet, settings, now, new) ||
			(shadows && promote_reply(context, packet, settings, now, new));
	if (found)
		return !HOOK_BINDS && is_binding(&new->entry.flow) ? OPEN_HELLO : REASON_NONE;
	if (egress || hook_is_egress(packet) || !to_listener_port(&packet->key) ||
	    cannot_be_vip(settings, packet->key.destination))
		return REASON_NOT_SERVICE;
	if (shadows)
		reason = promote_forward(context, packet, settings, now, new, &found);
	return reason || found ? reason : open_forward(context, packet, settings, now, new);
}

__noinline int open_flow(hook_context *context, struct packet *packet, __u32 now)
{
	return open_either(context, packet, now, false);
}

__noinline int open_leaving(hook_context *context, struct packet *packet, __u32 now)
{
	return open_either(context, packet, now, true);
}

/* Another target for a flow that is half open; without one it stays where it is, or is refused for this reason. */
static __always_inline int open_elsewhere(struct packet *packet, struct scratch *new, int otherwise, __u32 now)
{
	if (half_open_move(packet, now) || (!otherwise && record_read(&new->entry, BY_VIP, HALF_OPEN, now)))
		return OPEN_ON;
	return otherwise;
}

/*
 * A packet of TCP or UDP that was parsed. The steps follow each other here, so that each has the whole stack.
 * egress: known when this is compiled, so that the kernel need not verify there what only packets of clients come to.
 */
static __always_inline int balance(hook_context *context, struct packet *packet, bool egress)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	__u32 now = bpf_jiffies64();
	bool known, forward;
	int reason;

	if (!settings || !new || (!to_listener_port(&packet->key) && !from_target_port(&packet->key)))
		return hook_pass(REASON_NOT_SERVICE);
	known = known_find(context, packet, now);
	/* If another hook will handle the packet, its flow must not be changed here. */
	if (known && hook_leaves(packet, &new->rewrite.hop))
		return hook_pass(REASON_NONE);
	if (!known || (!egress && yields(context, packet, new->place, now)) ||
	    (!egress && packet->key.protocol == IPPROTO_UDP && leaves_target(packet, new->place, now)) ||
	    !follow(context, packet, now) ||
	    (packet->tcp_flags & TCP_TELLING && !follow_change(context, packet, now))) {
		reason = egress ? open_leaving(context, packet, now) : open_flow(context, packet, now);
		if (!egress && reason >= OPEN_ELSEWHERE)
			reason = open_elsewhere(packet, new, reason - OPEN_ELSEWHERE, now);
		if (!egress && reason == OPEN_ON)
			reason = open_on(context, packet, now);
		if (!HOOK_BINDS && reason == OPEN_HELLO)
			return HOOK_TO_HELLO;
		if (reason == OPEN_LEFT)
			return hook_pass(REASON_NONE);
		forward = new->rewrite.direction == DIRECTION_FORWARD;
		if (!reason && new->word && confirm(now) == CONFIRM_TAKEN &&forward)
			reason = REASON_REPLY_TAKEN;
		if (reason)
			return !egress && is_rejected(packet, reason) ? hook_reject(context, packet, reason) :
									refuse(reason);
	}
	return hook_send(context, packet, &new->rewrite, new->place, settings);
}

#endif
