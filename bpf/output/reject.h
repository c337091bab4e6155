/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * With :when-no-target :reject, a client whose connection no target can take is told at once: by an RST for TCP, by "port
 * unreachable" for UDP. The answer is written in memory and takes the packet's place in its buffer, which goes back by the
 * interface and to the MAC it came from. Only at TC: XDP leaves such packets to it.
 */
#ifndef WEIR_OUTPUT_REJECT_H
#define WEIR_OUTPUT_REJECT_H

#include "output/send.h"
#include "packet/icmp.h"
#include "select/limit.h"

#define ANSWER_TTL 64
#define ICMP_ERROR_MAX_BYTES 576 /* bytes of an ICMP error: RFC 1812 section 4.3.2.3 */
#define ICMPV6_ERROR_MAX_BYTES 1280 /* and RFC 4443 section 2.4 (c) */
/* ICMP errors a second and CPU, and as many at once. An RST needs no limit: it is no larger than what it answers. */
#define ANSWER_RATE 1000
#define ICMP_PORT_UNREACHABLE 3
#define ICMP_FRAGMENTATION_NEEDED 4
#define ICMPV6_DESTINATION_UNREACHABLE 1
#define ICMPV6_PACKET_TOO_BIG 2
#define ICMPV6_PORT_UNREACHABLE 4
#define INTERNETWORK_CONTROL 0xc0 /* the precedence of ICMP errors: RFC 1812 section 4.3.2.5 */

static __always_inline struct answer *answer_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&answers, &zero);
}

/* Whether an address is that of one host which can be reached from this interface (RFC 1122 section 3.2.2). */
static __always_inline bool has_unicast_source(const struct packet *packet)
{
	const __be32 *source = packet->key.source;
	__u32 first = bpf_ntohl(source[0]) >> 24;

	if (address_is_loopback(packet->family, source))
		return packet->interface == LOOPBACK_INTERFACE;
	if (packet->family == FAMILY_V4)
		return first != 0 && first < 224;
	return first != 0xff && (source[0] | source[1] | source[2] | source[3]);
}

/* What must never be answered, so that no answer causes another, or one packet many. */
static __always_inline bool may_answer(hook_context *context, const struct packet *packet)
{
	return !(packet->flags & PACKET_LATER_FRAGMENT) && !(packet->tcp_flags & TCP_RST) &&
	       has_unicast_source(packet) && !is_multicast(context, packet);
}

/*
 * The same length, of at least an IPv4 header, as kernels before 6.3 want to see it: they forget a comparison when a register is
 * copied, and follow a mask and a sum.
 */
static __always_inline __u32 answer_bound(__u32 length)
{
	length -= sizeof(struct iphdr);
	barrier_var(length);
	length &= ANSWER_LENGTHS - 1;
	barrier_var(length);
	return length + sizeof(struct iphdr);
}

static __always_inline __u32 answer_header_length(const struct packet *packet)
{
	return packet->family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr);
}

/* The IP header of an answer with so many bytes behind it. */
static __always_inline void answer_ip_header(struct answer *answer, const struct packet *packet, __u8 protocol,
					     __u32 length)
{
	struct ipv6hdr *ip6 = (void *)answer->packet;
	struct iphdr *ip4 = (void *)answer->packet;

	__builtin_memset(answer->packet, 0, sizeof(*ip6));
	if (packet->family == FAMILY_V4) {
		*answer->packet = IPV4_WITHOUT_OPTIONS;
		ip4->tos = protocol == IPPROTO_ICMP ? INTERNETWORK_CONTROL : 0;
		ip4->tot_len = bpf_htons(sizeof(*ip4) + length);
		ip4->frag_off = IPV4_DONT_FRAGMENT;
		ip4->ttl = ANSWER_TTL;
		ip4->protocol = protocol;
		ip4->saddr = packet->key.destination[0];
		ip4->daddr = packet->key.source[0];
		ip4->check = ~checksum_fold(bpf_csum_diff(NULL, 0, (__be32 *)ip4, sizeof(*ip4), 0));
		return;
	}
	*answer->packet = 0x60;
	ip6->payload_len = bpf_htons(length);
	ip6->nexthdr = protocol;
	ip6->hop_limit = ANSWER_TTL;
	__builtin_memcpy(&ip6->saddr, packet->key.destination, sizeof(ip6->saddr));
	__builtin_memcpy(&ip6->daddr, packet->key.source, sizeof(ip6->daddr));
}

#define CHECKSUM_PART 508 /* whole words below 512, the most that the helper takes at once */

/* The checksum of the so many bytes behind the answer's IP header. Behind them stand zeros up to a whole word. */
__noinline int answer_checksum(struct packet *packet, __u32 protocol, __u32 length)
{
	struct answer *answer = answer_find();
	__u64 sum = 0;

	if (!answer || !packet)
		return 0;
	if (protocol != IPPROTO_ICMP) { /* ICMP of IPv4 has no pseudo header */
		sum = (__u64)bpf_htonl(length) + bpf_htonl(protocol);
		for (int i = 0; i < 4; i++) /* of an IPv4 address the last three words are zero */
			sum += (__u64)packet->key.source[i] + packet->key.destination[i];
	}
	length = (length + 3) & ~3u;
	for (__u32 at = 0; at < ICMPV6_ERROR_MAX_BYTES; at += CHECKSUM_PART) {
		__u32 part = length > at ? length - at : 0;

		if (part > CHECKSUM_PART)
			part = CHECKSUM_PART;
		barrier_var(part); /* as in answer_bound() */
		part &= 511;
		sum += bpf_csum_diff(NULL, 0, (__be32 *)(answer->packet + answer_header_length(packet) + at), part, 0);
	}
	return (__u16)~checksum_fold(sum);
}

/* RFC 9293 section 3.10.7.1; the length of the answer, 0 if there is none. */
__noinline int answer_tcp(hook_context *context, struct packet *packet)
{
	struct answer *answer = answer_find();
	const struct tcphdr *asked;
	struct tcphdr *reset;
	__u32 header, data;

	if (!answer || !packet)
		return 0;
	asked = packet_at(context, packet->transport, sizeof(*asked));
	if (!asked)
		return 0;
	header = answer_header_length(packet);
	/* A segmented packet may be longer than its header can say. */
	data = (packet->flags & PACKET_GSO ? hook_length(context) : packet->network + packet->bytes) -
	       packet->transport - asked->doff * 4;
	answer_ip_header(answer, packet, IPPROTO_TCP, sizeof(*reset));
	reset = (void *)(answer->packet + header);
	__builtin_memset(reset, 0, sizeof(*reset));
	reset->source = asked->dest;
	reset->dest = asked->source;
	reset->doff = sizeof(*reset) / 4;
	reset->rst = 1;
	if (asked->ack) {
		reset->seq = asked->ack_seq;
	} else {
		reset->ack = 1;
		reset->ack_seq = bpf_htonl(bpf_ntohl(asked->seq) + data + asked->syn + asked->fin);
	}
	reset->check = answer_checksum(packet, IPPROTO_TCP, sizeof(*reset));
	return header + sizeof(*reset);
}

/*
 * "Port unreachable", or with an MTU "too big", with as much of the packet as may be quoted; the length of the answer, 0 if there is
 * none.
 */
__noinline int answer_icmp(hook_context *context, struct packet *packet, __u32 mtu)
{
	const struct settings *settings = settings_find();
	struct answer *answer = answer_find();
	struct icmp_header *icmp;
	__u32 header, quoted;
	bool v4;

	if (!answer || !packet || !settings ||
	    !limit_take(&answer->full_at, ANSWER_RATE, settings->hz, settings->hz * (__u64)ANSWER_RATE, LIMIT_TAKE))
		return 0;
	v4 = packet->family == FAMILY_V4;
	header = answer_header_length(packet);
	quoted = packet->flags & PACKET_GSO ? hook_length(context) - packet->network : packet->bytes;
	if (quoted > (v4 ? ICMP_ERROR_MAX_BYTES : ICMPV6_ERROR_MAX_BYTES) - header - sizeof(*icmp))
		quoted = (v4 ? ICMP_ERROR_MAX_BYTES : ICMPV6_ERROR_MAX_BYTES) - header - sizeof(*icmp);
	if (quoted < sizeof(struct iphdr))
		return 0;
	quoted = answer_bound(quoted);
	answer_ip_header(answer, packet, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, sizeof(*icmp) + quoted);
	icmp = (void *)(answer->packet + header);
	icmp->type = v4 ? ICMP_DESTINATION_UNREACHABLE : ICMPV6_DESTINATION_UNREACHABLE;
	icmp->code = v4 ? ICMP_PORT_UNREACHABLE : ICMPV6_PORT_UNREACHABLE;
	if (mtu) {
		icmp->type = v4 ? ICMP_DESTINATION_UNREACHABLE : ICMPV6_PACKET_TOO_BIG;
		icmp->code = v4 ? ICMP_FRAGMENTATION_NEEDED : 0;
	}
	icmp->checksum = 0;
	icmp->rest = bpf_htonl(mtu);
	if (bpf_skb_load_bytes(context, packet->network, icmp + 1, quoted))
		return 0;
	__builtin_memset((__u8 *)(icmp + 1) + quoted, 0, sizeof(__u32));
	icmp->checksum = answer_checksum(packet, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, sizeof(*icmp) + quoted);
	return header + sizeof(*icmp) + quoted;
}

/* An Ethernet header's tag, which bpf_skb_vlan_push takes as it is. */
struct answer_tag {
	__be16 protocol;
	__u16 tag;
};

/*
 * Takes the outermost tag off, if the next one stands in the frame itself: the helpers that resize a packet want the IP header
 * right behind Ethernet's. The kernel moves the next one beside the packet.
 */
static __always_inline bool answer_untag(hook_context *context, struct answer_tag *off)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet) + sizeof(struct vlan_header));
	const struct vlan_header *inside = (const void *)(ethernet + 1);

	if (!ethernet || (ethernet->h_proto != bpf_htons(ETH_P_8021Q) && ethernet->h_proto != bpf_htons(ETH_P_8021AD)))
		return true;
	off->protocol = context->vlan_present ? context->vlan_proto : ethernet->h_proto;
	off->tag = context->vlan_present ? context->vlan_tci : bpf_ntohs(inside->tag);
	return !bpf_skb_vlan_pop(context);
}

/*
 * The packet's buffer, with room for so many bytes behind Ethernet's header. Whatever the kernel knew of its checksum must be
 * forgotten: that a card is to finish it most of all. It forgets that when the place where it begins is cut off.
 */
static __always_inline bool answer_resize(hook_context *context, __u32 length)
{
	return !bpf_skb_change_tail(context, ETH_HLEN + HEADERS_MAX + length, 0) &&
	       !bpf_skb_adjust_room(context, -HEADERS_MAX, BPF_ADJ_ROOM_MAC, 0);
}

/* Puts the answer into the packet's place and sends it back; 0: this can't be done. */
__noinline int answer_send(hook_context *context, __u32 length)
{
	struct answer_tag outer = {}, inner = {};
	struct answer *answer = answer_find();
	struct ethhdr *ethernet;
	__u8 mac[ETH_ALEN];

	if (!answer || length < sizeof(struct iphdr))
		return 0;
	length = answer_bound(length);
	if (!answer_untag(context, &outer) || !answer_untag(context, &inner) || !answer_resize(context, length) ||
	    bpf_skb_store_bytes(context, ETH_HLEN, answer->packet, length, BPF_F_RECOMPUTE_CSUM))
		return 0;
	ethernet = packet_at(context, 0, sizeof(*ethernet));
	if (!ethernet)
		return 0;
	__builtin_memcpy(mac, ethernet->h_dest, sizeof(mac));
	__builtin_memcpy(ethernet->h_dest, ethernet->h_source, sizeof(mac));
	__builtin_memcpy(ethernet->h_source, mac, sizeof(mac));
	if ((inner.protocol && bpf_skb_vlan_push(context, inner.protocol, inner.tag)) ||
	    (outer.protocol && bpf_skb_vlan_push(context, outer.protocol, outer.tag)))
		return 0;
	mark_sent(context);
	return bpf_redirect(context->ifindex, 0);
}

/* Answers a packet that is dropped for this reason; what gets no answer is dropped all the same. */
__noinline int reject(hook_context *context, struct packet *packet, __u32 reason)
{
	int length, verdict;

	if (!packet || !may_answer(context, packet))
		return drop(reason);
	length = packet->key.protocol == IPPROTO_TCP ? answer_tcp(context, packet) : answer_icmp(context, packet, 0);
	if (length <= 0)
		return drop(reason);
	verdict = answer_send(context, length);
	if (!verdict)
		return drop(REASON_REWRITE_FAILED);
	count_reason(reason == REASON_ENDED || reason == REASON_CONNECTION_UNKNOWN ? reason : REASON_REJECTED);
	return verdict;
}

#endif
