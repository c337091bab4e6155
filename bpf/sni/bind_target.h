/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delayed binding, see bind.h: the packets of targets. The scratch memory has the record of their flow. Each step returns a verdict, or
 * BIND_ON.
 */
#ifndef WEIR_SNI_BIND_TARGET_H
#define WEIR_SNI_BIND_TARGET_H

#include "sni/bind.h"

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
		return drop(REASON_REWRITE_FAILED);
	work->out = (struct segment){
		.sequence = hello->first + hello->owed, /* a client believes none that was acknowledged */
		.acknowledgment = hello->cookie + 1,
		.flags = TCP_ACK,
	};
	*packet = (struct packet){};
	if (!segment_write(context, &hello->arrival, &work->out, false, NULL) || parse_any(context, packet))
		return drop(REASON_REWRITE_FAILED);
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
		       min_u32(mss, mss_of(way->hop.mtu, flow->family)) :
		       mss;
}

/* fins: those that have passed already, as enum flow_flag. */
static __always_inline bool bind_confirm(struct scratch *scratch, __u8 fins)
{
	__u64 word = flow_next(flow_next(flow_word(&scratch->entry.flow), ON_CONFIRM, 0), ON_CLOSE, fins);
	enum confirm_result result = confirm_by_packet(&scratch->entry, word);

	return result == CONFIRM_DONE || result == CONFIRM_TABLE_FULL;
}

/* The target's SYN-ACK: its flow's record gets what the two ends disagree about. The reason why not. */
__noinline int bind_splice(struct hello *hello, __u32 now)
{
	const struct settings *settings = settings_find();
	const struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();
	struct flow *flow;
	int reason;

	if (!hello || !settings || !work || !scratch)
		return REASON_HELLO_DROPPED;
	flow = &scratch->entry.flow;
	if (flow->state != FLOW_SYN_SENT)
		return REASON_NONE;
	reason = limit_check_handshake(&scratch->entry, true);
	if (reason)
		return reason;
	entry_accept(&scratch->entry);
	flow->sequence_offset = hello->cookie - work->in.sequence;
	flow->scales = scales_between(cookie_scale(hello->cookie), work->in.scale);
	route_mark(&scratch->entry, hello->route);
	earlier_finish(hello);
	if (!hello->owed)
		return REASON_NONE; /* written when it is confirmed */
	resolve_conflicts(&scratch->entry); /* or a closing flow of another VIP would take the target's packets */
	hello_enter(hello, STAGE_OWING, now);
	hello_back_off(hello, settings->hz / REPLAYS_A_SECOND, settings, now);
	return !record_write(&scratch->entry, HALF_OPEN) ? REASON_HELLO_DROPPED : REASON_NONE;
}

static __always_inline int bind_answered(hook_context *context, struct packet *packet, struct hello *hello,
					 const struct hello_scratch *work, struct scratch *scratch, __u32 now)
{
	int reason = segment_is_sound(context, packet) ? bind_splice(hello, now) : REASON_HELLO_DROPPED;
	bool smaller;

	if (reason)
		return drop(reason);
	if (!hello->owed) {
		if (!bind_confirm(scratch, 0))
			return drop(REASON_REPLY_TAKEN);
		hello_end(hello, HELLO_ABANDONED);
	}
	smaller = is_from_target(context, packet, scratch->entry.flow.target) && mss_learn(hello, work->in.mss, now);
	hello_replay(context, hello, mss_to_target(&scratch->entry.flow, work->in.mss));
	return smaller ? mss_tell(context, packet, hello) : bind_take();
}

/* Another answer to the SYN than a SYN-ACK. */
__noinline int bind_refused(hook_context *context, struct packet *packet, struct hello *hello, __u32 now)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();

	if (!packet || !hello || !work || !scratch)
		return drop(REASON_REWRITE_FAILED);
	if (work->in.flags & TCP_RST) {
		if (work->in.acknowledgment != hello->first)
			return drop(REASON_HELLO_DROPPED);
		/* The client believes only the very number that it waits for (RFC 5961 section 3.2). */
		scratch->entry.flow.sequence_offset = hello->cookie + 1 - work->in.sequence;
		record_write(&scratch->entry, HALF_OPEN);
		hello_end(hello, HELLO_ABANDONED);
		return BIND_ON;
	}
	if (!(work->in.flags & TCP_SYN) && hello->earlier_target != scratch->entry.flow.target + 1 &&
	    is_direct_reply(context, packet))
		return BIND_ON;
	/* The target still has the earlier connection of these ends. The client would reset it: RFC 9293 section 3.5.1. */
	if (hello->tries == 1)
		hello_wait(hello, now);
	work->out = (struct segment){ .sequence = work->in.acknowledgment, .flags = TCP_RST };
	return segment_answer(context, packet, REASON_HELLO_TAKEN);
}

/* Under the lock of its set. */
static __always_inline int bind_target(hook_context *context, struct packet *packet, struct hello_scratch *work,
				       struct scratch *scratch, __u32 now)
{
	struct hello *hello = hello_at(work->hash, hello_find(&work->arrival.key, work->hash));
	bool answered = scratch->entry.flow.state == FLOW_SYN_RECEIVED;
	__u8 flags = work->in.flags, closed = 0;

	if (!hello || hello->stage < STAGE_CALLING) { /* it has given way */
		if (!answered)
			return flags & (TCP_SYN | TCP_RST) ? drop(REASON_HELLO_DROPPED) : BIND_ON;
	} else if ((flags & (TCP_SYN | TCP_ACK | TCP_RST)) == (TCP_SYN | TCP_ACK) &&
		   work->in.acknowledgment == hello->first) {
		return bind_answered(context, packet, hello, work, scratch, now);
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
	bind_confirm(scratch, closed);
	return BIND_ON;
}

#endif
