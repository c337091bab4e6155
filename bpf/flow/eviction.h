/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds a position (a "way") for a new record in a bucket of the flow table. In order of preference:
 * 1. Use a free position.
 * 2. Evict the least recently used half-open flow.
 * 3. Evict a FLOW_GUEST flow: a working connection that exceeded the limit on established flows.
 *
 * Established ("confirmed") flows and replicas of peers' flows are never evicted.
 *
 * The search takes no lock, so another CPU may choose the same position. The result is therefore checked again
 * under the bucket's lock.
 */
#ifndef WEIR_FLOW_EVICTION_H
#define WEIR_FLOW_EVICTION_H

#include "flow/table.h"

/* The highest LRU timestamp. Each bucket has its own clock, which ticks whenever one of its half-open flows is used. */
#define LRU_MAX 0x7ffe
/*
 * Added to the LRU timestamp of FLOW_GUEST flows, so that they look newer and are evicted last. Unlike other evictable
 * flows, these are working connections.
 */
#define LRU_GUEST 0x8000
#define LRU_NEVER 0xffff

/* Marks a record in the bucket as the most recently used. The caller must hold the bucket's lock. */
static __always_inline void lru_touch(struct flow_bucket *bucket, __u64 way, __u8 state)
{
	__u16 stamp = bucket->lru_clock < LRU_MAX ? bucket->lru_clock + 1 : LRU_MAX;
	__u64 pair = pair_of(way);

	bucket->lru_clock = stamp;
	if (is_in(GUESTS, state))
		stamp |= LRU_GUEST;
	else if (!is_in(HALF_OPEN, state))
		stamp = LRU_NEVER;
	bucket->lru_stamp[way] = stamp;
	if (bucket->tag[pair + 1] == TAG_V6_ADDRESSES)
		bucket->lru_stamp[pair + 1] = stamp;
}

static __always_inline bool is_evictable(const struct flow_bucket *bucket, __u64 way)
{
	return bucket->lru_stamp[way] != LRU_NEVER;
}

static __always_inline bool lru_needs_rescale(const struct flow_bucket *bucket)
{
	return bucket->lru_clock >= LRU_MAX - 0x100;
}

/* Lowers all LRU stamps, keeping their order, before lru_clock can overflow. The caller must hold the bucket's lock. */
static __always_inline void lru_rescale(struct flow_bucket *bucket)
{
	if (!lru_needs_rescale(bucket))
		return;
	bucket->lru_clock -= LRU_MAX / 2;
#pragma clang loop unroll(disable)
	for (int way = 0; way < FLOW_WAYS; way++) {
		const __u32 stored = bucket->lru_stamp[way], stamp = stored & ~LRU_GUEST;

		/* Lower the stamp by LRU_MAX / 2, but not below 1. A free slot (0) and LRU_NEVER keep their values. */
		if (stamp - 1 < LRU_MAX)
			bucket->lru_stamp[way] = stored - branchless_min(stamp - 1, LRU_MAX / 2);
	}
}

/*
 * Chooses a slot to evict, in LRU order. Returns its index, or -1 if there is none. Set needs_pair for an IPv6 flow,
 * which occupies two slots.
 */
static __always_inline int lru_victim(const struct flow_bucket *bucket, bool needs_pair)
{
	const volatile __u16 *stamp = bucket->lru_stamp;
	__u32 best = LRU_NEVER << WAY_BITS;

#pragma unroll
	for (int way = 0; way < FLOW_WAYS; way += 2) {
		__u32 even = stamp[way] << WAY_BITS | way, odd = stamp[way + 1] << WAY_BITS | (way + 1);
		__u32 lower = branchless_min(even, odd);

		best = branchless_min(best, needs_pair ? even + odd - lower : lower);
	}
	if (best >> WAY_BITS == LRU_NEVER)
		return -1;
	return needs_pair ? pair_of(best) : way_of(best);
}

static __always_inline bool is_free(const struct flow_bucket *bucket, __u64 way, __u8 family)
{
	return !(bucket->tag[way] | (family == FAMILY_V6 ? bucket->tag[pair_of(way) + 1] : 0));
}

/* Returns the position that the entry's hash selects or, if that position is taken, its neighbour. */
static __always_inline __u64 preferred_way(const struct flow_bucket *bucket, const struct flow_entry *entry,
					   __u8 family)
{
	const __u64 way = family == FAMILY_V6 ? pair_of(entry->home.way) : way_of(entry->home.way);

	return is_free(bucket, way, family) ? way : second_way(way, family);
}

/* Returns the bucket position for a new record, or -1 if no position is free or evictable. */
static __always_inline int bucket_choose_way(const struct flow_bucket *bucket, const struct flow_entry *entry)
{
	const __u8 family = record_family(&entry->flow);
	/* Prefer the position that the flow's hash selects, or its neighbour, because lookups check those two first. */
	const __u64 way = preferred_way(bucket, entry, family);

	return is_free(bucket, way, family) ? (int)way : lru_victim(bucket, family == FAMILY_V6);
}

/*
 * Where to store a new flow. "inserts" is a copy of the bucket's insertion count, used to detect a race with another
 * CPU.
 */
struct vacancy {
	__u32 id;
	__u32 inserts;
};

/* Looks for a free or evictable position in one bucket. If there is none, sets bucket->overflowed. */
__noinline bool bucket_find_vacancy(struct flow_entry *entry, __u32 index, struct vacancy *vacancy)
{
	struct flow_bucket *bucket = bucket_find(index);
	__u32 inserts;
	int way;

	if (!entry || !bucket || !vacancy)
		return false;
	/* Read the counter first, so that record_put() can detect a concurrent insertion. */
	inserts = READ_ONCE(bucket->inserts);
	way = bucket_choose_way(load_after(inserts, bucket), entry);
	if (way < 0) {
		bucket->overflowed = 1;
		return false;
	}
	*vacancy = (struct vacancy){ .id = flow_id(index, way), .inserts = inserts };
	return true;
}

static __always_inline void way_clear(struct flow_bucket *bucket, __u64 way)
{
	/* The atomic exchange is a memory barrier, so readers see the record as free before its other fields change. */
	__sync_lock_test_and_set((__u64 *)&bucket->flows[way], 0);
	bucket->tag[way] = 0;
	bucket->lru_stamp[way] = 0;
}

/* Removes a flow from a bucket, which must be locked. An IPv6 flow occupies two slots. */
static __always_inline void bucket_free(struct flow_bucket *bucket, __u64 way)
{
	__u64 pair = pair_of(way);

	if (bucket->tag[pair + 1] == TAG_V6_ADDRESSES) {
		way_clear(bucket, pair);
		way_clear(bucket, pair + 1);
	} else {
		way_clear(bucket, way);
	}
}

/*
 * Stores a flow in a free slot. The caller must hold the bucket's lock.
 *
 * Readers take no lock, so keep the order of the writes: the flow's body, then its first 8 bytes, then bucket->inserts.
 */
static __always_inline void bucket_put(struct flow_bucket *bucket, __u64 way, const struct flow_entry *entry)
{
	struct flow *flow = &bucket->flows[way];

	__builtin_memcpy((__u64 *)flow + 1, (const __u64 *)&entry->flow + 1, sizeof(*flow) - sizeof(__u64));
	bucket->tag[way] = entry->home.tag;
	if (record_family(&entry->flow) == FAMILY_V6) {
		__u64 second = pair_of(way) + 1;

		*(struct flow_addresses *)&bucket->flows[second] = entry->addresses;
		bucket->tag[second] = TAG_V6_ADDRESSES;
	}
	lru_touch(bucket, way, entry->flow.state);
	/* Write the record's first 8 bytes last. They mark the slot as used, so readers never see a partial record. */
	store_in_order((__u64 *)flow, flow_word(&entry->flow));
	/*
	 * Another CPU may have chosen the same slot for its own flow. That CPU will see that this counter has changed,
	 * and choose again.
	 */
	bucket->inserts++;
}

#endif
