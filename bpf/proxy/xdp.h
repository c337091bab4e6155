/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Checks and edits the packets of a PROXY protocol handshake in XDP. XDP handles only version 2, whose header has a
 * fixed length, and only packets that need neither a copy nor a queue. proxy/handshake.h explains the design, and
 * handles the rest in TC.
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

/* Forwards the flow's own SYN, for example after the slow path has chosen its port. Leaves other packets to TC. */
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

/*
 * Whether the client's packet may carry the PROXY header: it directly follows the SYN, and acknowledges exactly the
 * SYN-ACK. An empty ACK carries only the first copy of the header, because TC limits the rate of further copies.
 */
static __always_inline bool may_carry_header(const struct packet *packet, const struct tcphdr *tcp,
					     const struct flow *flow)
{
	/* The length is negative, and so refused, if the TCP header is longer than the IP packet. */
	const int data_bytes = tcp_payload_length(packet, tcp);

	return (packet->tcp_flags & ~TCP_PSH) == TCP_ACK && !tcp->urg_ptr && data_bytes >= (flow->answered ? 1 : 0) &&
	       packet->bytes + proxy_v2_length(packet->family) <= COMBINED_MAX_BYTES &&
	       bpf_ntohl(tcp->seq) == first_sequence(flow) && bpf_ntohl(tcp->ack_seq) == flow->acknowledgment;
}

/* Whether the target's packet acknowledges the PROXY header, and neither opens nor closes the connection. */
static __always_inline bool is_header_ack(const struct packet *packet, const struct tcphdr *tcp,
					  const struct flow *flow)
{
	return (packet->tcp_flags & (TCP_SYN_FIN_RST | TCP_ACK)) == TCP_ACK &&
	       acknowledges_header(flow, bpf_ntohl(tcp->ack_seq));
}

/* Moves the TCP header at this offset towards the start of the frame. Not inlined, so that it is verified only once. */
__noinline bool tcp_header_move(hook_context *context, __u32 offset, __u32 distance)
{
	__u32 *to = packet_at(context, at_most(offset - distance, HEADERS_MAX), sizeof(struct tcphdr));
	const struct tcphdr *tcp = packet_at(context, at_most(offset, HEADERS_MAX), sizeof(*tcp));
	const void *end = packet_pointer(context, data_end);
	const __u32 *from = (const void *)tcp;
	__u32 words;

	if (!to || !tcp)
		return false;
	words = tcp->doff;
#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < TCP_HEADER_MAX / sizeof(*to) && i < words; i++, from++, to++) {
		/* Keep clang from recomputing the pointers after the bounds check, or the verifier rejects them. */
		barrier_var(from);
		barrier_var(to);
		barrier_var(words);
		if ((const void *)(from + 1) > end || (const void *)(to + 1) > end)
			return false;
		*to = *from;
	}
	return true;
}

/*
 * Inserts the PROXY header before the segment's data, with the same result as header_segment_build(). The checksum is
 * only adjusted, so a damaged packet keeps a wrong checksum. "family" must be a constant.
 */
static __always_inline bool header_insert_inline(hook_context *context, enum family family)
{
	const __u32 length = proxy_v2_length(family);
	struct ip_fields fields = { .protocol = IPPROTO_TCP, .ttl = FRESH_TTL };
	struct packet packet = {};
	struct tcphdr *tcp;
	__be32 *header;
	void *frame;
	__u64 delta;

	if (bpf_xdp_adjust_head(context, -(int)length))
		return false;
	frame = packet_at(context, 0, length + ETH_HLEN + ip_header_length(family) + sizeof(*tcp));
	if (!frame)
		return false;
	read_plain_headers(&packet, frame + length, family);
	__builtin_memcpy((__u32 *)frame, (const __u32 *)(frame + length), 2 * ETH_ALEN);
	fields.payload_length = packet.bytes - ip_header_length(family) + length;
	if (!ip_write(context, family, &fields, packet.key.source, packet.key.destination) ||
	    !tcp_header_move(context, packet.transport + length, length))
		return false;
	tcp = frame + packet.transport;
	header = packet_at(context, packet.transport + tcp->doff * 4, length);
	if (!header)
		return false;
	barrier(); /* reading the addresses again takes less stack space than keeping them */
	read_plain_headers(&packet, frame, family);
	proxy_v2_write(header, family, packet.key.source, tcp->source, packet.key.destination, tcp->dest);
	/* The checksum also covers the segment's length, which is part of the pseudo header. */
	delta = sequence_add(&tcp->seq, -length) + (tcp->psh ? 0 : bpf_htons(TCP_PSH)) + bpf_htons(length);
	tcp->psh = 1;
#pragma unroll
	for (__u32 i = 0; i < length / sizeof(*header); i++)
		delta += READ_ONCE(header[i]);
	tcp->check = checksum_apply(tcp->check, checksum_fold(delta));
	return true;
}

/* Inserts the PROXY header into the client's packet. Returns false if the packet must be dropped. */
__noinline bool header_insert(hook_context *context, __u32 family)
{
	return family == FAMILY_V4 ? header_insert_inline(context, FAMILY_V4) :
				     header_insert_inline(context, FAMILY_V6);
}

#endif
