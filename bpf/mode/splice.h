/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates the TCP sequence numbers and windows of SYN-proxied ("spliced") flows.
 *
 * Weir answers the client's SYN itself, and connects to a target later; see sni/bind.h. Weir and the target
 * each choose their own initial sequence number and window scale, so every packet must be adjusted. The flow
 * record stores the values for that:
 *
 *   sequence_offset    Weir's initial sequence number minus the target's
 *   scales, bits 0-3   the target's window scale plus 1
 *   scales, bits 4-7   the client's window scale if the target does not support scaling; otherwise 0
 *
 * Peers and later versions read these fields, so their meaning must not change.
 */
#ifndef WEIR_MODE_SPLICE_H
#define WEIR_MODE_SPLICE_H

#include "flow/word.h"
#include "packet/checksum.h"
#include "packet/tcp_options.h"

#define SPLICE_SCALE 8 /* the window scale offered to clients: windows of up to 16 MB, in steps of 256 bytes */
#define SCALES_SAME (SPLICE_SCALE + 1)
#define NO_SCALE 15 /* a special scale value: the SYN had no window scale option */
#define SACK_EDGES 8

static __always_inline bool is_spliced(const struct flow *flow)
{
	return flow->mode & MODE_SPLICED;
}

/* Marks a new flow as spliced: Weir does separate handshakes with the client and the target. */
static __always_inline void splice_begin(struct flow *flow)
{
	flow->mode |= MODE_SPLICED;
	flow->scales = SCALES_SAME;
}

/* Computes flow.scales from the window scales in the client's SYN and the target's SYN-ACK. */
static __always_inline __u8 splice_scales(__u32 client, __u32 target)
{
	if (client == NO_SCALE)
		return SCALES_SAME;
	return target == NO_SCALE ? client << 4 | 1 : target + 1;
}

/* Whether the SYN proxy is still connecting this flow to its target. */
static __always_inline bool is_binding(const struct flow *flow)
{
	return is_spliced(flow) && is_in(IN_HANDSHAKE, flow->state);
}

/*
 * Whether the packet belongs to a handshake that the SYN proxy (weir_hello) handles. Normal handshake tracking must
 * ignore such a packet.
 */
static __always_inline bool splice_ignores(const struct packet *packet, const struct flow *flow,
					   enum direction direction)
{
	if (!is_spliced(flow) || packet->tcp_flags & TCP_RST)
		return false;
	return direction == DIRECTION_FORWARD ? flow->state == FLOW_SYN_RECEIVED : packet->tcp_flags & TCP_SYN;
}

/* Adds an offset to a sequence number. Returns the unfolded checksum delta. */
static __always_inline __u32 sequence_add(__be32 *number, __u32 offset)
{
	__u32 before = ~*number, after = bpf_htonl(bpf_ntohl(*number) + offset);

	*number = after;
	return (before & 0xffff) + (before >> 16) + (after & 0xffff) + (after >> 16);
}

/*
 * Adjusts the fixed TCP header, because the client and the target see different sequence numbers and window scales.
 * Returns the checksum delta.
 */
static __always_inline __u32 splice_header(struct tcphdr *tcp, const struct rewrite *rewrite, bool forward)
{
	__u32 delta = 0, window = bpf_ntohs(tcp->window);

	if (forward) {
		if (tcp->ack)
			delta = sequence_add(&tcp->ack_seq, -rewrite->sequence_offset);
		if (!(rewrite->scales >> 4))
			return delta;
		window <<= rewrite->scales >> 4;
	} else {
		delta = sequence_add(&tcp->seq, rewrite->sequence_offset);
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

/* Translates the client's SACK blocks to the target's real sequence numbers. Returns the checksum delta. */
static __always_inline __u32 splice_blocks(hook_context *context, __u32 transport, __u32 offset)
{
	__u32 found = option_find(context, transport, OPTION_SACK), at = found >> 8, delta = 0;

#pragma clang loop unroll(disable)
	for (__u32 edge = 0; edge < SACK_EDGES && 2 + 4 * (edge + 1) <= (found & 0xff); edge++)
		delta += splice_edge(context, at + 2 + 4 * edge, offset);
	/* If the option is at an odd offset, swap the bytes of the checksum delta (RFC 1071 section 2). */
	return at & 1 ? __builtin_bswap16(checksum_fold(delta)) : delta;
}

/* Translates the sequence numbers, window and SACK blocks of a SYN-proxied flow. Returns the checksum delta. */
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
		delta += splice_blocks(context, packet->transport, rewrite->sequence_offset);
	return delta;
}

/*
 * Translates the TCP sequence number inside an ICMP error, so that the target accepts the error (RFC 5927 section 4.1).
 * Returns the checksum delta.
 */
static __always_inline __u32 splice_quote(hook_context *context, const struct quote *quote,
					  const struct rewrite *rewrite)
{
	if (rewrite->direction != DIRECTION_FORWARD)
		return 0;
	return splice_edge(context, quote->transport + offsetof(struct tcphdr, seq), rewrite->sequence_offset);
}

#endif
