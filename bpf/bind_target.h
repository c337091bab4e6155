/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delayed binding, see bind.h: the packets of targets. The scratch memory has the record of their flow. Each step returns a verdict, or
 * BIND_ON.
 */
#ifndef WEIR_BIND_TARGET_H
#define WEIR_BIND_TARGET_H

#include "bind.h"

/* As splice.h has them. */
static __always_inline __u8 scales_between(__u32 client, __u32 target)
{
	if (client == NO_SCALE)
		return SCALES_SAME;
	return target == NO_SCALE ? client << 4 | 1 : target + 1;
}

/*
 * Notes a target that takes smaller segments than clients are offered; whether this client may have been offered more. Some hosts answer
 * with the client's size if that is less than their own: no client may lower that of all others.
 */
__noinline int mss_learn(struct hello *hello, __u32 mss, __u32 now)
{
	struct least_mss *least = hello ? least_mss_of(hello->proxy, hello->arrival.family) : NULL;
	const struct settings *settings = settings_find();
	__u32 offered;

	if (!least || !settings || mss < MSS_LEAST || mss >= cookie_mss(hello->cookie) ||
	    mss >= mss_of(ETH_DATA_LEN, hello->arrival.family))
		return 0;
	offered = mss_offered(hello->proxy, hello->arrival.family, settings, now);
	if (mss < offered)
		least->lowered = now;
	if (mss <= offered) {
		least->mss = mss;
		least->seen = now;
	}
	return now + 1 - least->lowered <= 2 * COOKIE_SECONDS * settings->hz;
}

/* Such a client hears what a router would say (RFC 1191): the target itself may drop larger segments in silence. */
__noinline int mss_tell(hook_context *context, struct packet *packet, struct hello *hello)
{
	struct hello_scratch *work = hello_scratch_find();
	int length;

	if (!packet || !hello || !work)
		return drop_unwritten();
	work->out = (struct segment){
		.sequence = hello->first + hello->owed, /* a client believes none that was acknowledged */
		.acknowledgment = hello->cookie + 1,
		.flags = TCP_ACK,
	};
	*packet = (struct packet){};
	if (!segment_write(context, &hello->arrival, &work->out, false, NULL) || parse_any(context, packet))
		return drop_unwritten();
	length = answer_icmp(context, packet, answer_header_length(packet) + sizeof(struct tcphdr) + work->in.mss);
	if (length <= 0 || !answer_send(context, length))
		return bind_take();
	count_reason(REASON_HELLO_TAKEN);
	return bpf_redirect(hello->arrival.interface, 0);
}

/* What the target and the way to it take. */
static __always_inline __u32 mss_to_target(const struct flow *flow, __u32 mss)
{
	const struct target_counters *way = counters_of(flow->target);

	return way && way->hop.interface != HOP_STACK && way->hop.mtu ?
		       lesser(mss, mss_of(way->hop.mtu, flow->family)) :
		       mss;
}

static __always_inline bool bind_confirm(struct scratch *new, __u8 flags, __u32 now)
{
	bool closing = flags == (FLOW_FIN_CLIENT | FLOW_FIN_TARGET);
	int result;

	new->word = word_with(flow_word(&new->entry.flow), closing ? FLOW_CLOSING : FLOW_ESTABLISHED, flags);
	result = confirm(now);
	return result == CONFIRM_DONE || result == CONFIRM_FULL;
}

/* The target's SYN-ACK: its flow's record gets what the two ends disagree about. The reason why not. */
__noinline int bind_splice(struct hello *hello, __u32 now)
{
	const struct settings *settings = settings_find();
	const struct hello_scratch *work = hello_scratch_find();
	struct scratch *new = scratch_find();
	struct flow *flow;
	int reason;

	if (!hello || !settings || !work || !new)
		return REASON_HELLO_DROPPED;
	flow = &new->entry.flow;
	if (flow->state != FLOW_SYN_SENT)
		return REASON_NONE;
	reason = limit_refuses_handshake(&new->entry);
	if (reason)
		return reason;
	flow->state = FLOW_SYN_RECEIVED;
	flow->acknowledgment = hello->cookie - work->in.sequence;
	flow->scales = scales_between(cookie_scale(hello->cookie), work->in.scale);
	if (flow->created)
		flow->created = microseconds() - flow->created;
	route_mark(&new->entry, hello->route, now);
	earlier_finish(hello, now);
	if (!hello->owed)
		return REASON_NONE; /* written when it is confirmed */
	settle_all(&new->entry, settings, true,
		   now); /* or a closing flow of another VIP would take the target's packets */
	hello_enter(hello, STAGE_OWING, now);
	hello_back_off(hello, settings->hz / REPLAYS_A_SECOND, settings, now);
	return record_write(&new->entry, HALF_OPEN, now) < 0 ? REASON_HELLO_DROPPED : REASON_NONE;
}

static __always_inline int bind_answered(hook_context *context, struct packet *packet, struct hello *hello,
					 const struct hello_scratch *work, struct scratch *new, __u32 now)
{
	int reason = segment_is_sound(context, packet) ? bind_splice(hello, now) : REASON_HELLO_DROPPED;
	bool smaller;

	if (reason)
		return refuse(reason);
	if (!hello->owed) {
		if (!bind_confirm(new, 0, now))
			return refuse(REASON_REPLY_TAKEN);
		hello_end(hello, HELLO_ABANDONED);
	}
	smaller = is_from_target(context, packet, new->entry.flow.target) && mss_learn(hello, work->in.mss, now);
	hello_replay(context, hello, mss_to_target(&new->entry.flow, work->in.mss));
	return smaller ? mss_tell(context, packet, hello) : bind_take();
}

/* Another answer to the SYN than a SYN-ACK. */
__noinline int bind_refused(hook_context *context, struct packet *packet, struct hello *hello, __u32 now)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *new = scratch_find();

	if (!packet || !hello || !work || !new)
		return drop_unwritten();
	if (work->in.flags & TCP_RST) {
		if (work->in.acknowledgment != hello->first)
			return refuse(REASON_HELLO_DROPPED);
		/* The client believes only the very number that it waits for (RFC 5961 section 3.2). */
		new->entry.flow.acknowledgment = hello->cookie + 1 - work->in.sequence;
		record_write(&new->entry, HALF_OPEN, now);
		hello_end(hello, HELLO_ABANDONED);
		return BIND_ON;
	}
	if (!(work->in.flags & TCP_SYN) && hello->earlier_target != new->entry.flow.target + 1)
		return BIND_ON; /* see is_of_another() */
	/* The target still has the earlier connection of these ends. The client would reset it: RFC 9293 section 3.5.1. */
	if (hello->tries == 1)
		hello_wait(hello, now);
	work->out = (struct segment){ .sequence = work->in.acknowledgment, .flags = TCP_RST };
	return segment_answer(context, packet, REASON_HELLO_TAKEN);
}

/* Under the lock of its set. */
static __always_inline int bind_target(hook_context *context, struct packet *packet, struct hello_scratch *work,
				       struct scratch *new, __u32 now)
{
	struct hello *hello = hello_at(work->hash, hello_find(&work->arrival.key, work->hash));
	bool answered = new->entry.flow.state == FLOW_SYN_RECEIVED;
	__u8 flags = work->in.flags, closed = 0;

	if (!hello || hello->stage < STAGE_CALLING) { /* it has given way */
		if (!answered)
			return flags & (TCP_SYN | TCP_RST) ? refuse(REASON_HELLO_DROPPED) : BIND_ON;
	} else if ((flags & (TCP_SYN | TCP_ACK | TCP_RST)) == (TCP_SYN | TCP_ACK) &&
		   work->in.acknowledgment == hello->first) {
		return bind_answered(context, packet, hello, work, new, now);
	} else if (!answered) {
		return bind_refused(context, packet, hello, now);
	} else if (flags & TCP_RST || (__s32)(work->in.acknowledgment - hello->first) >= hello->owed) {
		closed = hello->closed;
		hello_end(hello, HELLO_ABANDONED);
	} else {
		if (flags & TCP_FIN) /* it may still read */
			hello->closed |= FLOW_FIN_TARGET;
		return BIND_ON;
	}
	bind_confirm(new, closed, now);
	return BIND_ON;
}

#endif
