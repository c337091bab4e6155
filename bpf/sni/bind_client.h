/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Delayed binding, see bind.h: the packets of clients. Each step returns a verdict, or BIND_ON. */
#ifndef WEIR_SNI_BIND_CLIENT_H
#define WEIR_SNI_BIND_CLIENT_H

#include "flow/shadow.h"
#include "sni/bind.h"

/* Whether a SYN with this cookie is a late copy of one that has had its hello. Nothing is written, so it takes no lock. */
__noinline int is_late_syn(struct flow_key *key, __u32 cookie)
{
	__u32 hash = ends_hash(key, 0);
	const struct hello *hello = hello_at(hash, hello_find(key, hash));
	const struct hello_scratch *work = hello_scratch_find();

	return hello && work && hello->cookie == cookie && hello->first == work->in.sequence + 1;
}

/*
 * A SYN may be forged, and ends no flow. But from now on the packets of its ends come here, until one has the cookie or shows that the
 * flow goes on.
 */
static __always_inline void contest(struct flow_entry *entry, struct flow_key *key, __u32 cookie)
{
	int id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED | GUESTS | SHADOWED);
	struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow || is_late_syn(key, cookie))
		return;
	if (is_in(CONFIRMED, flow->state)) {
		flow_change(id, flow_word(&entry->flow), ON_FLAGS, FLOW_REOPENING);
	} else if (record_peek(entry, DIRECTION_FORWARD, GUESTS | SHADOWED)) {
		entry_apply(entry, ON_FLAGS, FLOW_REOPENING);
		record_write(entry, GUESTS | SHADOWED);
	}
}

__noinline int source_is_limited(enum limit_action ask)
{
	const struct settings *settings = settings_find();
	const struct scratch *scratch = scratch_find();

	return settings && scratch && settings->flags & SETTINGS_LIMIT_SOURCES &&
	       !limit_source(&scratch->entry, settings, ask);
}

/* Answers a SYN, with the options that can be kept whatever the target says: no timestamps, no ECN, no Fast Open. */
__noinline int bind_greet(hook_context *context, struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();

	if (!packet || !settings || !work || !scratch || !may_answer(context, packet) ||
	    !segment_is_sound(context, packet))
		return drop(REASON_HELLO_DROPPED);
	if (source_is_limited(LIMIT_PEEK))
		return drop(REASON_SOURCE_LIMITED);
	work->out = (struct segment){
		.sequence = cookie_make(&packet->key, &work->in, settings),
		.acknowledgment = work->in.sequence + 1,
		.flags = TCP_SYN | TCP_ACK,
		.window = HELLO_ROOM,
		.mss = min_u32(mss_offered(work->proxy, packet->family, settings, now),
			       mss_of(interface_mtu(context, packet->interface), packet->family)),
		.scale = work->in.scale == NO_SCALE ? NO_SCALE : SPLICE_SCALE,
		.sack = work->in.sack,
	};
	contest(&scratch->entry, &packet->key, work->out.sequence);
	return segment_answer(context, packet, REASON_SYN_ANSWERED);
}

/* Acknowledges what has come without a gap; from then on it is this host's to deliver. */
static __always_inline int bind_acknowledge(hook_context *context, struct packet *packet, struct hello *hello,
					    struct hello_scratch *work)
{
	__u32 room = HELLO_ROOM - hello->spans[0].to;

	hello->owed = hello->spans[0].to;
	work->out = (struct segment){
		.sequence = hello->cookie + 1,
		.acknowledgment = hello->first + hello->owed,
		.flags = TCP_ACK,
		.window = cookie_scale(hello->cookie) == NO_SCALE ? room : (room >> SPLICE_SCALE) + 1,
	};
	return segment_answer(context, packet, REASON_HELLO_TAKEN);
}

/* Tells the client of the segment in the scratch memory that it gets no target. */
static __always_inline int bind_reset(hook_context *context, struct packet *packet, struct hello_scratch *work,
				      __u32 reason)
{
	work->out = (struct segment){ .sequence = work->in.acknowledgment, .flags = TCP_RST };
	return segment_answer(context, packet, reason);
}

/* Makes the packet the client's SYN. The route is looked up each time: it may have changed. */
__noinline int bind_call(hook_context *context, struct hello *hello, __u32 now)
{
	const struct settings *settings = settings_find();
	struct hello_scratch *work = hello_scratch_find();
	__u32 scale;

	if (!hello || !settings || !work)
		return drop(REASON_REWRITE_FAILED);
	work->routed = hello->outcome == HELLO_ROUTED && sni_route_find(hello);
	hello->route = work->routed ? route_hash(&work->name) : 0;
	if (hello->stage == STAGE_READING) {
		count_hello(hello->proxy,
			    hello->outcome == HELLO_ROUTED && !work->routed ? HELLO_UNKNOWN_NAME : hello->outcome);
		hello_enter(hello, STAGE_CALLING, now);
	}
	hello_back_off(hello, settings->hz, settings, now);
	earlier_finish(hello);
	scale = cookie_scale(hello->cookie);
	work->out = (struct segment){
		.sequence = hello->first - 1,
		.flags = TCP_SYN,
		.window = min_u32(hello->window << (scale == NO_SCALE ? 0 : scale), 0xffff),
		.mss = cookie_mss(hello->cookie),
		.scale = scale,
		.sack = !!(hello->cookie & COOKIE_SACK),
	};
	work->calling = true;
	return segment_write(context, &hello->arrival, &work->out, false, NULL) ? BIND_ON : drop(REASON_REWRITE_FAILED);
}

static __always_inline int bind_read(hook_context *context, struct packet *packet, struct hello *hello,
				     struct hello_scratch *work, const struct settings *settings, __u32 now)
{
	int outcome = hello_read(hello);
	bool spoke = hello->spans[0].to || hello->spans[1].to;

	if (work->in.length)
		hello_wait(hello, hello->since + READING_SECONDS * settings->hz);
	if (outcome < 0 && (hello->fin == hello->spans[0].to + 1 || is_due(hello->due, now)))
		outcome = spoke ? HELLO_INCOMPLETE : HELLO_SILENT;
	if (outcome < 0)
		return work->in.length ? bind_acknowledge(context, packet, hello, work) : bind_take();
	hello->outcome = outcome;
	return bind_call(context, hello, now);
}

/* A segment of a hello's client. */
__noinline int bind_hear(hook_context *context, struct packet *packet, struct hello *hello, __u32 now)
{
	const struct settings *settings = settings_find();
	struct hello_scratch *work = hello_scratch_find();

	if (!packet || !hello || !settings || !work)
		return BIND_ON;
	if (hello->stage == STAGE_OVER)
		return hello->reset && !(work->in.flags & TCP_RST) ?
			       bind_reset(context, packet, work, REASON_CONNECTION_UNKNOWN) :
			       BIND_ON;
	if (work->in.flags & TCP_RST) {
		bool called = hello->stage != STAGE_READING;

		hello_end(hello, HELLO_ABANDONED);
		return called ? BIND_ON : bind_take();
	}
	if (hello->stage == STAGE_OWING && !is_due(hello->due, now))
		return BIND_ON;
	if (!segment_is_sound(context, packet) || !hello_keep(context, hello, &work->in))
		return drop(REASON_HELLO_DROPPED);
	arrival_note(context, packet, &hello->arrival);
	hello->window = work->in.window;
	if (hello->stage == STAGE_READING)
		return bind_read(context, packet, hello, work, settings, now);
	if (!is_due(hello->due, now))
		return bind_take();
	if (is_due(hello->since + settings->syn_timeout, now)) {
		hello_end(hello, HELLO_ABANDONED);
		hello->reset = true;
		return bind_reset(context, packet, work, REASON_TARGET_SILENT);
	}
	if (hello->stage == STAGE_CALLING)
		return bind_call(context, hello, now);
	hello_back_off(hello, settings->hz / REPLAYS_A_SECOND, settings, now);
	hello_replay(context, hello, mss_default(packet->family)); /* they may have been too large for the path */
	return bind_take();
}

/* Whether a segment is of this hello's connection, and not of an earlier or later one with the same ends. */
static __always_inline bool is_of_hello(const struct hello *hello, const struct segment *segment)
{
	return segment->sequence - hello->first <= HELLO_ROOM + 1 && !(segment->flags & TCP_SYN) &&
	       (segment->flags & TCP_RST || (segment->flags & TCP_ACK && segment->acknowledgment == hello->cookie + 1));
}

/* Whether any other segment is dropped. Behind the target's answer that is its to judge, but an RST would end the half-open flow. */
static __always_inline bool keeps_out(const struct hello *hello, const struct segment *segment)
{
	return hello->stage == STAGE_OWING ? segment->flags & TCP_RST : hello->stage != STAGE_OVER;
}

/* What a segment without a hello is. */
enum stranger {
	STRANGER_OTHER,
	STRANGER_NEW, /* the first of a connection */
	STRANGER_EARLY, /* may have overtaken that. Too little is proven to keep it */
};

/* Whether a flow's target may answer a segment of the next connection by an RST, which the client would believe. */
static __always_inline bool may_be_forgotten(const struct flow *flow)
{
	return flow->state == FLOW_CLOSING || flow->state == FLOW_GUEST_CLOSING || flow->flags & FLOW_RESET;
}

__noinline int stranger_examine(struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();
	struct flow *flow;
	__u32 distance;
	int id;

	if (!packet || !settings || !work || !scratch || (work->in.flags & (TCP_SYN | TCP_RST | TCP_ACK)) != TCP_ACK)
		return STRANGER_OTHER;
	distance = cookie_distance(&packet->key, &work->in, settings);
	id = flow_find(&scratch->entry, DIRECTION_FORWARD,
		       distance ? CONFIRMED | HALF_OPEN | SHADOWED : CONFIRMED | GUESTS);
	flow = id < 0 ? NULL : flow_at(id);
	if (!distance) /* without a SYN since, it is the cookie of that very flow */
		return flow && is_spliced(flow) && !(flow->flags & FLOW_REOPENING) ? STRANGER_OTHER : STRANGER_NEW;
	/* Of one that has begun to end, last packets may still come behind the SYN of the next. */
	if (flow && flow->flags == FLOW_REOPENING && distance > HELLO_ROOM)
		flow_change(id, flow_word(&scratch->entry.flow), ON_REOPENING_ENDED, 0);
	if (flow && !(flow->flags & FLOW_REOPENING && may_be_forgotten(flow)))
		return STRANGER_OTHER;
	return distance <= HELLO_ROOM ? STRANGER_EARLY : STRANGER_OTHER;
}

/* As earlier_finish(), for the records that are not confirmed here. A peer's would be promoted by the target's next packet. */
static __always_inline void earlier_forget(struct hello *hello, struct flow_entry *entry)
{
	if (record_peek(entry, DIRECTION_FORWARD, GUESTS | SHADOWED)) {
		if (entry->flow.state != FLOW_SHADOWED || shadow_resolve_target(entry))
			hello->earlier_target = entry->flow.target + 1;
		record_remove(entry, SHADOWED);
	}
	record_remove(entry, HALF_OPEN);
}

/* Gives a connection its hello. Returns the way. */
__noinline int bind_begin(hook_context *context, struct packet *packet, __u32 way, __u32 now)
{
	const struct settings *settings = settings_find();
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();
	struct hello *hello;

	if (!packet || !settings || !work || !scratch)
		return HELLO_WAYS;
	hello = hello_take(work->hash, way, work->in.acknowledgment - 1);
	if (!hello)
		return HELLO_WAYS;
	arrival_note(context, packet, &hello->arrival);
	hello->first = work->in.sequence;
	hello->window = work->in.window;
	hello->proxy = work->proxy;
	hello->since = now;
	hello_wait(hello, now + SILENCE_SECONDS * settings->hz);
	earlier_finish(hello);
	earlier_forget(hello, &scratch->entry);
	if (packet->transport ==
	    packet->network + answer_header_length(packet)) /* a plain one can become any segment */
		tick_start(context, settings, now);
	return hello->way;
}

/* Any segment but a SYN, under the lock of its set. */
static __always_inline int bind_client(hook_context *context, struct packet *packet, struct hello_scratch *work,
				       struct scratch *scratch, __u32 now)
{
	__u32 way = hello_find(&packet->key, work->hash);
	struct hello *hello = hello_at(work->hash, way);
	int stranger;

	if (hello && hello->stage == STAGE_OWING && work->in.flags & TCP_FIN)
		hello->closed |= FLOW_FIN_CLIENT;
	if (!hello || !is_of_hello(hello, &work->in)) {
		stranger = work->has_sni ? stranger_examine(packet) : STRANGER_OTHER;
		if (stranger != STRANGER_NEW && !hello && hello_is_lost(work->hash, &work->in)) {
			record_remove(&scratch->entry, HALF_OPEN); /* or its timeout would count against the target */
			return bind_reset(context, packet, work, REASON_CONNECTION_UNKNOWN);
		}
		if (stranger != STRANGER_NEW)
			return stranger == STRANGER_EARLY || (hello && keeps_out(hello, &work->in)) ?
				       drop(REASON_HELLO_DROPPED) :
				       BIND_ON;
		if (source_is_limited(LIMIT_TAKE))
			return drop(REASON_SOURCE_LIMITED);
		hello = hello_at(work->hash, bind_begin(context, packet, way, now));
	}
	return hello ? bind_hear(context, packet, hello, now) : drop(REASON_HELLO_DROPPED);
}

#endif
