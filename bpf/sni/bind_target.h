/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The target side of SNI routing. Weir has sent a SYN to the target. This code handles the answer, and then sends the
 * client's buffered data.
 *
 * Callers must first copy the flow to scratch->entry.
 */
#ifndef WEIR_SNI_BIND_TARGET_H
#define WEIR_SNI_BIND_TARGET_H

#include "flow/direct.h"
#include "mode/mode.h"
#include "output/reverse_path.h"
#include "sni/bind.h"
#include "sni/offer.h"
#include "sni/route_mark.h"

/*
 * Marks the flow as established. Returns false if it conflicts with another flow. "fins" says which sides have already
 * sent a FIN.
 */
static __always_inline bool confirm_spliced(struct scratch *scratch, __u8 fins)
{
	__u64 word = flow_next(flow_next(flow_word(&scratch->entry.flow), ON_CONFIRM, 0), ON_CLOSE, fins);
	enum confirm_result result = confirm_by_packet(&scratch->entry, word);

	return result == CONFIRM_DONE || result == CONFIRM_TABLE_FULL;
}

/* Whether the target's packet acknowledges the SYN that Weir sent on the client's behalf. */
static __always_inline bool acknowledges_syn(struct scratch *scratch, const struct hello_scratch *binding,
					     const struct hello *hello)
{
	/* To make room for a PROXY header of N bytes, Weir lowers the SYN's sequence number by N. Add N back here. */
	return binding->in.acknowledgment + header_length(&scratch->entry) == hello->first;
}

/*
 * Whether there are bytes that only Weir can retransmit: a PROXY header, or client data that Weir has acknowledged.
 *
 * If so, the flow must stay half open until the target has acknowledged those bytes.
 */
static __always_inline bool has_pending_bytes(const struct hello *hello, const struct flow *flow)
{
	return hello->owed || flow->mode & MODE_PROXY;
}

/* Handles any answer to our SYN other than the target's expected SYN-ACK. */
static __always_inline enum bind_step handle_refusal(hook_context *context, struct scratch *scratch,
						     struct hello_scratch *binding, struct hello *hello)
{
	if (binding->in.flags & TCP_RST) {
		if (!acknowledges_syn(scratch, binding, hello))
			return bind_drop(binding, REASON_HELLO_DROPPED);
		if (retries_of(&scratch->entry.flow)) {
			note_retried_refusal(&scratch->entry);
			hello->tries = 0;
			hello_set_timer(hello, jiffies());
			/*
			 * The target refused the connection, so try the next target. Retries are driven by client
			 * packets, so inject an empty client packet to trigger one now.
			 */
			hello_inject(context, hello, hello->spans[0].to, 0);
			return bind_drop(binding, REASON_SYN_REFUSED);
		}
		/*
		 * Translate the RST's sequence number to exactly the number that the client expects next. The client
		 * does not accept an RST with any other number (RFC 5961 section 3.2).
		 */
		scratch->entry.flow.sequence_offset = hello->cookie + 1 - binding->in.sequence;
		record_write(&scratch->entry, HALF_OPEN);
		hello_end(hello, HELLO_ABANDONED);
		return BIND_BALANCE;
	}
	if (!(binding->in.flags & TCP_SYN) && hello->earlier_target != scratch->entry.flow.target + 1 &&
	    is_direct_reply(context, &scratch->packet))
		return BIND_BALANCE;
	/*
	 * The target still has a stale connection with the same ports, and has not accepted our SYN. Reset the stale
	 * connection (RFC 9293 section 3.5.1). After a first attempt, also resend the SYN immediately.
	 */
	if (hello->tries == 1)
		hello_set_timer(hello, jiffies());
	return bind_reset(binding, REASON_HELLO_TAKEN);
}

/*
 * Whether this packet from the target is enough to mark the flow as established. Only PROXY protocol flows have
 * conditions:
 * - The packet must acknowledge the PROXY header, or be an RST.
 * - It must arrive on the interface that leads to the target, so that a client cannot forge it.
 */
static __always_inline bool may_confirm(hook_context *context, struct scratch *scratch, const struct segment *segment)
{
	const struct flow *flow = &scratch->entry.flow;

	return !(flow->mode & MODE_PROXY) ||
	       ((segment->flags & TCP_RST ||
		 (is_plain_ack(segment) && acknowledges_header(flow, segment->acknowledgment))) &&
		is_from_target(context, &scratch->packet, flow->target));
}

/* Runs the SNI state machine on a packet from the target, and returns the next step. */
__noinline enum bind_step match_target(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	struct hello *hello = current_hello(binding);
	bool has_accepted;
	__u8 flags;

	if (!scratch || !binding)
		return BIND_DROP;
	has_accepted = scratch->entry.flow.state == FLOW_SYN_RECEIVED;
	flags = binding->in.flags;
	/*
	 * A refusal gets here twice if the first TC hook leaves the translation to the second, as for a full NAT target
	 * on this host. The first time has already ended the connection's SNI state.
	 */
	if (hello && hello->stage == STAGE_DONE && !has_accepted && flags & TCP_RST &&
	    acknowledges_syn(scratch, binding, hello))
		return BIND_BALANCE;
	if (!hello || hello->stage < STAGE_CONNECTING) { /* the connection's SNI state was evicted from its map */
		if (has_accepted && may_confirm(context, scratch, &binding->in))
			confirm_spliced(scratch, 0);
		else if (!has_accepted && flags & (TCP_SYN | TCP_RST))
			return bind_drop(binding, REASON_HELLO_DROPPED);
		return BIND_BALANCE;
	}
	if ((flags & (TCP_SYN | TCP_ACK | TCP_RST)) == (TCP_SYN | TCP_ACK) && acknowledges_syn(scratch, binding, hello))
		return BIND_SPLICE;
	if (!has_accepted)
		return handle_refusal(context, scratch, binding, hello);
	if ((flags & TCP_RST || (__s32)(binding->in.acknowledgment - hello->first) >= hello->owed) &&
	    may_confirm(context, scratch, &binding->in)) {
		hello_end(hello, HELLO_ABANDONED);
		confirm_spliced(scratch, hello->closed);
	} else if (flags & TCP_FIN) { /* a half-close: the target can still receive the buffered bytes */
		hello->closed |= FLOW_FIN_TARGET;
	}
	return BIND_BALANCE;
}

/*
 * Stores the sequence offset and window scales from the target's SYN-ACK in the flow. Returns REASON_NONE, or the
 * reason why the SYN-ACK must be dropped.
 */
__noinline enum reason accept_syn_ack(struct scratch *scratch, struct hello *hello, struct segment *syn_ack)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	enum reason reason;

	if (!scratch || !hello || !syn_ack)
		return REASON_HELLO_DROPPED;
	entry = &scratch->entry;
	reason = limit_check_handshake(entry, true);
	if (reason) {
		report_failed_flow(entry, FAILURE_LIMITED, reason);
		return reason;
	}
	entry_note_syn_ack(entry);
	entry->flow.sequence_offset = hello->cookie - syn_ack->sequence;
	entry->flow.scales = splice_scales(cookie_scale(hello->cookie), syn_ack->scale);
	route_mark(entry, hello->route);
	end_previous_flow(hello, entry);
	if (!has_pending_bytes(hello, &entry->flow))
		return REASON_NONE; /* no record_write() needed: splice_flow() stores the flow as established */
	/*
	 * The client may have used the same port and target before, through another VIP. Remove that old flow, because
	 * it would match this flow's replies.
	 */
	resolve_conflicts(entry);
	hello_enter(hello, STAGE_REPLAYING);
	hello_back_off(hello, settings->hz / REPLAYS_PER_SECOND, settings);
	return record_write(entry, HALF_OPEN) ? REASON_NONE : REASON_HELLO_DROPPED;
}

/*
 * Remembers a target's MSS and SACK options, so that we can offer them to future clients. Returns true if the current
 * client may already have been offered a larger MSS than the target accepts.
 */
__noinline bool learn_options(struct hello *hello, struct segment *syn_ack)
{
	struct target_options *learnt = hello ? target_options_of(hello->proxy, hello->arrival.family) : NULL;
	const struct settings *settings = settings_find();

	if (!learnt || !syn_ack)
		return false;
	learn_sack(learnt, hello, syn_ack, settings);
	/*
	 * Check whether the advertised MSS was lowered after this client's handshake. The time of the handshake is not
	 * stored, so assume the earliest possible time.
	 */
	return learn_mss(learnt, hello, syn_ack->mss, settings) &&
	       is_recent(learnt->mss_lowered, 2 * cookie_period(hello->timeout, settings) +
						      reading_timeout(hello, settings) + settings->syn_timeout);
}

/* Returns the largest segment size that both the target and the link to the target accept. */
static __always_inline __u32 mss_to_target(const struct flow *flow, __u32 mss)
{
	const struct target_counters *target = counters_of(flow->target);

	if (target && target->hop.interface != HOP_STACK && target->hop.mtu)
		mss = min_u32(mss, mss_of(target->hop.mtu, target_family(flow)));
	return mss < MSS_MIN ? MSS_MIN : mss;
}

/* Handles the target's SYN-ACK, including a retransmitted SYN-ACK. */
__noinline enum bind_step splice_flow(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	struct hello *hello = current_hello(binding);
	enum reason reason;

	if (!scratch || !binding || !hello)
		return BIND_DROP;
	if (!has_valid_checksum(context, &scratch->packet))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	reason =
		scratch->entry.flow.state == FLOW_SYN_SENT ? accept_syn_ack(scratch, hello, &binding->in) : REASON_NONE;
	if (reason)
		return bind_drop(binding, reason);
	if (!has_pending_bytes(hello, &scratch->entry.flow)) {
		if (!confirm_spliced(scratch, 0))
			return bind_drop(binding, REASON_REPLY_TAKEN);
		hello_end(hello, HELLO_ABANDONED);
	}
	if (binding->in.mss < MSS_MIN)
		binding->in.mss = MSS_MIN;
	hello->replay_mss = mss_to_target(&scratch->entry.flow, binding->in.mss);
	binding->reports_mss = is_from_target(context, &scratch->packet, scratch->entry.flow.target) &&
			       learn_options(hello, &binding->in);
	return BIND_REPLAY;
}

/*
 * Sends all buffered bytes to the target. If there are none, sends an empty segment, because the target needs an ACK to
 * complete its handshake.
 */
__noinline enum bind_step replay_hello(hook_context *context, struct hello_scratch *binding)
{
	struct hello *hello = current_hello(binding);

	if (!binding || !hello)
		return BIND_DROP;
	if (!hello->spans[0].to)
		hello_inject(context, hello, 0, 0);
#pragma clang loop unroll(disable)
	for (int i = 0; i < HELLO_SPANS; i++)
		span_inject(context, hello, hello->spans[i].from, hello->spans[i].to);
	return binding->reports_mss ? BIND_REPORT_MSS : bind_consume(binding);
}

/*
 * We advertised a larger MSS to the client than the target accepts. Correct that with an ICMP "too big" error (RFC
 * 1191).
 */
__noinline enum bind_step report_mss(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	struct hello *hello = current_hello(binding);
	struct packet *packet;
	int length;

	if (!scratch || !binding || !hello)
		return BIND_DROP;
	packet = &scratch->packet;
	/*
	 * An ICMP error must quote a packet from the client, so build one. Use the sequence number of the client's
	 * first unacknowledged byte, because the client ignores errors about acknowledged bytes.
	 */
	binding->out = (struct segment){
		.sequence = hello->first + hello->owed,
		.acknowledgment = hello->cookie + 1,
		.flags = TCP_ACK,
	};
	*packet = (struct packet){};
	if (!segment_write(context, &hello->arrival, &binding->out, false, NULL) || parse_any(context, packet))
		return bind_drop(binding, REASON_REWRITE_FAILED);
	length = answer_icmp(context, packet, REASON_TOO_BIG,
			     answer_header_length(packet) + sizeof(struct tcphdr) + binding->in.mss);
	if (length <= 0 || !answer_send(context, length))
		return bind_consume(binding);
	count_reason(REASON_HELLO_TAKEN);
	bpf_redirect(hello->arrival.interface, 0);
	return BIND_REDIRECTED;
}

#endif
