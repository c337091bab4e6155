/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles the client's packets in SNI routing. This host accepts the connection, reads the TLS server name, and then
 * chooses a target; see bind.h. In all functions, scratch->entry holds the packet's addresses and ports.
 */
#ifndef WEIR_SNI_BIND_CLIENT_H
#define WEIR_SNI_BIND_CLIENT_H

#include "flow/shadow.h"
#include "select/access.h"
#include "sni/bind.h"
#include "sni/offer.h"
#include "sni/route_mark.h"
#include "sni/tick.h"

__noinline bool is_source_limited(struct scratch *scratch, enum limit_action action)
{
	const struct settings *settings = settings_find();

	return scratch && settings->flags & SETTINGS_LIMIT_SOURCES && !limit_source(&scratch->entry, settings, action);
}

/* Whether this SYN is a late duplicate from a completed handshake. Needs no lock. */
__noinline bool is_duplicate_syn(struct hello_scratch *binding)
{
	const struct hello *hello;
	__u32 hash;

	if (!binding)
		return false;
	hash = tuple_hash(&binding->arrival.key, 0);
	hello = hello_at(hash, hello_find(&binding->arrival.key, hash));
	return hello && hello->cookie == binding->out.sequence && hello->first == binding->in.sequence + 1;
}

/*
 * Notes that a client has sent a new SYN on an existing flow. Weir does not end the flow yet, because the SYN may be
 * forged.
 */
static __always_inline void flag_reopening(struct flow_entry *entry, struct hello_scratch *binding)
{
	int id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED | GUESTS | SHADOWED);
	struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow || is_duplicate_syn(binding))
		return;
	if (is_in(CONFIRMED, flow->state)) {
		flow_change(id, flow_word(&entry->flow), ON_FLAGS, FLOW_REOPENING);
	} else if (record_peek(entry, DIRECTION_FORWARD, GUESTS | SHADOWED)) {
		entry_apply(entry, ON_FLAGS, FLOW_REOPENING);
		record_write(entry, GUESTS | SHADOWED);
	}
}

/*
 * Answers a SYN with a SYN cookie. Timestamps, ECN and Fast Open are never offered, because the target, which is not
 * known yet, might not support them.
 */
__noinline enum bind_step answer_syn(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	const struct target_options *learnt;
	struct packet *packet;

	if (!scratch || !binding)
		return BIND_DROP;
	packet = &scratch->packet;
	learnt = target_options_of(binding->proxy, packet->family);
	if (!learnt || !may_answer(context, packet) || !has_valid_checksum(context, packet))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	if (binding->flags & SERVICE_MAY_DENY && is_denied(packet, listener_find(packet)))
		return bind_drop(binding, REASON_DENIED);
	if (is_source_limited(scratch, LIMIT_PEEK))
		return bind_drop(binding, REASON_SOURCE_LIMITED);
	binding->in.sack &= offers_sack(learnt, settings);
	binding->out = (struct segment){
		.acknowledgment = binding->in.sequence + 1,
		.flags = TCP_SYN | TCP_ACK,
		.window = HELLO_ROOM,
		.mss = offered_mss(learnt, packet->family, settings),
		.scale = binding->in.scale == NO_SCALE ? NO_SCALE : SPLICE_SCALE,
		.sack = binding->in.sack,
	};
	binding->out.sequence = cookie_make(&packet->key, &binding->in, cookie_period(binding->timeout, settings));
	binding->out.mss = min_u32(binding->out.mss, mss_of(interface_mtu(context, packet->interface), packet->family));
	flag_reopening(&scratch->entry, binding);
	return bind_answer(binding, REASON_SYN_ANSWERED);
}

/*
 * Sends the client an ACK for the data received so far, up to the first gap. From now on Weir is responsible for
 * delivering that data, because the client will not retransmit it.
 */
static __always_inline enum bind_step acknowledge(struct hello *hello, struct hello_scratch *binding)
{
	__u32 room = HELLO_ROOM - hello->spans[0].to;

	hello->owed = hello->spans[0].to;
	binding->out = (struct segment){
		.sequence = hello->cookie + 1,
		.acknowledgment = hello->first + hello->owed,
		.flags = TCP_ACK,
		.window = cookie_scale(hello->cookie) == NO_SCALE ? room : (room >> SPLICE_SCALE) + 1,
	};
	return bind_answer(binding, REASON_HELLO_TAKEN);
}

/*
 * Whether a segment belongs to this pending connection. Checks the sequence numbers, because the client may reuse the
 * same addresses and ports for another connection.
 */
static __always_inline bool belongs_to(const struct hello *hello, const struct segment *segment)
{
	return segment->sequence - hello->first <= HELLO_ROOM + 1 && !(segment->flags & TCP_SYN) &&
	       (segment->flags & TCP_RST || (segment->flags & TCP_ACK && segment->acknowledgment == hello->cookie + 1));
}

/* Whether a segment is a TCP keepalive (RFC 9293 section 3.8.4) from a client that has not sent its server name yet. */
static __always_inline bool is_keepalive(const struct hello *hello, const struct segment *segment)
{
	return hello->stage == STAGE_READING && is_plain_ack(segment) && segment->length <= 1 &&
	       segment->sequence + 1 == hello->first + hello->owed && segment->acknowledgment == hello->cookie + 1 &&
	       !(segment->flags & (TCP_FIN | TCP_PSH));
}

/*
 * Whether to drop a stray segment, that is, one with unexpected sequence numbers. Such segments are dropped only while
 * they could disturb the connection's setup.
 */
static __always_inline bool blocks_foreign(const struct hello *hello, const struct segment *segment)
{
	return hello->stage == STAGE_REPLAYING ? segment->flags & TCP_RST : hello->stage != STAGE_DONE;
}

/* The result of checking the SYN cookie in a segment from an unknown connection. */
enum cookie_match {
	COOKIE_NONE,
	COOKIE_FIRST_SEGMENT, /* the cookie is valid, and the segment opens a new connection */
	/*
	 * The cookie looks valid, but this is not the client's first segment, so Weir drops it. To keep cookies hard to
	 * forge, only the exact first sequence number may open a connection. Accepting a range of N sequence numbers
	 * would make a forger's guess N times as likely to succeed.
	 */
	COOKIE_LATER_SEGMENT,
};

/*
 * Whether the target may already have closed its socket.
 *
 * If so, a segment from the same client port may belong to a new connection. Do not forward that segment on the old
 * flow: the target would answer with an RST.
 */
static __always_inline bool target_may_have_closed(const struct flow *flow)
{
	return flow->state == FLOW_CLOSING || flow->state == FLOW_GUEST_CLOSING || flow->flags & FLOW_RESET;
}

__noinline enum cookie_match match_cookie(struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	struct flow *flow;
	__u32 offset;
	int id;

	if (!scratch || !binding || !(binding->flags & SERVICE_SNI) || !is_plain_ack(&binding->in))
		return COOKIE_NONE;
	offset = cookie_offset(&scratch->packet.key, &binding->in, cookie_period(binding->timeout, settings));
	id = flow_find(&scratch->entry, DIRECTION_FORWARD,
		       offset ? CONFIRMED | HALF_OPEN | SHADOWED : CONFIRMED | GUESTS);
	flow = id < 0 ? NULL : flow_at(id);
	/*
	 * Offset 0 means the client's first segment, with a valid SYN cookie. If an SNI-routed flow already exists, the
	 * segment is only a retransmission, unless the client is reconnecting (FLOW_REOPENING).
	 */
	if (!offset)
		return flow && is_spliced(flow) && !(flow->flags & FLOW_REOPENING) ? COOKIE_NONE : COOKIE_FIRST_SEGMENT;
	/*
	 * A segment without a valid cookie shows that the client is still using its old connection. So cancel the
	 * pending reconnect. Do not cancel it after a FIN or RST, because the segment may just be late.
	 */
	if (flow && flow->flags == FLOW_REOPENING && offset > HELLO_ROOM)
		flow_change(id, flow_word(&scratch->entry.flow), ON_REOPENING_ENDED, 0);
	if (flow && !(flow->flags & FLOW_REOPENING && target_may_have_closed(flow)))
		return COOKIE_NONE;
	/* A deleted connection's segment can pass the cookie check by chance, and must still cause the RSTs. */
	return offset <= HELLO_ROOM && !was_just_deleted(&scratch->entry, settings) ? COOKIE_LATER_SEGMENT :
										      COOKIE_NONE;
}

/* Finds the connection that a client's segment belongs to. Not used for SYNs. */
__noinline enum bind_step match_client(struct scratch *scratch, struct hello_scratch *binding)
{
	struct hello *hello = current_hello(binding);
	enum cookie_match match;

	if (!scratch || !binding)
		return BIND_DROP;
	if (hello && hello->stage == STAGE_REPLAYING && binding->in.flags & TCP_FIN)
		hello->closed |= FLOW_FIN_CLIENT;
	if (hello && is_keepalive(hello, &binding->in))
		return acknowledge(hello, binding);
	if (hello && belongs_to(hello, &binding->in))
		return BIND_RECEIVE;
	match = match_cookie(scratch, binding);
	if (match == COOKIE_FIRST_SEGMENT)
		return is_source_limited(scratch, LIMIT_TAKE) ? bind_drop(binding, REASON_SOURCE_LIMITED) :
								BIND_OPEN_HELLO;
	if (!hello && was_evicted(binding->hash, &binding->in)) {
		/* Remove the half-open flow too, or it would time out and count as a target failure. */
		record_remove(&scratch->entry, HALF_OPEN);
		return bind_reset(binding, REASON_CONNECTION_UNKNOWN);
	}
	if (match == COOKIE_LATER_SEGMENT || (hello && blocks_foreign(hello, &binding->in)))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	return BIND_BALANCE;
}

/* Removes records left by an earlier connection on the same ports, so that new replies cannot match them. */
static __always_inline void remove_previous_records(struct hello *hello, struct flow_entry *entry)
{
	if (record_peek(entry, DIRECTION_FORWARD, GUESTS | SHADOWED)) {
		if (entry->flow.state != FLOW_SHADOWED || shadow_resolve_target(entry))
			hello->earlier_target = entry->flow.target + 1;
		record_remove(entry, SHADOWED);
	}
	record_remove(entry, HALF_OPEN);
}

/* Adds a connection to the table of pending connections, after its SYN cookie has been verified. */
__noinline enum bind_step open_hello(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	struct packet *packet;
	struct hello *hello;

	if (!scratch || !binding)
		return BIND_DROP;
	packet = &scratch->packet;
	binding->way = hello_allocate(binding->hash, binding->way, binding->in.acknowledgment - 1);
	hello = current_hello(binding);
	if (!hello)
		return bind_drop(binding, REASON_HELLO_DROPPED);
	arrival_store(context, packet, &hello->arrival);
	hello->first = binding->in.sequence;
	hello->window = binding->in.window;
	hello->client_mss = cookie_client_mss(hello->cookie);
	hello->proxy = binding->proxy;
	hello->timeout = binding->timeout;
	hello_enter(hello, STAGE_READING);
	hello_set_timer(hello, hello->since + hello->timeout);
	end_previous_flow(hello, &scratch->entry);
	remove_previous_records(hello, &scratch->entry);
	/*
	 * Start the timer for SNI timeouts (see tick.h). The timer needs this packet as a template, so skip packets
	 * with IP options.
	 */
	if (packet->transport == packet->network + answer_header_length(packet))
		tick_start(context, settings);
	return BIND_RECEIVE;
}

/*
 * Resets a connection for which no target was found. The RST may be lost, so each later segment from the client is
 * answered with another RST.
 */
static __always_inline enum bind_step abort_hello(struct hello *hello, struct hello_scratch *binding,
						  enum reason reason)
{
	hello_end(hello, hello->outcome);
	hello->reset = true;
	return bind_reset(binding, reason);
}

/* Backdates a half-open flow, so that the expiry timer removes it and reports a failed handshake. */
static __always_inline void time_out_handshake(struct flow_entry *entry, const struct settings *settings)
{
	if (!record_peek(entry, DIRECTION_FORWARD, IN_HANDSHAKE))
		return;
	/* Weir has given up on this handshake. Expire the flow now, so that it does not delay a drain of its target. */
	entry->flow.seen = jiffies() - half_open_timeout(settings, &entry->flow) - 1;
	record_write(entry, IN_HANDSHAKE);
}

/* Continues parsing the buffered bytes, and decides whether to wait for more. */
static __always_inline enum bind_step read_hello(struct hello *hello, struct hello_scratch *binding,
						 const struct settings *settings)
{
	int outcome = hello_read(hello);
	bool has_begun = hello_has_begun(hello);

	if (binding->in.length)
		hello_set_timer(hello, hello->since + (has_begun ? reading_timeout(hello, settings) : hello->timeout));
	if (outcome == READ_MORE) {
		if (hello->fin != hello->spans[0].to + 1 && !is_due(hello->due))
			return binding->in.length ? acknowledge(hello, binding) : bind_consume(binding);
		outcome = has_begun ? HELLO_INCOMPLETE : HELLO_SILENT;
	}
	hello->outcome = outcome;
	if (outcome >= HELLO_UNREADABLE && binding->flags & SERVICE_REJECT_UNNAMED)
		return abort_hello(hello, binding, REASON_HELLO_REJECTED);
	return BIND_CONNECT;
}

/*
 * Buffers a client's segment, and handles the connection's timeouts. When a timer expires, sni/tick.h injects an empty
 * segment so that this function runs.
 */
__noinline enum bind_step receive_segment(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	struct hello *hello = current_hello(binding);

	if (!scratch || !binding || !hello)
		return BIND_DROP;
	if (binding->in.flags & TCP_RST) {
		bool has_target = hello->stage != STAGE_READING;

		hello_end(hello, HELLO_ABANDONED);
		return has_target ? BIND_BALANCE : bind_consume(binding);
	}
	if (hello->stage == STAGE_DONE)
		return hello->reset ? bind_reset(binding, REASON_CONNECTION_UNKNOWN) : BIND_BALANCE;
	if (hello->stage == STAGE_REPLAYING && !is_due(hello->due))
		return BIND_BALANCE;
	if (!has_valid_checksum(context, &scratch->packet) || !hello_buffer(context, hello, &binding->in))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	arrival_store(context, &scratch->packet, &hello->arrival);
	hello->window = binding->in.window;
	if (hello->stage == STAGE_READING)
		return read_hello(hello, binding, settings);
	if (!is_due(hello->due))
		return bind_consume(binding);
	if (is_due(hello->since + settings->syn_timeout)) {
		time_out_handshake(&scratch->entry, settings);
		return abort_hello(hello, binding, REASON_TARGET_SILENT);
	}
	if (hello->stage == STAGE_CONNECTING)
		return BIND_CONNECT;
	hello_back_off(hello, settings->hz / REPLAYS_PER_SECOND, settings);
	/* Retransmit in smaller segments, in case the first ones were lost because they exceeded the path MTU. */
	hello->replay_mss = min_u32(hello->replay_mss, default_mss(scratch->packet.family));
	return BIND_REPLAY;
}

/*
 * Rewrites the packet into a SYN to the target, sent on the client's behalf. Each retransmission of this SYN looks up
 * the SNI route again, because the configuration may have changed.
 */
__noinline enum bind_step connect_target(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	struct hello *hello = current_hello(binding);
	__u32 scale;

	if (!scratch || !binding || !hello)
		return BIND_DROP;
	binding->has_route = hello->outcome == HELLO_ROUTED && sni_route_find(hello);
	hello->route = binding->has_route ? route_hash(&binding->name) : 0;
	if (hello->stage == STAGE_READING) {
		count_hello(hello->proxy, hello->outcome == HELLO_ROUTED && !binding->has_route ? HELLO_UNKNOWN_NAME :
												  hello->outcome);
		hello_enter(hello, STAGE_CONNECTING);
	}
	hello_back_off(hello, settings->hz, settings);
	end_previous_flow(hello, &scratch->entry);
	scale = cookie_scale(hello->cookie);
	binding->out = (struct segment){
		.sequence = hello->first - 1,
		.flags = TCP_SYN,
		.window = min_u32(hello->window << (scale == NO_SCALE ? 0 : scale), 0xffff),
		/* client_mss is 0 if an older Weir version accepted the connection before an upgrade. */
		.mss = hello->client_mss ?: cookie_mss(hello->cookie),
		.scale = scale,
		.sack = cookie_sack(hello->cookie),
	};
	binding->made_syn = true;
	if (!segment_write(context, &hello->arrival, &binding->out, false, NULL) ||
	    !parse_again(context, &scratch->packet, false))
		return bind_drop(binding, REASON_REWRITE_FAILED);
	return BIND_BALANCE;
}

#endif
