/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Reads the TCP segments of a connection that has no target yet, and writes those that this host sends in the name of either end. A
 * program cannot make a packet, so each is written into the buffer of the one that has come.
 */
#ifndef WEIR_SNI_SEGMENT_H
#define WEIR_SNI_SEGMENT_H

#include "output/reject.h"
#include "packet/tcp_options.h"
#include "sni/cookie.h"

#define SCALE_MOST 14 /* RFC 7323 section 2.3 */
#define MSS_DEFAULT_V6 1220
#define SYN_OPTIONS 12 /* bytes */
#define SUMMED_MOST 0x10000

static __always_inline __u32 mss_default(__u8 family)
{
	return family == FAMILY_V4 ? MSS_LEAST : MSS_DEFAULT_V6;
}

static __always_inline __u32 mss_of(__u32 mtu, __u8 family)
{
	return mtu - sizeof(struct tcphdr) - (family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr));
}

/* The last two bytes of an option of this length; -1 if there is none. */
__noinline int option_value(hook_context *context, __u32 transport, __u32 kind, __u32 length)
{
	__u32 found = option_find(context, transport, kind);
	__be16 value = 0;

	if ((found & 0xff) != length || bpf_skb_load_bytes(context, (found >> 8) + length - 2, &value, sizeof(value)))
		return -1;
	return bpf_ntohs(value);
}

/* 0: its header is longer than the packet. */
__noinline int segment_read(hook_context *context, struct packet *packet, struct segment *segment)
{
	const struct tcphdr *tcp = packet ? packet_at(context, packet->transport, sizeof(*tcp)) : NULL;
	__u32 end;
	int value;

	if (!tcp || !segment)
		return 0;
	*segment = (struct segment){
		.sequence = bpf_ntohl(tcp->seq),
		.acknowledgment = bpf_ntohl(tcp->ack_seq),
		.window = bpf_ntohs(tcp->window),
		.from = packet->transport + tcp->doff * 4,
		/* A FIN stands behind the last fragment. */
		.flags = packet->tcp_flags & (packet->flags & PACKET_FIRST_FRAGMENT ? ~TCP_FIN : ~0),
	};
	end = packet->flags & PACKET_GSO ? hook_length(context) : packet->network + packet->bytes;
	if (segment->from > end)
		return 0;
	segment->length = end - segment->from;
	if (!(packet->tcp_flags & TCP_SYN))
		return 1;
	value = option_value(context, packet->transport, OPTION_MSS, 4);
	segment->mss = value > 0 ? (__u32)value : mss_default(packet->family);
	value = option_value(context, packet->transport, OPTION_SCALE, 3);
	segment->scale = value < 0 ? NO_SCALE : min_u32(value & 0xff, SCALE_MOST);
	segment->sack = option_value(context, packet->transport, OPTION_SACK_PERMITTED, 2) >= 0;
	return 1;
}

__noinline int part_sum(hook_context *context, __u32 from, __u32 length)
{
	struct answer *room = answer_find();
	__u64 part = at_most(length - 1, CHECKSUM_PART - 1) + 1;

	if (!room || bpf_skb_load_bytes(context, from, room->packet, part))
		return 0;
	__builtin_memset(room->packet + part, 0, sizeof(__u32));
	return checksum_fold(
		bpf_csum_diff(NULL, 0, (__be32 *)room->packet, at_most((part + 3) & ~3, CHECKSUM_PART), 0));
}

/* The sum of so many bytes of the packet, not folded. */
__noinline int bytes_sum(hook_context *context, __u32 from, __u32 length)
{
	__u32 sum = 0;

#pragma clang loop unroll(disable)
	for (__u32 done = 0; done < SUMMED_MOST && done < length; done += CHECKSUM_PART)
		sum += part_sum(context, from + done, length - done);
	return sum;
}

/*
 * Whether the checksum is right. What is kept leaves with a new one, so that the target could not tell any more. That of a fragment cannot
 * be checked, and those that a card has checked, or was to finish, need not.
 */
__noinline int segment_is_sound(hook_context *context, struct packet *packet)
{
	const struct tcphdr *tcp = packet ? packet_at(context, packet->transport, sizeof(*tcp)) : NULL;
	__u32 length, pseudo;

	if (!tcp)
		return 0;
	length = packet->network + packet->bytes - packet->transport;
	pseudo = checksum_pseudo(&packet->key, length);
	return packet->flags & (PACKET_GSO | PACKET_FIRST_FRAGMENT) || tcp->check == pseudo ||
	       bpf_csum_level(context, BPF_CSUM_LEVEL_QUERY) >= 0 ||
	       checksum_fold(pseudo + bytes_sum(context, packet->transport, length)) == 0xffff;
}

/* Notes how a client's packet has come. */
__noinline int arrival_note(hook_context *context, struct packet *packet, struct arrival *arrival)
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
 * Gives the buffer this length. The kernel forgets a checksum that a card is to finish as in answer_resize(). What is cut off is put back
 * here, because older kernels would not resize the buffer a second time; nor does any cut it before its transport header.
 */
__noinline int buffer_resize(hook_context *context, __u32 transport, __u32 length)
{
	int cut = transport + 2;

	return tags_pop(context) && !bpf_skb_change_tail(context, ETH_HLEN + sizeof(struct ipv6hdr) + cut, 0) &&
	       !bpf_skb_adjust_room(context, -cut, BPF_ADJ_ROOM_MAC, 0) &&
	       !bpf_skb_adjust_room(context, cut, BPF_ADJ_ROOM_MAC, 0) &&
	       (!bpf_skb_change_tail(context, length, 0) ||
		(length < transport && !bpf_skb_change_tail(context, transport, 0)));
}

static __always_inline void syn_options_write(__be32 *words, const struct segment *syn)
{
	const __u32 nothing = OPTION_NOP * 0x01010101;

	words[0] = bpf_htonl(OPTION_MSS << 24 | 4 << 16 | syn->mss);
	words[1] = bpf_htonl(syn->sack ? nothing << 16 | OPTION_SACK_PERMITTED << 8 | 2 : nothing);
	words[2] =
		bpf_htonl(syn->scale != NO_SCALE ? nothing << 24 | OPTION_SCALE << 16 | 3 << 8 | syn->scale : nothing);
}

/* All headers but for TCP's checksum; the offset of the data, or 0. back: to where the packet has come from. */
__noinline int headers_write(hook_context *context, struct arrival *arrival, struct segment *segment, __u32 back)
{
	const struct hello_scratch *work = hello_scratch_find();
	struct answer *room = answer_find();
	struct packet answered = {};
	struct ethhdr ethernet;
	struct tcphdr *tcp;
	__u32 header, both;

	if (!arrival || !segment || !room || !work)
		return 0;
	answered.family = arrival->family;
	if (back)
		answered.key = arrival->key;
	else
		key_reverse(&answered.key, &arrival->key);
	header = sizeof(*tcp) + (segment->flags & TCP_SYN ? SYN_OPTIONS : 0);
	both = answer_header_length(&answered) + header;
	answer_ip_header(room, &answered, IPPROTO_TCP, header + segment->length);
	tcp = (void *)(room->packet + answer_header_length(&answered));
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
	__builtin_memcpy(ethernet.h_dest, arrival->macs + (back ? ETH_ALEN : 0), ETH_ALEN);
	__builtin_memcpy(ethernet.h_source, arrival->macs + (back ? 0 : ETH_ALEN), ETH_ALEN);
	ethernet.h_proto = bpf_htons(arrival->family == FAMILY_V4 ? ETH_P_IP : ETH_P_IPV6);
	if (!buffer_resize(context, work->transport, ETH_HLEN + both + segment->length) ||
	    bpf_skb_store_bytes(context, 0, &ethernet, sizeof(ethernet), 0) ||
	    bpf_skb_store_bytes(context, ETH_HLEN, room->packet, answer_bound(both), 0))
		return 0;
	return ETH_HLEN + both;
}

/* Makes the packet a segment of this connection. Its data are those of the hello, if it has any. 0: the kernel has refused. */
__noinline int segment_write(hook_context *context, struct arrival *arrival, struct segment *segment, __u32 back,
			     struct hello *hello)
{
	__u32 data, transport, length;
	__u16 check;

	if (!arrival || !segment)
		return 0;
	data = headers_write(context, arrival, segment, back);
	if (!data || (hello && segment->length &&
		      bpf_skb_store_bytes(context, data, hello->bytes + at_most(segment->from, HELLO_ROOM),
					  at_most(segment->length - 1, HELLO_PART - 1) + 1, 0)))
		return 0;
	transport = ETH_HLEN + (arrival->family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr));
	length = data + segment->length - transport;
	check = ~checksum_fold(checksum_pseudo(&arrival->key, length) + (__u32)bytes_sum(context, transport, length));
	return !bpf_skb_store_bytes(context, transport + offsetof(struct tcphdr, check), &check, sizeof(check),
				    BPF_F_INVALIDATE_HASH) &&
	       tags_push(context, arrival);
}

/* Answers the packet by the segment in the scratch memory, by the interface and to the MAC that it has come from. A verdict. */
__noinline int segment_answer(hook_context *context, struct packet *packet, __u32 reason)
{
	struct hello_scratch *work = hello_scratch_find();

	if (!packet || !work)
		return drop(REASON_REWRITE_FAILED);
	arrival_note(context, packet, &work->arrival);
	if (!segment_write(context, &work->arrival, &work->out, true, NULL))
		return drop(REASON_REWRITE_FAILED);
	count_reason(reason);
	mark_sent(context);
	return bpf_redirect(packet->interface, packet->egress ? BPF_F_INGRESS : 0);
}

/*
 * Lets a segment come in as if the client had sent it. So it finds its way like every other, also to a target on this host or behind a
 * tunnel, and is counted.
 */
static __always_inline void segment_feed(hook_context *context, struct hello *hello, struct segment *segment)
{
	if (!segment_write(context, &hello->arrival, segment, false, hello) ||
	    bpf_clone_redirect(context, hello->arrival.interface, BPF_F_INGRESS))
		count_reason(REASON_REWRITE_FAILED);
}

#endif
