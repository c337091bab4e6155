/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Sends TCP resets and ICMP errors. The reply overwrites the received packet and goes back out of the same interface.
 * This code runs only at the TC hook.
 */
#ifndef WEIR_OUTPUT_REJECT_H
#define WEIR_OUTPUT_REJECT_H

#include "flow/syn_challenge.h"
#include "output/send.h"
#include "packet/icmp.h"
#include "packet/ip_header.h"
#include "select/limit.h"
#include "select/rejection.h"

#define ANSWER_TTL 64
#define ICMP_ERROR_MAX_BYTES 576 /* RFC 1812 section 4.3.2.3 */
#define ICMPV6_ERROR_MAX_BYTES IPV6_MINIMUM_MTU /* RFC 4443 section 2.4 (c) */
/*
 * Each CPU sends at most this many ICMP errors per second, and may send them in one burst. RSTs need no limit: an RST
 * is no larger than the packet that it answers, so it cannot amplify traffic.
 */
#define ANSWER_RATE 1000
#define ICMP_PORT_UNREACHABLE 3
#define ICMP_FRAGMENTATION_NEEDED 4
#define ICMPV6_DESTINATION_UNREACHABLE 1
#define ICMPV6_PACKET_TOO_BIG 2
#define ICMPV6_TIME_EXCEEDED 3
#define ICMPV6_PORT_UNREACHABLE 4
#define INTERNETWORK_CONTROL 0xc0 /* the precedence of ICMP errors: RFC 1812 section 4.3.2.5 */

/* Whether the source is a single host that can be reached from this interface (RFC 1122 section 3.2.2). */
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

/* Whether a packet may be answered. False if the answer could cause a loop or a packet storm. */
static __always_inline bool may_answer(hook_context *context, const struct packet *packet)
{
	return (is_udp(packet) || packet->key.protocol == IPPROTO_TCP) && !(packet->flags & PACKET_LATER_FRAGMENT) &&
	       !(packet->tcp_flags & TCP_RST) && has_unicast_source(packet) && !is_multicast(context, packet);
}

/*
 * Returns "length" unchanged, but proves its bounds to the verifier (needed before Linux 6.3). "length" must be at
 * least 20.
 */
static __always_inline __u32 answer_bound(__u32 length)
{
	/*
	 * The mask leaves a valid length unchanged, and shows the verifier an upper bound. An "if" would not work:
	 * older verifiers forget the bounds from a comparison when the value is copied to another register.
	 */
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

/* Writes the IP header of an RST or ICMP error in reply to the packet. The length excludes this header. */
static __always_inline void answer_ip_header(struct answer *answer, const struct packet *packet, __u8 protocol,
					     __u32 length)
{
	struct ipv6hdr *ip6 = (void *)answer->packet;
	struct iphdr *ip4 = (void *)answer->packet;

	if (packet->family == FAMILY_V4) {
		__builtin_memset(answer->packet, 0, sizeof(*ip4));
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
	__builtin_memset(answer->packet, 0, sizeof(*ip6));
	*answer->packet = 0x60;
	ip6->payload_len = bpf_htons(length);
	ip6->nexthdr = protocol;
	ip6->hop_limit = ANSWER_TTL;
	__builtin_memcpy(&ip6->saddr, packet->key.destination, sizeof(ip6->saddr));
	__builtin_memcpy(&ip6->daddr, packet->key.source, sizeof(ip6->daddr));
}

#define CHECKSUM_PART 508 /* bpf_csum_diff() takes whole words, and fewer than 512 bytes in one call */

/* Returns the transport checksum of a generated reply. The caller must zero-pad the data to a multiple of 4 bytes. */
__noinline int answer_checksum(struct packet *packet, __u32 protocol, __u32 length)
{
	struct answer *answer = answer_find();
	__u64 sum = 0;

	if (!answer || !packet)
		return 0;
	if (protocol != IPPROTO_ICMP) { /* the ICMPv4 checksum does not include a pseudo header */
		sum = (__u64)bpf_htonl(length) + bpf_htonl(protocol);
		for (int i = 0; i < 4; i++) /* the unused words of an IPv4 address are zero */
			sum += (__u64)packet->key.source[i] + packet->key.destination[i];
	}
	length = (length + 3) & ~3u;
	for (__u32 at = 0; at < ICMPV6_ERROR_MAX_BYTES; at += CHECKSUM_PART) {
		__u32 part = length > at ? length - at : 0;

		if (part > CHECKSUM_PART)
			part = CHECKSUM_PART;
		/*
		 * Stop the compiler from optimizing away the mask below. Old BPF verifiers need the mask to bound
		 * "part".
		 */
		barrier_var(part);
		part &= 511;
		sum += bpf_csum_diff(NULL, 0, (__be32 *)(answer->packet + answer_header_length(packet) + at), part, 0);
	}
	return (__u16)~checksum_fold(sum);
}

/*
 * Builds an RST for the packet (RFC 9293 section 3.10.7.1), or a challenge ACK if the reason is REASON_SYN_CHALLENGED.
 * Returns its length, or 0 on failure.
 */
__noinline int answer_tcp(hook_context *context, struct packet *packet, enum reason reason)
{
	struct answer *answer = answer_find();
	const struct tcphdr *request;
	struct tcphdr *reset;
	__u32 header, data;

	if (!answer || !packet)
		return 0;
	request = packet_at(context, packet->transport, sizeof(*request));
	if (!request)
		return 0;
	header = answer_header_length(packet);
	/* Compute the payload size. A GSO packet can be longer than its IP header says. */
	data = (packet->flags & PACKET_GSO ? hook_length(context) : packet->network + packet->bytes) -
	       packet->transport - request->doff * 4;
	answer_ip_header(answer, packet, IPPROTO_TCP, sizeof(*reset));
	reset = (void *)(answer->packet + header);
	__builtin_memset(reset, 0, sizeof(*reset));
	reset->source = request->dest;
	reset->dest = request->source;
	reset->doff = sizeof(*reset) / 4;
	reset->rst = reason != REASON_SYN_CHALLENGED;
	if (!reset->rst) {
		reset->ack = 1;
		reset->ack_seq = bpf_htonl(challenge_number(&packet->key));
	} else if (request->ack) {
		reset->seq = request->ack_seq;
	} else {
		reset->ack = 1;
		reset->ack_seq = bpf_htonl(bpf_ntohl(request->seq) + data + request->syn + request->fin);
	}
	reset->check = answer_checksum(packet, IPPROTO_TCP, sizeof(*reset));
	return header + sizeof(*reset);
}

/* Builds the ICMP error for a refused packet. Returns its length, or 0 if none should be sent. */
__noinline int answer_icmp(hook_context *context, struct packet *packet, enum reason reason, __u32 mtu)
{
	const struct settings *settings = settings_find();
	struct answer *answer = answer_find();
	struct icmp_header *icmp;
	__u32 header, quoted;
	bool v4;

	if (!answer || !packet ||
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
	icmp->rest = 0;
	if (reason == REASON_TTL_EXPIRED) {
		icmp->type = v4 ? ICMP_TIME_EXCEEDED : ICMPV6_TIME_EXCEEDED;
		icmp->code = 0;
	} else if (reason == REASON_TOO_BIG) {
		icmp->rest = bpf_htonl(mtu);
		icmp->type = v4 ? ICMP_DESTINATION_UNREACHABLE : ICMPV6_PACKET_TOO_BIG;
		icmp->code = v4 ? ICMP_FRAGMENTATION_NEEDED : 0;
	}
	icmp->checksum = 0;
	if (bpf_skb_load_bytes(context, packet->network, icmp + 1, quoted))
		return 0;
	__builtin_memset((__u8 *)(icmp + 1) + quoted, 0, sizeof(__u32));
	icmp->checksum = answer_checksum(packet, v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, sizeof(*icmp) + quoted);
	return header + sizeof(*icmp) + quoted;
}

/* A VLAN tag, in the form that bpf_skb_vlan_push() takes. */
struct answer_tag {
	__be16 protocol;
	__u16 tag;
};

/* Pops a VLAN tag if it would prevent resizing the packet. The caller must restore the tag from *popped. */
static __always_inline bool answer_untag(hook_context *context, struct answer_tag *popped)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet) + sizeof(struct vlan_header));
	const struct vlan_header *inside = (const void *)(ethernet + 1);

	if (!ethernet || (ethernet->h_proto != bpf_htons(ETH_P_8021Q) && ethernet->h_proto != bpf_htons(ETH_P_8021AD)))
		return true;
	popped->protocol = context->vlan_present ? context->vlan_proto : ethernet->h_proto;
	popped->tag = context->vlan_present ? context->vlan_tci : bpf_ntohs(inside->tag);
	/*
	 * One pop is enough even with two VLAN tags. The kernel moves the second tag into the skb's metadata, where it
	 * does not prevent resizing.
	 */
	return !bpf_skb_vlan_pop(context);
}

/*
 * Resizes the packet to "length" bytes, not counting the Ethernet header. Also cancels any pending checksum offload,
 * which would corrupt the packet's new contents.
 */
static __always_inline bool answer_resize(hook_context *context, __u32 length)
{
	/*
	 * BPF has no helper that cancels checksum offload. But the kernel cancels it when the header that holds the
	 * checksum is removed. So make the packet too long, and then cut the excess from the front.
	 */
	return !bpf_skb_change_tail(context, ETH_HLEN + HEADERS_MAX + length, 0) &&
	       !bpf_skb_adjust_room(context, -HEADERS_MAX, BPF_ADJ_ROOM_MAC, 0);
}

/* Replaces the IP packet with the packet in the per-CPU answer buffer. The frame keeps its MACs and its VLAN tags. */
__noinline bool answer_store(hook_context *context, __u32 length)
{
	struct answer_tag outer = {}, inner = {};
	struct answer *answer = answer_find();

	if (!answer || length < sizeof(struct iphdr))
		return false;
	length = answer_bound(length);
	return answer_untag(context, &outer) && answer_untag(context, &inner) && answer_resize(context, length) &&
	       !bpf_skb_store_bytes(context, ETH_HLEN, answer->packet, length, BPF_F_RECOMPUTE_CSUM) &&
	       !(inner.protocol && bpf_skb_vlan_push(context, inner.protocol, inner.tag)) &&
	       !(outer.protocol && bpf_skb_vlan_push(context, outer.protocol, outer.tag));
}

/* Converts the frame between IPv4 and IPv6. The caller must then replace the IP packet with answer_store(). */
static __always_inline bool answer_change_family(hook_context *context, __u8 family)
{
	const __be16 type = ethertype_of(family);

	return !bpf_skb_change_proto(context, type, 0) &&
	       !bpf_skb_store_bytes(context, offsetof(struct ethhdr, h_proto), &type, sizeof(type), 0);
}

/* Replies with the prepared RST or ICMP error, overwriting the current packet. Returns the verdict, or 0 on failure. */
__noinline int answer_send(hook_context *context, __u32 length)
{
	struct ethhdr *ethernet = answer_store(context, length) ? packet_at(context, 0, sizeof(*ethernet)) : NULL;
	__u8 mac[ETH_ALEN];

	if (!ethernet)
		return 0;
	__builtin_memcpy(mac, ethernet->h_dest, sizeof(mac));
	__builtin_memcpy(ethernet->h_dest, ethernet->h_source, sizeof(mac));
	__builtin_memcpy(ethernet->h_source, mac, sizeof(mac));
	mark_sent(context);
	return bpf_redirect(context->ifindex, 0);
}

/*
 * Resets the receiver of a TCP segment, by turning the segment into an RST and forwarding a clone. Resetting the sender
 * is up to the caller.
 */
__noinline int reset_other_endpoint(hook_context *context, struct packet *packet)
{
	struct tcphdr *tcp = packet ? tcp_header(context, packet) : NULL;
	__u16 *flags, before;

	if (!tcp || tcp->syn)
		return 0;
	flags = (__u16 *)&tcp->ack_seq + 2;
	before = *flags;
	tcp->rst = 1;
	tcp->fin = 0;
	if (hook_fix_checksum(context, packet, 0, (__u16)~before + *flags))
		bpf_clone_redirect(context, context->ifindex, BPF_F_INGRESS);
	return 0;
}

/* Returns the MTU for an ICMP "packet too big" error. For IPv6 it is never below 1280 bytes. */
static __always_inline __u32 reported_mtu(const struct packet *packet, const struct hop *hop)
{
	/*
	 * Always report the minimum MTU to an IPv6 client on this host. Linux ignores the error unless it lowers the
	 * client's current path MTU, which Weir does not know.
	 */
	return packet->family == FAMILY_V6 && (packet->interface == LOOPBACK_INTERFACE || hop->mtu < IPV6_MINIMUM_MTU) ?
		       IPV6_MINIMUM_MTU :
		       hop->mtu;
}

/*
 * Answers a refused packet according to scratch->reason, or just drops it if no answer is allowed. Returns the verdict.
 */
__noinline int reject(hook_context *context, struct scratch *scratch)
{
	struct packet *packet;
	enum reason reason;
	int length, verdict;

	if (!scratch)
		return TC_ACT_SHOT;
	packet = &scratch->packet;
	reason = scratch->reason;
	if (!may_answer(context, packet))
		return drop(reason);
	if (is_udp(packet) || reason == REASON_TOO_BIG || reason == REASON_TTL_EXPIRED)
		length = answer_icmp(context, packet, reason, reported_mtu(packet, &scratch->rewrite.hop));
	else
		length = answer_tcp(context, packet, reason);
	if (length <= 0)
		return drop(reason);
	if (reason == REASON_ENDED)
		reset_other_endpoint(context, packet);
	verdict = answer_send(context, length);
	if (!verdict)
		return drop(REASON_REWRITE_FAILED);
	count_reason(is_always_answered(reason) || reason == REASON_DENIED ? reason : REASON_REJECTED);
	return verdict;
}

#endif
