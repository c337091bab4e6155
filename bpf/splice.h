/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Spliced flows. Their client has made its handshake with this host before the target was known, see bind.h, so that the two ends
 * disagree about the target's sequence numbers and the scale of windows. The record has the differences:
 *
 * - The offset: the sequence number that the client knows, less the target's own.
 * - The scales. Low four bits: one more than the scale of the target's windows, which the client reads by SPLICE_SCALE. High four
 *   bits: the scale of the client's windows if the target knows none, else 0.
 *
 * Peers and later versions read these, so their meaning is fixed.
 */
#ifndef WEIR_SPLICE_H
#define WEIR_SPLICE_H

#include "checksum.h"
#include "option.h"

#define SPLICE_SCALE 8 /* windows of up to 16 MB, in steps of 256 bytes */
#define SCALES_SAME (SPLICE_SCALE + 1)
#define SACK_EDGES 8

/* Whether a spliced flow's target has not yet got all that this host has taken from the client. */
static __always_inline bool is_binding(const struct flow *flow)
{
	return flow->scales && (flow->state == FLOW_SYN_SENT || flow->state == FLOW_SYN_RECEIVED);
}

/* Adds to a sequence number; what that does to a checksum, not folded. */
static __always_inline __u32 sequence_add(__be32 *number, __u32 offset)
{
	__u32 before = ~*number, after = bpf_htonl(bpf_ntohl(*number) + offset);

	*number = after;
	return (before & 0xffff) + (before >> 16) + (after & 0xffff) + (after >> 16);
}

/* Translates a header without its options. Windows are rounded down: nobody may send more than the other end has room for. */
static __always_inline __u32 splice_header(struct tcphdr *tcp, const struct rewrite *rewrite, bool forward)
{
	__u32 delta = 0, window = bpf_ntohs(tcp->window);

	if (forward) {
		if (tcp->ack)
			delta = sequence_add(&tcp->ack_seq, -rewrite->offset);
		if (!(rewrite->scales >> 4))
			return delta;
		window <<= rewrite->scales >> 4;
	} else {
		delta = sequence_add(&tcp->seq, rewrite->offset);
		window = window << (rewrite->scales & 15) >> SCALES_SAME;
	}
	window = bpf_htons(window > 0xffff ? 0xffff : window);
	delta += (__u16)~tcp->window + window;
	tcp->window = window;
	return delta;
}

__noinline int splice_edge(hook_context *context, __u32 at, __u32 offset)
{
	__be32 *edge = packet_at(context, at_most(at, HEADERS_MAX + 1), sizeof(*edge));

	return edge ? sequence_add(edge, -offset) : 0;
}

/* The client's SACK blocks name sequence numbers of the target. */
static __always_inline __u32 splice_blocks(hook_context *context, __u32 transport, __u32 offset)
{
	__u32 found = option_find(context, transport, OPTION_SACK), at = found >> 8, delta = 0;

#pragma clang loop unroll(disable)
	for (__u32 edge = 0; edge < SACK_EDGES && 2 + 4 * (edge + 1) <= (found & 0xff); edge++)
		delta += splice_edge(context, at + 2 + 4 * edge, offset);
	/* At an odd place each byte stands in the other half of the checksum's words (RFC 1071 section 2). */
	return at & 1 ? __builtin_bswap16(checksum_fold(delta)) : delta;
}

/* Translates what a spliced flow's ends disagree about; the delta of the checksum. */
__noinline int splice_packet(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	struct tcphdr *tcp;
	__u32 delta;
	bool forward;

	if (!packet || !rewrite || packet->flags & PACKET_LATER_FRAGMENT)
		return 0;
	tcp = packet_at(context, packet->transport, sizeof(*tcp));
	if (!tcp)
		return 0;
	forward = rewrite->direction == DIRECTION_FORWARD;
	delta = splice_header(tcp, rewrite, forward);
	if (forward && tcp->doff * 4 > sizeof(*tcp))
		delta += splice_blocks(context, packet->transport, rewrite->offset);
	return delta;
}

static __always_inline __u32 splice(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	return rewrite->scales ? splice_packet(context, packet, rewrite) : 0;
}

#endif
