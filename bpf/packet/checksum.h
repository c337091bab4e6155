/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Incremental checksum updates (RFC 1624). A delta is the new value minus the old value, in one's complement
 * arithmetic. This arithmetic works in either byte order.
 */
#ifndef WEIR_PACKET_CHECKSUM_H
#define WEIR_PACKET_CHECKSUM_H

#include "packet/packet.h"

/* The checksum delta for decrementing the IPv4 TTL. */
#define TTL_DELTA ((__u16)~bpf_htons(0x0100))

/* The change to skb->csum when the IPv6 hop limit is decremented. */
#define HOP_LIMIT_DELTA ((__u16)~bpf_htons(0x0001))

/*
 * Folds a sum of up to 48 bits into a 16-bit checksum. The multiplication adds up the 16-bit words, including carries.
 */
static __always_inline __u16 checksum_fold(__u64 sum)
{
	return sum * 0x0001000100010001ULL >> 48;
}

/* Like checksum_fold(), but accepts a signed sum between -2^39 and 2^39. Never returns 0. */
static __always_inline __u16 checksum_fold_signed(__s64 sum)
{
	return checksum_fold(sum + (0xffffLL << 24));
}

/* Whether checksum_fold(sum) == value, treating 0 and 0xffff as equal. */
static __always_inline bool checksum_folds_to(__u64 sum, __u16 value)
{
	return checksum_fold(sum + ~(__u32)value) == 0xffff;
}

/*
 * Returns the checksum delta for replacing an address of 1 or 4 words. The result is folded to 16 bits, so that several
 * deltas can be added without overflow.
 */
static __always_inline __u32 checksum_address_delta(const __be32 *from, const __be32 *to, int words)
{
	__u64 sum = 0;

#pragma unroll
	for (int i = 0; i < words; i++)
		sum += (__u64)(__u32)~from[i] + to[i];
	return checksum_fold(sum);
}

/* Returns the offset of the checksum field in a TCP or UDP header. */
static __always_inline __u32 checksum_offset(__u8 protocol)
{
	return protocol == IPPROTO_UDP ? offsetof(struct udphdr, check) : offsetof(struct tcphdr, check);
}

/*
 * Returns the unfolded sum of the TCP or UDP pseudo header. It works for both families, because the unused words of an
 * IPv4 address are zero.
 */
static __always_inline __u64 checksum_pseudo_sum(const struct flow_key *key, __u32 length)
{
	__u64 sum = (__u64)bpf_htons(key->protocol) + bpf_htons(length);

#pragma unroll
	for (int i = 0; i < 4; i++)
		sum += (__u64)key->source[i] + key->destination[i];
	return sum;
}

static __always_inline __u16 checksum_pseudo(const struct flow_key *key, __u32 length)
{
	return checksum_fold(checksum_pseudo_sum(key, length));
}

/* Applies a delta, or the sum of a few deltas, to a checksum: HC' = ~(~HC + delta), as in RFC 1624. */
static __always_inline __u16 checksum_apply(__u16 checksum, __u32 delta)
{
	return ~checksum_fold((__u64)(__u16)~checksum + delta);
}

#endif
