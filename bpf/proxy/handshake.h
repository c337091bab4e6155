/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The step of balance() for a flow that owes its target the PROXY header, see mode/proxy_protocol.h. It runs only at TC, because
 * one packet may have to become two.
 *
 * The client's first packet after the SYN-ACK becomes the header, so a target that speaks first does not wait. If that packet had
 * data, a copy of it follows. No timer is needed to repeat the header: without it, the target repeats its SYN-ACK or the client its
 * data, and each makes the client send a packet.
 *
 * The target trusts the header, so no byte of a client may ever take its place. Nothing but a SYN without data and an RST passes
 * before the header, nothing with a lower sequence number passes after it, and such a listener picks no connection up.
 */
#ifndef WEIR_PROXY_HANDSHAKE_H
#define WEIR_PROXY_HANDSHAKE_H

#include "hook/tc.h"
#include "output/reject.h"
#include "output/reverse_path.h"

#define HEADERS_A_SECOND 10 /* at most, for one flow; a client repeats its data after 200 ms at the earliest */
#define TCP_HEADER_MAX 60

/* answer_ip_header() addresses the packet to the sender. This swaps the addresses back, so that it travels as a request. */
static __always_inline void answer_turn_around(struct answer *answer, const struct packet *packet)
{
	struct ipv6hdr *ip6 = (void *)answer->packet;
	struct iphdr *ip4 = (void *)answer->packet;

	if (packet->family == FAMILY_V4) {
		ip4->saddr = packet->key.source[0];
		ip4->daddr = packet->key.destination[0];
	} else {
		__builtin_memcpy(&ip6->saddr, packet->key.source, sizeof(ip6->saddr));
		__builtin_memcpy(&ip6->daddr, packet->key.destination, sizeof(ip6->daddr));
	}
}

/* Builds the header's segment, with the window and the options of the client's packet. Returns its length, or 0 if that fails. */
__noinline int header_segment_build(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *request = scratch ? tcp_header(context, &scratch->packet) : NULL;
	struct answer *answer = answer_find();
	__u32 network, transport, length;
	struct tcphdr *tcp;

	if (!request || !answer)
		return 0;
	network = answer_header_length(&scratch->packet);
	transport = at_most(request->doff * 4 - sizeof(*tcp), TCP_HEADER_MAX - sizeof(*tcp)) + sizeof(*tcp);
	length = proxy_header_write(&scratch->entry, network + transport);
	answer_ip_header(answer, &scratch->packet, IPPROTO_TCP, transport + length);
	answer_turn_around(answer, &scratch->packet);
	tcp = (void *)(answer->packet + network);
	if (bpf_skb_load_bytes(context, scratch->packet.transport, tcp, transport))
		return 0;
	tcp->seq = bpf_htonl(first_sequence(&scratch->entry.flow) - length);
	((__u8 *)tcp)[13] = TCP_ACK | TCP_PSH;
	tcp->urg_ptr = 0;
	tcp->check = 0;
	tcp->check = answer_checksum(&scratch->packet, IPPROTO_TCP, transport + length);
	return network + transport + length;
}

/* Turns the client's packet into the header's segment. With keeps_packet, a copy of it arrives again afterwards. */
static __always_inline enum step header_send(hook_context *context, struct scratch *scratch, bool keeps_packet)
{
	int length;

	if (keeps_packet && bpf_clone_redirect(context, context->ifindex, BPF_F_INGRESS))
		count_reason(REASON_REWRITE_FAILED);
	length = header_segment_build(context, scratch);
	if (length <= 0 || !answer_store(context, length))
		return refuse(scratch, REASON_REWRITE_FAILED);
	tc_begin(context, &scratch->packet, false);
	return parse_any(context, &scratch->packet) ? refuse(scratch, REASON_REWRITE_FAILED) : STEP_TRANSLATE;
}

/* Lets a packet that precedes the header pass, with its numbers shifted by the header's length. */
static __always_inline enum step pass_shifted(struct scratch *scratch)
{
	scratch->rewrite.header_shift = header_length(&scratch->entry);
	return STEP_TRANSLATE;
}

/* Whether a client's packet acknowledges exactly the SYN-ACK that passed. For a spliced flow, the binding program has checked that. */
static __always_inline bool completes_handshake(const struct tcphdr *tcp, const struct flow *flow)
{
	return flow->state == FLOW_SYN_RECEIVED && tcp->ack && !tcp->syn &&
	       (is_spliced(flow) || bpf_ntohl(tcp->ack_seq) == flow->acknowledgment);
}

__noinline enum step track_request_before_header(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *tcp = scratch ? tcp_header(context, &scratch->packet) : NULL;
	const struct settings *settings = settings_find();
	bool was_sent, has_data, is_below;
	struct flow_entry *entry;
	enum reason reason;
	struct flow *flow;

	if (!tcp || !settings)
		return scratch ? refuse(scratch, REASON_HEADER_PENDING) : STEP_DEFER;
	entry = &scratch->entry;
	flow = &entry->flow;
	was_sent = flow->answered & ANSWERED_HEADER;
	has_data = tcp_payload_length(&scratch->packet, tcp) ||
		   scratch->packet.flags & (PACKET_FIRST_FRAGMENT | PACKET_GSO);
	is_below = (__s32)(bpf_ntohl(tcp->seq) - first_sequence(flow)) < 0;

	if (tcp->rst) {
		mode_request_confirms(context, &scratch->packet, entry, settings);
		return was_sent ? STEP_TRANSLATE : pass_shifted(scratch);
	}
	if (is_syn(&scratch->packet) && !has_data && bpf_ntohl(tcp->seq) + 1 == first_sequence(flow))
		return pass_shifted(scratch);
	if (!completes_handshake(tcp, flow))
		return refuse(scratch, REASON_HEADER_PENDING);
	has_data |= tcp->fin;

	if (!was_sent || elapsed(flow->created, jiffies()) > settings->hz / HEADERS_A_SECOND) {
		reason = was_sent || is_spliced(flow) ? REASON_NONE : limit_check_handshake(entry, false);
		if (reason) {
			report_failed_flow(entry, FAILURE_LIMITED, reason);
			return refuse(scratch, reason);
		}
		flow->answered |= ANSWERED_HEADER;
		flow->created = jiffies();
		if (record_write(entry, HALF_OPEN))
			return header_send(context, scratch, has_data && !is_below);
	}
	return is_below || !was_sent ? refuse(scratch, REASON_HEADER_PENDING) : STEP_TRANSLATE;
}

/* A target that accepts a SYN has forgotten all earlier connections of these ports. Their flows would let any bytes pass. */
static __always_inline void end_earlier_flows(struct scratch *scratch)
{
	int id = flow_find(&scratch->entry, DIRECTION_REPLY, CONFIRMED | SHADOWED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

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
		return is_spliced(&entry->flow) ? STEP_TRANSLATE :
						  STEP_CONFIRM; /* the binding program waits for more */
	}

	pass_shifted(scratch);
	if (flags & TCP_RST) {
		note_refusal(entry);
	} else if (flags == (TCP_SYN | TCP_ACK) && !is_spliced(&entry->flow) &&
		   acknowledgment + scratch->rewrite.header_shift == first_sequence(&entry->flow)) {
		end_earlier_flows(scratch);
		note_syn_ack(context, &scratch->packet, entry);
	}
	return STEP_TRANSLATE;
}

/* A later fragment has no sequence number, and is of no use without the first one. */
static __always_inline enum step hook_track_header(hook_context *context, struct scratch *scratch, bool egress)
{
	if (scratch->packet.flags & PACKET_LATER_FRAGMENT)
		return STEP_TRANSLATE;
	if (!egress && scratch->rewrite.direction == DIRECTION_FORWARD)
		return track_request_before_header(context, scratch);
	return track_reply_before_header(context, scratch);
}

#endif
