/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Checks and edits the packets of a PROXY protocol handshake in XDP. XDP handles only version 2, whose header has a
 * fixed length, and only a handshake without losses. proxy/handshake.h explains the design, and handles the rest in TC.
 */
#ifndef WEIR_PROXY_XDP_H
#define WEIR_PROXY_XDP_H

#include "hook/xdp.h"

/* Whether a SYN has a TCP Fast Open option, which only TC erases. */
static __always_inline bool asks_for_fast_open(hook_context *context, const struct packet *packet)
{
	return option_find(context, packet->transport, OPTION_FAST_OPEN) ||
	       option_find(context, packet->transport, OPTION_EXPERIMENT);
}

/* Whether XDP can forward this packet as the SYN of a flow with a PROXY header. */
__noinline bool can_shift_syn(hook_context *context, struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = packet ? tcp_header(context, packet) : NULL;

	return tcp && flow && flow->mode & MODE_PROXY_V2 && !is_spliced(flow) &&
	       is_empty_first_syn(packet, tcp, flow) && !asks_for_fast_open(context, packet);
}

/* Makes a new flow send its listener's PROXY header. Returns false if only TC can forward the flow's SYN. */
static __always_inline bool begin_flow_with_header(hook_context *context, struct packet *packet, struct flow *flow,
						   const struct service *service)
{
	header_begin(flow, service->flags, tcp_header(context, packet));
	return can_shift_syn(context, packet, flow);
}

/* Forwards a SYN for which the fast path has found no free NAT source port. Leaves all other packets to TC. */
static __always_inline enum step hook_track_header(hook_context *context, struct scratch *scratch, bool egress)
{
	(void)egress;
	if (scratch->rewrite.direction != DIRECTION_FORWARD ||
	    !can_shift_syn(context, &scratch->packet, &scratch->entry.flow))
		return STEP_DEFER;
	scratch->rewrite.header_shift = proxy_v2_length(scratch->packet.family);
	return STEP_TRANSLATE;
}

/* Whether the target's SYN-ACK answers the flow's latest SYN. */
static __always_inline bool acknowledges_shifted_syn(const struct tcphdr *tcp, const struct flow *flow)
{
	return bpf_ntohl(tcp->ack_seq) + proxy_v2_length(flow->family) == first_sequence(flow);
}

/* Whether the client's packet is an ACK of exactly the target's SYN-ACK, without data or other flags. */
static __always_inline bool is_empty_handshake_ack(const struct packet *packet, const struct tcphdr *tcp,
						   const struct flow *flow)
{
	return packet->tcp_flags == TCP_ACK && !tcp->urg_ptr && !tcp_payload_length(packet, tcp) &&
	       bpf_ntohl(tcp->seq) == first_sequence(flow) && bpf_ntohl(tcp->ack_seq) == flow->acknowledgment;
}

/* Whether the target's packet acknowledges the PROXY header, and neither opens nor closes the connection. */
static __always_inline bool is_header_ack(const struct packet *packet, const struct tcphdr *tcp,
					  const struct flow *flow)
{
	return (packet->tcp_flags & (TCP_SYN_FIN_RST | TCP_ACK)) == TCP_ACK &&
	       acknowledges_header(flow, bpf_ntohl(tcp->ack_seq));
}

/*
 * Turns an empty ACK into the same segment as header_segment_build() does. The frame must already have room for the
 * header. "family" must be a constant.
 */
static __always_inline bool header_append(hook_context *context, enum family family)
{
	const __u32 length = proxy_v2_length(family);
	void *frame = frame_of(context, family);
	struct packet packet = { .family = family };
	struct ip_fields fields = { .protocol = IPPROTO_TCP, .ttl = FRESH_TTL };
	struct tcphdr *tcp;
	__be32 *header;
	__u64 delta;

	if (!frame)
		return false;
	read_plain_headers(&packet, frame, family);
	tcp = frame + packet.transport;
	header = packet_at(context, packet.transport + tcp->doff * 4, length);
	if (!header)
		return false;
	proxy_v2_write(header, family, packet.key.source, tcp->source, packet.key.destination, tcp->dest);
	fields.payload_length = tcp->doff * 4 + length;
	ip_write(context, family, &fields, packet.key.source, packet.key.destination);
	tcp->psh = 1;
	/* The checksum also covers the segment's length, which is part of the pseudo header. */
	delta = sequence_add(&tcp->seq, -length) + bpf_htons(TCP_PSH) + bpf_htons(length);
#pragma unroll
	for (__u32 i = 0; i < length / sizeof(*header); i++)
		delta += READ_ONCE(header[i]);
	tcp->check = checksum_apply(tcp->check, checksum_fold(delta));
	return true;
}

/* A non-inlined wrapper of header_append(), to save stack space. */
__noinline bool append_header_to_ack(hook_context *context, __u32 family)
{
	return family == FAMILY_V4 ? header_append(context, FAMILY_V4) : header_append(context, FAMILY_V6);
}

#endif
