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

/*
 * The checksum delta for decrementing the IPv6 hop limit. IPv6 has no header checksum, so this applies only to the
 * NIC's checksum of the whole packet (CHECKSUM_COMPLETE).
 */
#define HOP_LIMIT_DELTA ((__u16)~bpf_htons(0x0001))

static __always_inline __u16 checksum_fold(__u64 sum)
{
	sum = (sum & 0xffffffff) + (sum >> 32);
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return sum;
}

/*
 * Whether checksum_fold(sum) == value, treating 0 and 0xffff as equal. To save instructions, it does not fold the sum.
 * It makes the equivalent test that (sum - value) is divisible by 0xffff, by multiplying by the modular inverse.
 */
static __always_inline bool checksum_folds_to(__u64 sum, __u16 value)
{
	const __u64 inverse = 0xfffefffefffeffffULL; /* inverse * 0xffff == 1, modulo 2^64 */

	return ((sum + (__u16)~value) * inverse) >> 48 == 0;
}

/*
 * Returns the checksum delta for replacing an address of 1 or 4 words. The result is folded to 20 bits, so that several
 * deltas can be added without overflow.
 */
static __always_inline __u32 checksum_address_delta(const __be32 *from, const __be32 *to, int words)
{
	__u64 sum = 0;

#pragma unroll
	for (int i = 0; i < words; i++)
		sum += (__u64)(__u32)~from[i] + to[i];
	return (sum & 0xffff) + (sum >> 16);
}

/* The offset of the checksum in the header of TCP or UDP. */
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
	__u32 sum = (__u16)~checksum + delta;

	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return ~sum;
}

#endif
