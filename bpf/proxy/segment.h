/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Builds the TCP segments that Weir itself sends to a target: PROXY headers and connection probes. */
#ifndef WEIR_PROXY_SEGMENT_H
#define WEIR_PROXY_SEGMENT_H

#include "hook/tc.h"
#include "output/valid_checksum.h"

/*
 * Gives the new IP header the same source and destination as the client's packet. This is needed because
 * answer_ip_header() builds a reply to the client, whereas this segment must travel towards the target.
 */
static __always_inline void answer_swap_ends(struct answer *answer, const struct packet *packet)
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

/*
 * Checks whether the PROXY header and this packet's data can go in one segment. Returns the data's length if so, or
 * else 0.
 *
 * A packet with a FIN is never combined, because connection tracking would not see a FIN in the combined segment.
 */
__noinline int combinable_bytes(hook_context *context, struct scratch *scratch)
{
	const struct tcphdr *tcp = scratch ? tcp_header(context, &scratch->packet) : NULL;
	__u32 bytes, total, growth, mtu;

	if (!tcp || tcp->fin || tcp->urg || scratch->packet.flags & (PACKET_FIRST_FRAGMENT | PACKET_GSO) ||
	    bpf_ntohl(tcp->seq) != first_sequence(&scratch->entry.flow))
		return 0;
	bytes = tcp_payload_length(&scratch->packet, tcp);
	if (!bytes || bytes > COMBINED_MAX_BYTES)
		return 0;
	total = scratch->packet.bytes + header_length(&scratch->entry);
	mtu = scratch->rewrite.hop.mtu;
	growth = scratch->rewrite.mode & MODE_CROSS_FAMILY && scratch->packet.family == FAMILY_V4 ?
			 IP_HEADER_DIFFERENCE :
			 0;
	return total + growth <= COMBINED_MAX_BYTES && (!mtu || total <= mtu) &&
			       has_valid_checksum(context, &scratch->packet) ?
		       bytes :
		       0;
}

/*
 * Copies the client's payload into the segment being built, at the given offset. Appends zeros as padding for the
 * checksum calculation.
 */
__noinline bool append_data(hook_context *context, struct packet *packet, __u32 at, __u32 bytes)
{
	struct answer *answer = answer_find();

	if (!answer || !packet ||
	    bpf_skb_load_bytes(context, packet->network + packet->bytes - bytes,
			       answer->packet + at_most(at, PROXY_OFFSETS), at_most(bytes - 1, COMBINED_MAX_BYTES) + 1))
		return false;
	__builtin_memset(answer->packet + at_most(at + bytes, COMBINED_MAX_BYTES), 0, sizeof(__u32));
	return true;
}

/*
 * Builds the segment that contains the PROXY header. The window, the TCP options and the given number of payload bytes
 * are copied from the client's packet. Returns the segment's length, or 0 on failure.
 */
__noinline int header_segment_build(hook_context *context, struct scratch *scratch, __u32 bytes)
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
	answer_ip_header(answer, &scratch->packet, IPPROTO_TCP, transport + length + bytes);
	answer_swap_ends(answer, &scratch->packet);
	tcp = (void *)(answer->packet + network);
	if (bpf_skb_load_bytes(context, scratch->packet.transport, tcp, transport) ||
	    (bytes && !append_data(context, &scratch->packet, network + transport + length, bytes)))
		return 0;
	tcp->seq = bpf_htonl(first_sequence(&scratch->entry.flow) - length);
	((__u8 *)tcp)[13] = TCP_ACK | TCP_PSH;
	tcp->urg_ptr = 0;
	tcp->check = 0;
	tcp->check = answer_checksum(&scratch->packet, IPPROTO_TCP, transport + length + bytes);
	return network + transport + length + bytes;
}

/*
 * Builds a probe for the target: a SYN-ACK without data. The target answers with an ACK if the connection is alive, or
 * an RST if it is gone (RFC 5961 section 4.2).
 *
 * Do not copy the client's TCP options: an invalid one could make the target ignore the probe.
 */
__noinline int guard_probe_build(hook_context *context, struct packet *packet)
{
	const struct tcphdr *request = packet ? tcp_header(context, packet) : NULL;
	struct answer *answer = answer_find();
	struct tcphdr *tcp;

	if (!request || !answer)
		return 0;
	answer_ip_header(answer, packet, IPPROTO_TCP, sizeof(*tcp));
	answer_swap_ends(answer, packet);
	tcp = (void *)(answer->packet + answer_header_length(packet));
	*tcp = (struct tcphdr){
		.source = request->source,
		.dest = request->dest,
		.seq = request->seq,
		.ack_seq = request->ack_seq,
		.doff = sizeof(*tcp) / 4,
		.syn = 1,
		.ack = 1,
		.window = request->window,
	};
	tcp->check = answer_checksum(packet, IPPROTO_TCP, sizeof(*tcp));
	return answer_header_length(packet) + sizeof(*tcp);
}

/*
 * Replaces the packet with the TCP segment that was built in the per-CPU answer buffer. The segment is then translated
 * and forwarded in place of the packet.
 */
static __always_inline enum step segment_substitute(hook_context *context, struct scratch *scratch, int length)
{
	if (length <= 0 || !answer_store(context, length))
		return refuse(scratch, REASON_REWRITE_FAILED);
	tc_begin(context, &scratch->packet, false);
	return parse_any(context, &scratch->packet) ? refuse(scratch, REASON_REWRITE_FAILED) : STEP_TRANSLATE;
}

__noinline enum step guard_probe_substitute(hook_context *context, struct scratch *scratch)
{
	if (!scratch)
		return STEP_DEFER;
	if (scratch->packet.flags & PACKET_LATER_FRAGMENT)
		return refuse(scratch, REASON_HEADER_PENDING);
	count_reason(REASON_HEADER_PENDING);
	return segment_substitute(context, scratch, guard_probe_build(context, &scratch->packet));
}

static __always_inline enum step hook_guard_probe(hook_context *context, struct scratch *scratch)
{
	return guard_probe_substitute(context, scratch);
}

#endif
