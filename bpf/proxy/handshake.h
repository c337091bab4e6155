/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delivers a flow's PROXY header to the target; see mode/proxy_protocol.h. This code runs only at the TC hook, because
 * XDP cannot clone packets. XDP handles the common case of a version 2 header itself; see fast_proxy_header.h.
 *
 * Sending: Weir replaces the client's first packet after the SYN-ACK with the header. That packet is usually an empty
 * ACK. So the header arrives even if the client waits for the server to speak first, as in SMTP.
 *
 * Retransmission: Weir needs no timer. If the header is lost, the client sends another packet: it retransmits its data,
 * or answers a retransmitted SYN-ACK. Weir replaces that packet with the header too.
 *
 * Client data: data must not reach the target before the header, because a target that uses SYN cookies would answer
 * with an RST. This could happen when a busy target drops the header. So Weir prepends a copy of the header to the
 * client's first segment, if there is room. Weir queues all other data until the target acknowledges the header (see
 * output/fragment_queue.h). Dropping the data would cost the client a retransmission timeout.
 *
 * Security: the target trusts the header, so a client must not be able to forge it. Before the header, Weir therefore
 * forwards only RSTs and empty SYNs. Weir also never adopts a PROXY protocol connection mid-stream. After the header,
 * mode/proxy_guard.h protects the flow.
 */
#ifndef WEIR_PROXY_HANDSHAKE_H
#define WEIR_PROXY_HANDSHAKE_H

#include "output/obstacle.h"
#include "output/reverse_path.h"
#include "proxy/segment.h"

/*
 * The rate limit for retransmitting a flow's PROXY header.
 *
 * Weir resends a lost header when the client retransmits. A client's retransmissions are at least 200 ms apart, so this
 * limit does not delay recovery.
 */
#define HEADERS_PER_SECOND 10

/*
 * Forwards a handshake packet with its sequence numbers shifted, to make room for the PROXY header. See
 * mode/proxy_protocol.h.
 */
static __always_inline enum step pass_shifted(struct scratch *scratch)
{
	scratch->rewrite.header_shift = header_length(&scratch->entry);
	return STEP_TRANSLATE;
}

/*
 * Whether the client's packet completes the handshake. With SNI routing any ACK will do, because the client has already
 * completed a handshake with Weir itself.
 */
static __always_inline bool completes_handshake(const struct tcphdr *tcp, const struct flow *flow)
{
	return flow->state == FLOW_SYN_RECEIVED && tcp->ack && !tcp->syn &&
	       (is_spliced(flow) || bpf_ntohl(tcp->ack_seq) == flow->acknowledgment);
}

/*
 * Records that the PROXY header is about to be sent, and returns REASON_NONE. If the connection exceeds a connection
 * limit or a rate limit, returns the reason code of that limit instead.
 */
static __always_inline enum reason note_header_sent(struct flow_entry *entry)
{
	struct flow *flow = &entry->flow;
	enum reason reason = flow->answered & ANSWERED_HEADER || is_spliced(flow) ? REASON_NONE :
										    limit_check_handshake(entry, false);

	if (reason) {
		report_failed_flow(entry, FAILURE_LIMITED, reason);
		return reason;
	}
	flow->answered |= ANSWERED_HEADER;
	flow->created = jiffies();
	return REASON_NONE;
}

/*
 * Makes sure that the target gets the PROXY header before any client data. Runs on the client's packets until the
 * header is acknowledged. has_data is true if the packet carries data or a FIN.
 */
static __always_inline enum step send_header_or_wait(hook_context *context, struct scratch *scratch, bool has_data,
						     const struct settings *settings)
{
	struct flow_entry *entry = &scratch->entry;
	const __u32 bytes = has_data ? combinable_bytes(context, scratch) : 0;
	bool should_send = bytes;
	enum reason reason;

	if (!(entry->flow.answered & ANSWERED_HEADER) ||
	    elapsed(entry->flow.created, jiffies()) > settings->hz / HEADERS_PER_SECOND) {
		reason = note_header_sent(entry);
		if (reason)
			return refuse(scratch, reason);
		/* Do not send the PROXY header if another CPU has just finished the handshake. */
		should_send = record_write(entry, IN_HANDSHAKE);
	}
	if (!should_send)
		return has_data ? STEP_HOLD_SEGMENT : refuse(scratch, REASON_HEADER_PENDING);
	/*
	 * This packet is about to be replaced by the PROXY header. If that would lose client data, re-inject a clone of
	 * the packet, which is forwarded after the header.
	 */
	if (has_data && !bytes && bpf_clone_redirect(context, context->ifindex, BPF_F_INGRESS))
		count_reason(REASON_REWRITE_FAILED);
	return segment_substitute(context, scratch, header_segment_build(context, scratch, bytes));
}

__noinline enum step track_request_before_header(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *tcp = scratch ? tcp_header(context, &scratch->packet) : NULL;
	const struct settings *settings = settings_find();
	bool was_sent, has_data, is_below;
	struct flow *flow;

	if (!tcp)
		return scratch ? refuse(scratch, REASON_HEADER_PENDING) : STEP_DEFER;
	flow = &scratch->entry.flow;
	was_sent = flow->answered & ANSWERED_HEADER;
	has_data = may_have_data(&scratch->packet, tcp);
	is_below = (__s32)(bpf_ntohl(tcp->seq) - first_sequence(flow)) < 0;

	if (tcp->rst) {
		mode_request_confirms(context, &scratch->packet, &scratch->entry);
		return was_sent ? STEP_TRANSLATE : pass_shifted(scratch);
	}
	if (is_empty_first_syn(&scratch->packet, tcp, flow))
		return pass_shifted(scratch);
	if (!completes_handshake(tcp, flow))
		return refuse(scratch, REASON_HEADER_PENDING);
	if (flow->answered & ANSWERED_DELIVERED)
		return is_below ? refuse(scratch, REASON_HEADER_PENDING) : STEP_TRANSLATE;
	return send_header_or_wait(context, scratch, (has_data || tcp->fin) && !is_below, settings);
}

/*
 * Ends any older flow with the same addresses and ports. Otherwise the new connection's data would match that flow, and
 * be forwarded without a PROXY header.
 */
static __always_inline void end_earlier_flows(struct scratch *scratch)
{
	int id = flow_find(&scratch->entry, DIRECTION_REPLY, CONFIRMED | SHADOWED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

	/* The target has accepted a new SYN from this address and port, so any older connection from them has ended. */
	if (flow)
		remove_obsolete(id, flow_word(flow));
}

__noinline enum step track_reply_before_header(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *tcp = scratch ? tcp_header(context, &scratch->packet) : NULL;
	struct flow_entry *entry;
	__u32 acknowledgment;
	__u8 flags;

	if (!tcp)
		return scratch ? refuse(scratch, REASON_HEADER_PENDING) : STEP_DEFER;
	entry = &scratch->entry;
	acknowledgment = bpf_ntohl(tcp->ack_seq);
	flags = scratch->packet.tcp_flags & (TCP_SYN | TCP_RST | TCP_ACK);
	if (!is_from_target(context, &scratch->packet, entry->flow.target))
		return refuse(scratch, REASON_HEADER_PENDING);
	if (flags == TCP_ACK && entry->flow.answered & ANSWERED_HEADER) {
		if (!acknowledges_header(&entry->flow, acknowledgment))
			return refuse(scratch, REASON_HEADER_PENDING);
		if (!is_spliced(&entry->flow))
			return STEP_CONFIRM;
		/*
		 * The target has acknowledged the PROXY header. With SNI routing, do not confirm the flow yet: the
		 * target must also acknowledge the ClientHello.
		 */
		entry->flow.answered |= ANSWERED_DELIVERED;
		record_write(entry, IN_HANDSHAKE);
		return STEP_TRANSLATE;
	}

	pass_shifted(scratch);
	if (flags & TCP_RST) {
		if (!must_keep_refused_flow(scratch))
			note_refusal(entry);
	} else if (flags == (TCP_SYN | TCP_ACK) && !is_spliced(&entry->flow)) {
		/* The target has accepted a new connection, so end any old flow with the same addresses and ports. */
		end_earlier_flows(scratch);
		if (acknowledgment + scratch->rewrite.header_shift == first_sequence(&entry->flow))
			note_syn_ack(context, &scratch->packet, entry);
	}
	return STEP_TRANSLATE;
}

/* Handles a flow's packets until the target has acknowledged the PROXY header. */
static __always_inline enum step hook_track_header(hook_context *context, struct scratch *scratch, bool egress)
{
	const bool is_later_fragment = scratch->packet.flags & PACKET_LATER_FRAGMENT;

	if (egress || scratch->rewrite.direction != DIRECTION_FORWARD)
		return is_later_fragment ? STEP_TRANSLATE : track_reply_before_header(context, scratch);
	if (!is_later_fragment)
		return track_request_before_header(context, scratch);
	/*
	 * Drop non-first fragments until the target has the real PROXY header. They could complete a forged header,
	 * whose first fragment an attacker has left in the target's reassembly queue.
	 */
	return scratch->entry.flow.answered & ANSWERED_DELIVERED ? STEP_TRANSLATE :
								   refuse(scratch, REASON_HEADER_PENDING);
}

#endif
