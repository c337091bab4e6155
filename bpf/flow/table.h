/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The flow table is a hash table with one record per flow.
 *
 * A lookup hashes the client's address and port with a secret key. The hash gives a bucket, a preferred
 * position ("way") in that bucket, and a 16-bit tag. Most flows are at their preferred position, so the
 * lookup reads one cache line, or two for IPv6. Otherwise it searches the bucket for the tag. Full-NAT
 * replies lack the client's address and port, so they use flow/reply_cache.h and flow/port_index.h instead.
 *
 * If a bucket is full of confirmed (established) flows, new flows go into a neighbouring bucket.
 *
 * A flow's id consists of its bucket and position. The id never changes, even when the flow is confirmed or
 * taken over from a peer.
 *
 * These operations take the bucket's lock:
 * - Inserting or freeing a record.
 * - Reading or changing a half-open or replicated flow. Only the XDP fast path reads half-open flows
 *   without the lock.
 *
 * Packets of confirmed flows take no lock:
 * - The addresses and ports are constant, but another CPU may free and reuse the record. To detect this, a
 *   reader loads the record's first 8 bytes before and after the other fields; see flow_is_unchanged().
 * - The state and flags change by compare-and-swap; see flow_change().
 * - Any CPU may write the other fields. Each is a single word, and racing CPUs write equivalent values.
 */
#ifndef WEIR_FLOW_TABLE_H
#define WEIR_FLOW_TABLE_H

#include "flow/word.h"
#include "packet/hash.h"

#define WAY_BITS 5
#define BUCKETS_TRIED 16 /* the most buckets that a lookup searches; it must divide the table's bucket count */
#define NO_FLOW -1

/* An IPv6 flow fills two positions in a bucket. This tag marks the second one, which holds the flow's addresses. */
#define TAG_V6_ADDRESSES 1
/* The tag of a record that only waits to be freed. No lookup finds it, because flow_home() sets bit 1 in every tag. */
#define TAG_FORGOTTEN 4

/*
 * Hashes a client's address and port to a position in the flow table. Keep in sync with FlowBuckets in Java.
 *
 * "salt" is 0 except with :per-datagram. In that mode, one client port has a flow to every target, and all of those
 * flows would land in one bucket. To spread them out, the caller passes a hash of the target as the salt.
 */
static __always_inline struct flow_home flow_home(const struct settings *settings, __u64 salt, __u8 family,
						  const __be32 *client, __be16 port, __u8 protocol)
{
	__u64 hash = hash_mix(settings->table_key ^ salt, (__u64)client[0] << 32 | (__u32)port << 8 | protocol);
	__u32 way;

	if (family == FAMILY_V6) {
		hash = hash_mix(hash, (__u64)client[1] << 32 | client[2]);
		hash = hash_mix(hash, client[3]);
	}
	hash *= 0x94d049bb133111ebULL;
	way = (hash & 0xffff) * FLOW_WAYS >> 16;
	return (struct flow_home){
		.bucket = (hash >> 32) * settings->buckets >> 32,
		.tag = hash >> 16 | 2,
		.way = family == FAMILY_V6 ? way & ~1 : way,
	};
}

static __always_inline __u32 flow_id(__u32 bucket, __u32 way)
{
	return bucket << WAY_BITS | way;
}

static __always_inline struct flow_bucket *bucket_find(__u32 index)
{
	return bpf_map_lookup_elem(&flows, &index);
}

static __always_inline struct flow_bucket *bucket_of(__u32 id)
{
	return bucket_find(id >> WAY_BITS);
}

/* Extracts a flow's index within its bucket from the flow id. The result is clamped to satisfy the verifier. */
static __always_inline __u64 way_of(__u32 id)
{
	return at_most(id & ((1 << WAY_BITS) - 1), FLOW_WAYS - 1);
}

/*
 * Rounds an index down to an even number, because IPv6 flows are stored in pairs of slots. The clamp is for the
 * verifier.
 */
static __always_inline __u64 pair_of(__u32 way)
{
	return at_most(way & ((1 << WAY_BITS) - 2), FLOW_WAYS - 2);
}

/* Returns the slot to try if a flow's preferred slot, "home", is taken. IPv6 flows use pairs of slots. */
static __always_inline __u64 second_way(__u32 home, __u8 family)
{
	return family == FAMILY_V6 ? pair_of(home ^ 2) : way_of(home ^ 1);
}

static __always_inline struct flow *flow_at(__u32 id)
{
	struct flow_bucket *bucket = bucket_of(id);

	return bucket ? &bucket->flows[way_of(id)] : NULL;
}

/*
 * Returns the IPv6 addresses of bucket->flows[way]. An IPv6 flow fills two array elements, and the second holds the
 * addresses. Do not use the result for an IPv4-only flow.
 */
static __always_inline const struct flow_addresses *addresses_in(const struct flow_bucket *bucket, __u32 way)
{
	return (const void *)&bucket->flows[pair_of(way) + 1];
}

static __always_inline struct tunnel tunnel_of(const struct flow *flow)
{
	return flow->mode & MODE_DSR ? flow->tunnel : (struct tunnel){};
}

/*
 * Returns the address family of a flow's packets after NAT. That is the client's family, unless the flow translates
 * between IPv4 and IPv6 (MODE_CROSS_FAMILY). The code avoids a branch, because it runs in the fast path.
 */
static __always_inline __u8 translated_family(const struct flow *flow)
{
	_Static_assert((FAMILY_V4 ^ FAMILY_V6) == MODE_CROSS_FAMILY >> 1, "the mode's bit must toggle the family");
	return flow->family ^ (flow->mode & MODE_CROSS_FAMILY) >> 1;
}

/*
 * Returns the address family of a flow's target. With a tunnel or MODE_CROSS_FAMILY, it can differ from the client's.
 */
static __always_inline __u8 target_family(const struct flow *flow)
{
	/* tunnel_of() would read the whole struct, which stalls the CPU if its fields were just written. */
	return flow->mode & MODE_DSR && flow->tunnel.family ? flow->tunnel.family : translated_family(flow);
}

/* Returns FAMILY_V6 if either the client or the target uses IPv6. */
static __always_inline __u8 record_family(const struct flow *flow)
{
	return flow->family == FAMILY_V6 ? FAMILY_V6 : target_family(flow);
}

/* Returns a flow's NAT source address, which may be the VIP. */
static __always_inline const __be32 *source_address_of(const struct flow *flow, const __be32 *vip)
{
	__u32 index = flow->source;
	const struct own_address *source = index == SOURCE_VIP ? NULL : bpf_map_lookup_elem(&sources, &index);

	return source ? source->address : vip;
}

/* Copies the flow's NAT source address to *address. The parameter "words" is its length in 32-bit words. */
static __always_inline void source_address(__be32 *address, const struct flow *flow, const __be32 *vip, int words)
{
	const __be32 *chosen = source_address_of(flow, vip);

#pragma unroll
	for (int i = 0; i < words; i++)
		address[i] = chosen[i];
}

/* Prefetches a bucket's tags and its lock. BPF has no prefetch instruction, so this uses dummy reads. */
static __always_inline void bucket_prefetch_header(const struct flow_bucket *bucket)
{
	(void)READ_ONCE(bucket->tag[0]);
	(void)READ_ONCE(bucket->lru_stamp[0]); /* shares a cache line with bucket->lock */
}

/* Prefetches the parts of a bucket that a lookup needs. */
static __always_inline void bucket_prefetch(const struct flow_bucket *bucket, __u32 way, __u8 family)
{
	bucket_prefetch_header(bucket);
	(void)READ_ONCE(bucket->flows[way_of(way)].client);
	if (family == FAMILY_V6)
		(void)READ_ONCE(addresses_in(bucket, way)->none);
}

/*
 * Prefetches a bucket's header and the pair of slots that includes "way". The pair holds one IPv6 flow, or an IPv4
 * flow's first and second choice.
 */
static __always_inline void bucket_prefetch_pair(const struct flow_bucket *bucket, __u32 way)
{
	const struct flow *pair = &bucket->flows[pair_of(way)];

	bucket_prefetch_header(bucket);
	(void)READ_ONCE(pair[0].client);
	(void)READ_ONCE(pair[1].client);
}

/*
 * Returns a bitmask of the slots ("ways") that may have this tag. The caller must verify each slot. The bits are not in
 * slot order, so read them with first_way().
 */
static __always_inline __u64 tagged_ways(const struct flow_bucket *bucket, __u16 tag)
{
	const volatile __u64 *four = (const void *)bucket->tag;
	const __u64 each = 0x0001000100010001ULL;
	__u64 ways = 0;

	/*
	 * For speed, compare four 16-bit tags at once, with the usual SWAR test for a zero field. That test can give
	 * false positives, so the result lists only candidates.
	 */
#pragma unroll
	for (int i = 0; i < 8; i++) {
		__u64 differences = four[i] ^ tag * each;

		ways = or_with_barrier(ways >> 1, (differences - each) & ~differences & each << 15);
	}
	/* The loop compared 32 values, but a bucket has only 30 tags. Mask out the last two results. */
	return ways >> 8 & 0x007f007f00ff00ffULL;
}

/* Given a bit mask of matching slots from tagged_ways(), returns the index of one of them. The mask must not be 0. */
static __always_inline __u64 first_way(__u64 ways)
{
	__u64 below = (ways & -ways) - 1;
	__u32 bit;

	barrier_var(below); /* stops clang from counting the bits with a lookup table, which needs a BPF map */
	below -= below >> 1 & 0x5555555555555555ULL;
	below = (below & 0x3333333333333333ULL) + (below >> 2 & 0x3333333333333333ULL);
	bit = ((below + (below >> 4)) & 0x0f0f0f0f0f0f0f0fULL) * 0x0101010101010101ULL >> 56;
	/* Convert the bit number to a slot number. tagged_ways() stores slot n in bit 16 * (n % 4) + n / 4. */
	return way_of((bit & 7) * 4 + (bit >> 4));
}

#endif
