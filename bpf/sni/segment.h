/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Parses and builds TCP segments for SNI routing. BPF cannot allocate packets, so each new segment overwrites the
 * received packet.
 */
#ifndef WEIR_SNI_SEGMENT_H
#define WEIR_SNI_SEGMENT_H

#include "hook/tc.h"
#include "output/reject.h"
#include "output/valid_checksum.h"
#include "packet/tcp_options.h"
#include "sni/cookie.h"

#define SCALE_MAX 14 /* RFC 7323 section 2.3 */
#define MSS_DEFAULT_V4 536 /* RFC 9293 section 3.7.1 */
#define MSS_DEFAULT_V6 1220
/*
 * The lowest MSS that is used towards a target. The value equals Linux's min_adv_mss. Without this lower bound, a tiny
 * MSS would split the client's buffered bytes into too many segments.
 */
#define MSS_MIN 256
#define SYN_OPTION_BYTES 12 /* MSS, SACK permitted and window scale */

static __always_inline __u32 default_mss(__u8 family)
{
	return family == FAMILY_V4 ? MSS_DEFAULT_V4 : MSS_DEFAULT_V6;
}

static __always_inline __u32 mss_of(__u32 mtu, __u8 family)
{
	return mtu - sizeof(struct tcphdr) - (family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr));
}

static __always_inline bool is_plain_ack(const struct segment *segment)
{
	return (segment->flags & (TCP_SYN | TCP_RST | TCP_ACK)) == TCP_ACK;
}

/* Parses the packet again, which is necessary after a tail call or a rewrite. Returns false if parsing fails. */
__noinline bool parse_again(hook_context *context, struct packet *packet, bool egress)
{
	struct hello_scratch *binding = hello_scratch_find();

	if (!packet || !binding)
		return false;
	tc_begin(context, packet, egress);
	if (parse_any(context, packet))
		return false;
	binding->transport = packet->transport;
	return true;
}

/* Returns the last two bytes of the TCP option with this kind and length, or -1 if the header has no such option. */
__noinline int option_value(hook_context *context, __u32 transport, __u32 kind, __u32 length)
{
	__u32 found = option_find(context, transport, kind);
	__be16 value = 0;

	if ((found & 0xff) != length || bpf_skb_load_bytes(context, (found >> 8) + length - 2, &value, sizeof(value)))
		return -1;
	return bpf_ntohs(value);
}

/* Reads the packet's TCP header into a struct segment. Returns false if the header is longer than the packet. */
__noinline bool segment_read(hook_context *context, struct packet *packet, struct segment *segment)
{
	const struct tcphdr *tcp = packet ? packet_at(context, packet->transport, sizeof(*tcp)) : NULL;
	__u32 end;
	int value;

	if (!tcp || !segment)
		return false;
	*segment = (struct segment){
		.sequence = bpf_ntohl(tcp->seq),
		.acknowledgment = bpf_ntohl(tcp->ack_seq),
		.window = bpf_ntohs(tcp->window),
		.from = packet->transport + tcp->doff * 4,
		/* Ignore the FIN flag in a first IP fragment. The FIN belongs after the data of the last fragment. */
		.flags = packet->tcp_flags & (packet->flags & PACKET_FIRST_FRAGMENT ? ~TCP_FIN : ~0),
	};
	end = packet->flags & PACKET_GSO ? hook_length(context) : packet->network + packet->bytes;
	if (segment->from > end)
		return false;
	segment->length = end - segment->from;
	if (!(packet->tcp_flags & TCP_SYN))
		return true;
	value = option_value(context, packet->transport, OPTION_MSS, 4);
	segment->mss = value > 0 ? (__u32)value : default_mss(packet->family);
	value = option_value(context, packet->transport, OPTION_SCALE, 3);
	segment->scale = value < 0 ? NO_SCALE : min_u32(value & 0xff, SCALE_MAX);
	segment->sack = option_value(context, packet->transport, OPTION_SACK_PERMITTED, 2) >= 0;
	return true;
}

/* Saves a received packet's interface, MAC addresses and VLAN tags. */
__noinline int arrival_store(hook_context *context, struct packet *packet, struct arrival *arrival)
{
	if (!packet || !arrival)
		return 0;
	*arrival = (struct arrival){ .key = packet->key, .interface = packet->interface, .family = packet->family };
	bpf_skb_load_bytes(context, 0, arrival->macs, sizeof(arrival->macs));
	if (context->vlan_present)
		arrival->tags[0] = context->vlan_proto | (__u32)bpf_htons(context->vlan_tci) << 16;
	for (__u32 i = 0; i < VLAN_TAGS; i++)
		if (ETH_HLEN + i * sizeof(struct vlan_header) < packet->network)
			bpf_skb_load_bytes(context, 2 * ETH_ALEN + i * sizeof(struct vlan_header),
					   &arrival->tags[i + 1], sizeof(struct vlan_header));
	return 0;
}

static __always_inline bool tags_pop(hook_context *context)
{
	for (int i = 0; i < ARRIVAL_TAGS; i++)
		if (bpf_skb_vlan_pop(context))
			return false;
	return true;
}

static __always_inline bool tags_push(hook_context *context, const struct arrival *arrival)
{
	for (int i = ARRIVAL_TAGS - 1; i >= 0; i--)
		if (arrival->tags[i] && bpf_skb_vlan_push(context, arrival->tags[i], bpf_ntohs(arrival->tags[i] >> 16)))
			return false;
	return true;
}

/*
 * Resizes the packet to "length" bytes, or as close as the kernel allows. "transport" is the offset of the transport
 * header.
 */
__noinline bool buffer_resize(hook_context *context, __u32 transport, __u32 length)
{
	int cut = transport + 2;

	/*
	 * The steps are:
	 * 1. Remove the old headers. As a side effect, the kernel cancels checksum offload. A pending offload would
	 *    corrupt Weir's own checksum.
	 * 2. Add the removed space back. Older kernels need this for step 3.
	 * 3. Resize the packet.
	 */
	return tags_pop(context) && !bpf_skb_change_tail(context, ETH_HLEN + sizeof(struct ipv6hdr) + cut, 0) &&
	       !bpf_skb_adjust_room(context, -cut, BPF_ADJ_ROOM_MAC, 0) &&
	       !bpf_skb_adjust_room(context, cut, BPF_ADJ_ROOM_MAC, 0) &&
	       (!bpf_skb_change_tail(context, length, 0) ||
		(length < transport && !bpf_skb_change_tail(context, transport, 0)));
}

static __always_inline void syn_options_write(__be32 *words, const struct segment *syn)
{
	const __u32 nops = OPTION_NOP * 0x01010101;

	words[0] = bpf_htonl(OPTION_MSS << 24 | 4 << 16 | syn->mss);
	words[1] = bpf_htonl(syn->sack ? nops << 16 | OPTION_SACK_PERMITTED << 8 | 2 : nops);
	words[2] = bpf_htonl(syn->scale != NO_SCALE ? nops << 24 | OPTION_SCALE << 16 | 3 << 8 | syn->scale : nops);
}

/*
 * Writes a segment's Ethernet, IP and TCP headers, except for the TCP checksum. Returns the offset of the payload, or 0
 * if a kernel helper fails.
 */
__noinline int headers_write(hook_context *context, struct arrival *arrival, struct segment *segment, bool is_answer)
{
	const struct hello_scratch *binding = hello_scratch_find();
	struct answer *answer = answer_find();
	struct packet answered = {};
	struct ethhdr ethernet;
	struct tcphdr *tcp;
	__u32 header, headers;

	if (!arrival || !segment || !answer || !binding)
		return 0;
	answered.family = arrival->family;
	if (is_answer)
		answered.key = arrival->key;
	else
		key_reverse(&answered.key, &arrival->key);
	header = sizeof(*tcp) + (segment->flags & TCP_SYN ? SYN_OPTION_BYTES : 0);
	headers = answer_header_length(&answered) + header;
	answer_ip_header(answer, &answered, IPPROTO_TCP, header + segment->length);
	tcp = (void *)(answer->packet + answer_header_length(&answered));
	*tcp = (struct tcphdr){
		.source = answered.key.destination_port,
		.dest = answered.key.source_port,
		.seq = bpf_htonl(segment->sequence),
		.ack_seq = bpf_htonl(segment->acknowledgment),
		.doff = header / 4,
		.window = bpf_htons(segment->window),
	};
	((__u8 *)tcp)[13] = segment->flags;
	syn_options_write((__be32 *)(tcp + 1), segment);
	__builtin_memcpy(ethernet.h_dest, arrival->macs + (is_answer ? ETH_ALEN : 0), ETH_ALEN);
	__builtin_memcpy(ethernet.h_source, arrival->macs + (is_answer ? 0 : ETH_ALEN), ETH_ALEN);
	ethernet.h_proto = bpf_htons(arrival->family == FAMILY_V4 ? ETH_P_IP : ETH_P_IPV6);
	if (!buffer_resize(context, binding->transport, ETH_HLEN + headers + segment->length) ||
	    bpf_skb_store_bytes(context, 0, &ethernet, sizeof(ethernet), 0) ||
	    bpf_skb_store_bytes(context, ETH_HLEN, answer->packet, answer_bound(headers), 0))
		return 0;
	return ETH_HLEN + headers;
}

/*
 * Overwrites the packet with the TCP segment that "segment" describes. The addresses, MACs and VLAN tags come from
 * "arrival". If is_answer is set, source and destination are swapped. The payload comes from the buffered client bytes
 * in "hello". Returns false if a kernel helper fails.
 */
__noinline bool segment_write(hook_context *context, struct arrival *arrival, struct segment *segment, bool is_answer,
			      struct hello *hello)
{
	__u32 data, transport, length;
	__u16 check;

	if (!arrival || !segment)
		return false;
	data = headers_write(context, arrival, segment, is_answer);
	if (!data || (hello && segment->length &&
		      bpf_skb_store_bytes(context, data, hello->bytes + at_most(segment->from, HELLO_ROOM),
					  at_most(segment->length - 1, HELLO_PART - 1) + 1, 0)))
		return false;
	transport = ETH_HLEN + (arrival->family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr));
	length = data + segment->length - transport;
	check = ~checksum_fold(checksum_pseudo(&arrival->key, length) + (__u32)bytes_sum(context, transport, length));
	return !bpf_skb_store_bytes(context, transport + offsetof(struct tcphdr, check), &check, sizeof(check),
				    BPF_F_INVALIDATE_HASH) &&
	       tags_push(context, arrival);
}

/*
 * Sends the TCP segment in binding->out as a reply to the current packet. The reply leaves through the interface on
 * which the packet arrived, addressed to the sender's MAC. Returns the verdict.
 */
__noinline int segment_answer(hook_context *context, struct packet *packet, struct hello_scratch *binding)
{
	if (!packet || !binding)
		return TC_ACT_SHOT;
	arrival_store(context, packet, &binding->arrival);
	if (!segment_write(context, &binding->arrival, &binding->out, true, NULL))
		return drop(REASON_REWRITE_FAILED);
	count_reason(binding->reason);
	mark_sent(context);
	return bpf_redirect(packet->interface, packet->egress ? BPF_F_INGRESS : 0);
}

#endif
