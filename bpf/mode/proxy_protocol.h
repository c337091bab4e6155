/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The PROXY protocol (MODE_PROXY_V1, MODE_PROXY_V2), a layer on top of NAT or full NAT. The target gets a header with
 * the client's address before the client's first byte.
 *
 * The header needs TCP sequence numbers of its own. To make room, the data path lowers the SYN's sequence number by the
 * header's length. The header then fills the gap between the SYN and the client's first byte, so the client's data
 * keeps its original sequence numbers.
 *
 * The flow stays half open until the target has acknowledged the header. After that, the fast path and peer nodes treat
 * it like any other flow. proxy/handshake.h implements the steps, and proxy/xdp.h their common case in XDP.
 */
#ifndef WEIR_MODE_PROXY_PROTOCOL_H
#define WEIR_MODE_PROXY_PROTOCOL_H

#include "mode/splice.h"
#include "packet/proxy_format.h"

#define MODE_PROXY (MODE_PROXY_V1 | MODE_PROXY_V2)

/*
 * The size limit for a packet that holds both the PROXY header and client data. The value is IPv6's minimum MTU, which
 * is small enough to send without knowing the path MTU.
 */
#define COMBINED_MAX_BYTES 1280

/* Whether the flow has a PROXY header that the target has not yet acknowledged. */
static __always_inline bool header_is_pending(const struct flow *flow)
{
	return flow->mode & MODE_PROXY && is_in(IN_HANDSHAKE, flow->state);
}

/* Returns the sequence number of the client's first data byte. Valid only while the PROXY header is pending. */
static __always_inline __u32 first_sequence(const struct flow *flow)
{
	return flow->recent_totals >> 32;
}

static __always_inline void set_first_sequence(struct flow *flow, __u32 sequence)
{
	flow->recent_totals = (__u64)sequence << 32 | flow->syn_time;
}

static __always_inline bool may_have_data(const struct packet *packet, const struct tcphdr *tcp)
{
	return packet->flags & (PACKET_FIRST_FRAGMENT | PACKET_LATER_FRAGMENT | PACKET_GSO) ||
	       tcp_payload_length(packet, tcp);
}

/* Makes a new flow send a PROXY header, if its listener's flags ask for one. "tcp" is the flow's first segment. */
static __always_inline void header_begin(struct flow *flow, __u32 service_flags, const struct tcphdr *tcp)
{
	if (!tcp || !(service_flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)))
		return;
	flow->mode |= service_flags & SERVICE_PROXY_V1 ? MODE_PROXY_V1 : MODE_PROXY_V2;
	set_first_sequence(flow, bpf_ntohl(tcp->seq) + 1);
}

/* Whether the packet is the flow's own SYN, without data. No other SYN may reach the target before the header. */
static __always_inline bool is_empty_first_syn(const struct packet *packet, const struct tcphdr *tcp,
					       const struct flow *flow)
{
	return is_syn(packet) && !may_have_data(packet, tcp) && bpf_ntohl(tcp->seq) + 1 == first_sequence(flow);
}

/* The length of the entry's PROXY header, or 0 if it has none. */
static __always_inline __u32 header_length(struct flow_entry *entry)
{
	return entry->flow.mode & MODE_PROXY ? proxy_header_write(entry, 0) : 0;
}

static __always_inline bool acknowledges_header(const struct flow *flow, __u32 acknowledgment)
{
	return !(flow->mode & MODE_PROXY) ||
	       (flow->answered & ANSWERED_HEADER && (__s32)(acknowledgment - first_sequence(flow)) >= 0);
}

/* Shifts a handshake packet's sequence numbers to make room for the PROXY header. Returns the checksum delta. */
static __always_inline __u32 header_shift_segment(struct tcphdr *tcp, enum direction direction, __u32 length)
{
	if (direction == DIRECTION_FORWARD)
		return sequence_add(&tcp->seq, -length);
	return tcp->ack ? sequence_add(&tcp->ack_seq, length) : 0;
}

/* Applies rewrite->header_shift to a packet. Returns the checksum delta. */
static __always_inline __u32 header_shift_packet(hook_context *context, const struct packet *packet,
						 const struct rewrite *rewrite)
{
	struct tcphdr *tcp = tcp_header(context, packet);

	return tcp && rewrite->header_shift ? header_shift_segment(tcp, rewrite->direction, rewrite->header_shift) : 0;
}

/*
 * Restores the client's own sequence number inside an ICMP error. Returns the checksum delta.
 *
 * The error contains a copy of the SYN that Weir forwarded, whose sequence number was lowered to make room for the
 * PROXY header. A client ignores errors about sequence numbers that it never sent.
 */
static __always_inline __u32 header_shift_quote(hook_context *context, const struct quote *quote,
						const struct rewrite *rewrite)
{
	if (rewrite->direction != DIRECTION_REPLY || !rewrite->header_shift)
		return 0;
	return splice_edge(context, quote->transport + offsetof(struct tcphdr, seq), -rewrite->header_shift);
}

#endif
