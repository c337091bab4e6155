/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Fragments an IPv4 packet that exceeds the MTU of its next hop and has no DF flag (RFC 791 section 3.2). This is
 * needed for packets that cannot be left to the kernel's stack; see must_bypass_stack().
 *
 * A BPF program cannot allocate a packet, so the fragments are made from clones:
 *
 * 1. fragment_packet() marks the packet in skb->cb, and re-injects it at ingress.
 * 2. At ingress, cut_next_fragment() clones the packet and trims the original to one fragment. The clone is re-injected
 *    and repeats this step for the next fragment.
 * 3. Each fragment is translated or encapsulated like a fragment from the network.
 */
#ifndef WEIR_OUTPUT_FRAGMENTATION_H
#define WEIR_OUTPUT_FRAGMENTATION_H

#include "output/valid_checksum.h"

#define FRAGMENT_UNIT 8 /* the unit of the fragment offset, in bytes */
#define IPV4_HEADER_MAX 60
#define ADJUST_ROOM_MAX 0xfff /* the limit for the bytes added by one call of bpf_skb_adjust_room() */
#define SPLIT_MARK 0x66726167 /* the value of skb->cb[0] while a packet is being split into fragments */

/* Indices in skb->cb for the fragmentation state. cb[0] and cb[1] are already in use. */
enum splitting {
	SPLIT_SIZE = 2, /* the payload bytes of each fragment but the last */
	SPLIT_DONE = 3, /* the payload bytes in earlier fragments */
	SPLIT_ORIGINAL = 4, /* frag_off (flags and fragment offset) of the original IP header */
};

static __always_inline bool is_being_split(const hook_context *context)
{
	return context->cb[0] == SPLIT_MARK && context->cb[1] == SENT_MARK_1;
}

/* Lowers a GSO packet's segment size (gso_size), so that its TCP segments fit the MTU. */
static __always_inline bool shrink_segments(hook_context *context, const struct packet *packet, __u32 mtu)
{
	__u32 headers = packet->transport - packet->network + packet->transport_length;
	int excess = min_u32(headers + packet->gso_size - mtu, ADJUST_ROOM_MAX);

	/*
	 * BPF cannot set gso_size directly, so use a side effect of bpf_skb_adjust_room():
	 * 1. Insert "excess" bytes. The kernel lowers gso_size by the same amount.
	 * 2. Remove those bytes again, with a flag that leaves gso_size alone.
	 */
	return mtu > headers && !bpf_skb_adjust_room(context, excess, BPF_ADJ_ROOM_NET, 0) &&
	       !bpf_skb_adjust_room(context, -excess, BPF_ADJ_ROOM_NET, BPF_F_ADJ_ROOM_FIXED_GSO);
}

/* Marks the packet to be split into fragments that fit this MTU. Returns false if the packet must be dropped. */
static __always_inline bool mark_for_split(hook_context *context, const struct packet *packet, __u32 mtu)
{
	struct iphdr *ip = packet_at(context, ETH_HLEN, sizeof(*ip));
	__u32 header = packet->transport - packet->network;

	/* The first fragment must hold the whole transport header (RFC 1858). */
	if (!ip || mtu < header + TCP_HEADER_MAX + FRAGMENT_UNIT)
		return false;
	context->cb[0] = SPLIT_MARK;
	context->cb[1] = SENT_MARK_1;
	context->cb[SPLIT_SIZE] = (min_u32(mtu, ANSWER_LENGTHS) - header) & -FRAGMENT_UNIT;
	context->cb[SPLIT_DONE] = 0;
	context->cb[SPLIT_ORIGINAL] = ip->frag_off;
	/*
	 * Set the "more fragments" flag, so that XDP passes the re-injected packet on to TC. XDP cannot read the mark
	 * in skb->cb, but it passes all fragments.
	 */
	if (!is_fragment(packet)) {
		ip->frag_off |= IPV4_MORE_FRAGMENTS;
		ip->check = checksum_apply(ip->check, IPV4_MORE_FRAGMENTS);
	}
	/*
	 * The packet is about to be re-injected at ingress for splitting. Decrement its TTL as a safeguard against
	 * endless loops.
	 */
	ip->ttl--;
	ip->check = checksum_apply(ip->check, TTL_DELTA);
	return true;
}

/* Handles a packet for which the pipeline has returned STEP_FRAGMENT. Returns the verdict. */
__noinline int fragment_packet(hook_context *context, struct scratch *scratch)
{
	struct packet *packet;
	bool crosses;
	__u32 mtu;

	if (!scratch)
		return TC_ACT_SHOT;
	packet = &scratch->packet;
	mtu = scratch->rewrite.hop.mtu;
	crosses = scratch->rewrite.mode & MODE_CROSS_FAMILY;
	if (packet->flags & PACKET_GSO) {
		if (!shrink_segments(context, packet, mtu))
			return drop(REASON_TOO_BIG);
		mark_unsent(context);
	} else {
		if (!is_fragment(packet) && !complete_checksum(context, packet, crosses))
			return drop(REASON_REWRITE_FAILED);
		/*
		 * Translation to IPv6 adds a fragment header, so subtract its size. If the packet is already a
		 * fragment, mtu_before_translation() has done that.
		 */
		if (!mark_for_split(context, packet,
				    mtu - (crosses && !is_fragment(packet) ? sizeof(struct ipv6_fragment) : 0)))
			return drop(REASON_TOO_BIG);
	}
	count_reason(REASON_FRAGMENTED);
	return bpf_redirect(context->ifindex, BPF_F_INGRESS);
}

/* Sets the length, the offset and the checksum in a fragment's header. Returns false if the offset is too large. */
static __always_inline bool fragment_header_write(struct iphdr *ip, __be16 original, __u32 done, __u32 length,
						  bool is_last)
{
	__u32 offset = bpf_ntohs(original & IPV4_FRAGMENT_OFFSET) + done / FRAGMENT_UNIT;
	__u32 delta = (__u16)~ip->tot_len + (__u16)~ip->frag_off;

	ip->tot_len = bpf_htons(length);
	ip->frag_off = bpf_htons(offset) | (is_last ? original & IPV4_MORE_FRAGMENTS : IPV4_MORE_FRAGMENTS);
	ip->ttl++; /* undoes the decrement in mark_for_split() */
	ip->check = checksum_apply(ip->check, delta + ip->tot_len + ip->frag_off + (__u16)~TTL_DELTA);
	return offset <= bpf_ntohs(IPV4_FRAGMENT_OFFSET);
}

/*
 * Performs one step of fragmentation: clones the packet for the next step, then trims the original to a single
 * fragment. Returns false if the packet must be dropped.
 */
__noinline bool cut_next_fragment(hook_context *context)
{
	const struct iphdr *ip = packet_at(context, ETH_HLEN, sizeof(*ip));
	const __u32 done = context->cb[SPLIT_DONE];
	struct answer *answer = answer_find();
	__u32 header, left, length;

	if (!ip || !answer)
		return false;
	header = ip->ihl * 4;
	left = bpf_ntohs(ip->tot_len) - header - done;
	length = min_u32(left, context->cb[SPLIT_SIZE]);
	context->cb[SPLIT_DONE] = done + length;
	if (!length || (length < left && bpf_clone_redirect(context, context->ifindex, BPF_F_INGRESS)))
		return false;
	mark_unsent(context);
	return !bpf_skb_load_bytes(context, ETH_HLEN, answer->packet, at_most(header - 1, IPV4_HEADER_MAX - 1) + 1) &&
	       !bpf_skb_load_bytes(context, ETH_HLEN + header + done, answer->packet + at_most(header, IPV4_HEADER_MAX),
				   at_most(length - 1, ANSWER_LENGTHS - 1) + 1) &&
	       fragment_header_write((struct iphdr *)answer->packet, context->cb[SPLIT_ORIGINAL], done, header + length,
				     length == left) &&
	       answer_store(context, header + length);
}

#endif
