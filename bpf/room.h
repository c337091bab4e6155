/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Room in the flow table: where a new record can stand, and which flow gives way to it. What is put or taken away here needs the
 * bucket's lock; looking for room does not, and what was found is looked at again with it.
 */
#ifndef WEIR_ROOM_H
#define WEIR_ROOM_H

#include "table.h"

/* flow_bucket.turn of a way: 0 if it is free. */
#define TURN_LAST 0x7ffe
#define TURN_GUEST 0x8000 /* more than any other that gives way */
#define TURN_NEVER 0xffff

/* The record in this way was seen now: others give way before it. One that is confirmed never does. */
static __always_inline void bucket_turn(struct flow_bucket *bucket, __u32 way, __u8 state)
{
	__u16 turn = bucket->turns < TURN_LAST ? bucket->turns + 1 : TURN_LAST;
	__u64 first = pair_of(way);

	bucket->turns = turn;
	if (is_in(GUESTS, state))
		turn |= TURN_GUEST;
	else if (!is_in(HALF_OPEN, state))
		turn = TURN_NEVER;
	bucket->turn[way] = turn;
	if (bucket->tag[first + 1] == TAG_SECOND)
		bucket->turn[first + 1] = turn;
}

/* Whether a way is free, or its flow gives way. */
static __always_inline bool gives_way(const struct flow_bucket *bucket, __u64 way)
{
	return bucket->turn[way] != TURN_NEVER;
}

/* Before turns run out: all that are left become lower, in the same order. */
static __always_inline void bucket_wind_back(struct flow_bucket *bucket)
{
	if (bucket->turns < TURN_LAST - 0x100)
		return;
	bucket->turns -= TURN_LAST / 2;
#pragma clang loop unroll(disable)
	for (int way = 0; way < FLOW_WAYS; way++) {
		__u16 turn = bucket->turn[way] & ~TURN_GUEST, guest = bucket->turn[way] & TURN_GUEST;

		if (turn && bucket->turn[way] != TURN_NEVER)
			bucket->turn[way] = guest | (turn > TURN_LAST / 2 ? turn - TURN_LAST / 2 : 1);
	}
}

/* The lower one of two numbers below 2^31. Without a branch: the verifier would follow both, for each way. */
static __always_inline __u32 lower_of(__u32 one, __u32 other)
{
	__s32 difference = one - other;

	return other + (difference & difference >> 31);
}

/* The way whose flow gives way first, or the first of two for IPv6. NOWHERE: none does. */
static __always_inline int way_to_give(const struct flow_bucket *bucket, bool v6)
{
	const volatile __u16 *turn = bucket->turn;
	__u32 best[2] = { TURN_NEVER << WAY_BITS, TURN_NEVER << WAY_BITS };

#pragma unroll
	for (int way = 0; way < FLOW_WAYS; way += 2) {
		__u32 one = turn[way] << WAY_BITS | way, other = turn[way + 1] << WAY_BITS | (way + 1);

		/* IPv6 needs both of them: the higher one says when. */
		best[way / 2 & 1] =
			lower_of(best[way / 2 & 1], v6 ? one + other - lower_of(one, other) : lower_of(one, other));
	}
	best[0] = lower_of(best[0], best[1]);
	if (best[0] >> WAY_BITS == TURN_NEVER)
		return NOWHERE;
	return best[0] & (v6 ? 30 : 31);
}

/* The way of a bucket for a new record: at home, or beside it, or the one that gives way first, as one that is free does. */
static __always_inline int bucket_room(const struct flow_bucket *bucket, const struct spot *spot, __u8 family)
{
	__u64 first = pair_of(home_way(spot)), odd = family == FAMILY_V4 && spot->odd;

	if (family == FAMILY_V6 ? !(bucket->tag[first] | bucket->tag[first + 1]) : !bucket->tag[first + odd])
		return first + odd;
	if (family == FAMILY_V4 && !bucket->tag[first + !odd])
		return first + !odd;
	return way_to_give(bucket, family == FAMILY_V6);
}

/*
 * The same, which notes that a bucket had none; above the way, how many changes the bucket had had before. A function of its own: the
 * verifier looks at it once, not for each bucket.
 */
__noinline int bucket_offer(struct entry *entry, __u32 number)
{
	const struct settings *settings = settings_find();
	__u32 index = number;
	struct flow_bucket *bucket = bpf_map_lookup_elem(&flows, &index);
	struct spot spot;
	__u32 changes;
	int way;

	if (!entry || !settings || !bucket)
		return NOWHERE;
	spot = entry_spot(entry, settings);
	changes = *(const volatile __u8 *)&bucket->changes;
	barrier(); /* the count is read before the ways, see bucket_put() */
	way = bucket_room(after(changes, bucket), &spot, entry->flow.family);
	if (way < 0) {
		bucket->spilled = 1;
		return NOWHERE;
	}
	return changes << WAY_BITS | way;
}

/*
 * The place for a new record, and in the upper half the changes that its bucket had had before it was chosen. NOWHERE: no flow gives way
 * where it could stand.
 */
__noinline __s64 room_find(struct entry *entry)
{
	const struct settings *settings = settings_find();
	__u32 home;

	if (!entry || !settings)
		return NOWHERE;
	home = entry_spot(entry, settings).bucket;
	for (int i = 0; i < BUCKETS_TRIED; i++) {
		int offer = bucket_offer(entry, home ^ i);

		if (offer >= 0)
			return (__s64)(offer >> WAY_BITS) << 32 | place_of(home ^ i, way_at(offer));
	}
	return NOWHERE;
}

/* Has the line of a record that gives way come from far memory, while the rest is reckoned: nobody waits for what is stored. */
static __always_inline void record_fetch(__s64 room)
{
	struct flow *flow = room < 0 ? NULL : flow_at(room);

	if (flow)
		flow->asked = 0; /* if it stays after all, its way is asked for again */
}

static __always_inline void record_clear(struct flow_bucket *bucket, __u32 way)
{
	struct flow *flow = &bucket->flows[way];

	__sync_lock_test_and_set((__u64 *)flow, 0); /* before all that changes there after it */
	bucket->tag[way] = 0;
	bucket->turn[way] = 0;
}

/* Takes the record away that has this way, with its second line if it has one. */
static __always_inline void bucket_clear(struct flow_bucket *bucket, __u32 way)
{
	__u64 first = pair_of(way);

	if (bucket->tag[first + 1] == TAG_SECOND) {
		record_clear(bucket, first);
		record_clear(bucket, first + 1);
	} else {
		record_clear(bucket, way);
	}
}

/*
 * Puts a record into a way that is free. Its first word comes after all the rest of it. The change is counted only then: a CPU that saw
 * the new count and the way still free would put its own record over this one.
 */
static __always_inline void bucket_put(struct flow_bucket *bucket, __u32 way, __u16 tag, const struct entry *entry)
{
	struct flow *flow = &bucket->flows[way];

	__builtin_memcpy((void *)flow + sizeof(__u64), (const void *)&entry->flow + sizeof(__u64),
			 sizeof(*flow) - sizeof(__u64));
	bucket->tag[way] = tag;
	if (entry->flow.family == FAMILY_V6) {
		__u64 second = pair_of(way) + 1;

		__builtin_memcpy(&bucket->flows[second], &entry->addresses, sizeof(entry->addresses));
		bucket->tag[second] = TAG_SECOND;
	}
	bucket_turn(bucket, way, entry->flow.state);
	__sync_lock_test_and_set((__u64 *)flow, flow_word(&entry->flow));
	bucket->changes++;
}

/* The record in a way, copied; of IPv6 with its second line. */
static __always_inline void bucket_copy(const struct flow_bucket *bucket, __u32 way, struct entry *entry)
{
	entry->flow = bucket->flows[way];
	if (entry->flow.family == FAMILY_V6)
		__builtin_memcpy(&entry->addresses, &bucket->flows[pair_of(way) + 1], sizeof(entry->addresses));
}

#endif
