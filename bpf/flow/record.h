/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Locked access to flow records.
 *
 * Never edit a half-open or replicated flow in place, because that would bypass its bucket's lock. Read the flow into a
 * struct flow_entry, edit that copy, and write it back.
 */
#ifndef WEIR_FLOW_RECORD_H
#define WEIR_FLOW_RECORD_H

#include "flow/entry.h"
#include "flow/eviction.h"
#include "flow/lookup.h"
#include "flow/state.h"

/*
 * Copies the record at entry->id into *entry if their keys match. With refresh == true, a half-open flow also gets a
 * new timeout and is marked as recently used.
 */
__noinline bool record_copy(struct flow_entry *entry, enum direction direction, __u32 states, bool refresh)
{
	const struct settings *settings = settings_find();
	struct flow_bucket *bucket = entry && entry->id >= 0 ? bucket_of(entry->id) : NULL;
	__u32 now = jiffies();
	struct flow *flow;
	bool found;
	__u64 way;

	if (!bucket)
		return false;
	way = way_of(entry->id);
	flow = &bucket->flows[way];
	bpf_spin_lock(&bucket->lock);
	found = has_key(bucket, way, entry, direction, states) && !has_timed_out(flow, settings, now);
	if (found && refresh && is_in(HALF_OPEN, flow->state)) {
		flow->seen = now;
		lru_touch(bucket, way, flow->state);
	}
	if (found)
		entry_load(entry, bucket, way);
	bpf_spin_unlock(&bucket->lock);
	return found;
}

static __always_inline bool record_fetch(struct flow_entry *entry, enum direction direction, __u32 states, bool refresh)
{
	if (!(entry->states & states))
		return false;
	if (entry->id >= 0 && record_copy(entry, direction, states, refresh))
		return true;
	entry->id = flow_search(entry, direction, states);
	return entry->id >= 0 && record_copy(entry, direction, states, refresh);
}

/*
 * Looks up a flow like flow_find(), and copies its record into the entry. If the flow is half open, also restarts its
 * timeout.
 */
static __always_inline bool record_read(struct flow_entry *entry, enum direction direction, __u32 states)
{
	return record_fetch(entry, direction, states, true);
}

/* Like record_read(), but does not refresh the flow's timeout. */
static __always_inline bool record_peek(struct flow_entry *entry, enum direction direction, __u32 states)
{
	return record_fetch(entry, direction, states, false);
}

/*
 * Like record_read(), but for UDP that is balanced per datagram. Such flows are hashed by both client and target, so
 * the caller must set the entry's target first. The new hash replaces entry->home.
 */
static __always_inline bool record_read_per_datagram(struct flow_entry *entry, enum direction direction)
{
	if (entry->flow.protocol != IPPROTO_UDP)
		return false;
	entry_locate_by_target(entry);
	return record_read(entry, direction, PER_DATAGRAM);
}

/*
 * Publishes a record's new state by replacing its first 8 bytes. Write the other fields first, so that a lock-free
 * reader never sees the new state with old fields. The caller must hold the bucket's lock.
 */
static __always_inline void record_set_state(struct flow_bucket *bucket, __u64 way, __u64 word)
{
	lru_touch(bucket, way, state_of(word));
	store_in_order((__u64 *)&bucket->flows[way], word);
}

/*
 * Writes the caller's changed copy of a flow ("entry") back into the bucket. The caller must hold the bucket's lock.
 */
static __always_inline void record_overwrite(struct flow_bucket *bucket, __u64 way, const struct flow_entry *entry)
{
	const __u32 first = offsetof(struct flow, seen);
	struct flow *flow = &bucket->flows[way];

	/*
	 * Another CPU may have seen the SYN-ACK since the caller copied the flow. Do not set the state back from
	 * SYN_RECEIVED to SYN_SENT.
	 */
	if (entry->flow.state == FLOW_SYN_SENT && flow->state == FLOW_SYN_RECEIVED)
		return;
	flow->target = entry->flow.target;
	__builtin_memcpy((__u64 *)((void *)flow + first), (const __u64 *)((const void *)&entry->flow + first),
			 sizeof(*flow) - first);
	record_set_state(bucket, way, flow_word(&entry->flow));
}

/*
 * Writes a modified copy of a flow back to its table slot, entry->id. Returns false without writing if the slot now
 * holds another flow, or if the stored flow's state is not in the bit mask "states".
 */
__noinline bool record_store(struct flow_entry *entry, __u32 states)
{
	struct flow_bucket *bucket = entry && entry->id >= 0 ? bucket_of(entry->id) : NULL;
	__u8 state, owner;
	__u32 target;
	__u64 way;
	bool same;

	if (!bucket)
		return false;
	way = way_of(entry->id);
	bpf_spin_lock(&bucket->lock);
	state = bucket->flows[way].state;
	target = bucket->flows[way].target;
	owner = bucket->flows[way].owner;
	/* Check that this is still the same flow, because another CPU may have replaced it. */
	same = has_key(bucket, way, entry, DIRECTION_FORWARD, states) &&
	       (entry->flow.state == FLOW_NONE || has_key(bucket, way, entry, DIRECTION_REPLY, states));
	if (same && entry->flow.state == FLOW_NONE)
		bucket_free(bucket, way);
	else if (same)
		record_overwrite(bucket, way, entry);
	bpf_spin_unlock(&bucket->lock);
	if (!same)
		return false;
	if (is_in(HALF_OPEN, state) && !is_in(HALF_OPEN, entry->flow.state))
		count_half_open(target, -1);
	if (state == FLOW_SHADOWED)
		count_shadow(owner, -1);
	if (entry->flow.state == FLOW_SHADOWED)
		count_shadow(entry->flow.owner, 1);
	return true;
}

/*
 * Writes a copy of a flow back to the table. If the copy's state is FLOW_NONE, frees the record instead.
 *
 * "states" is a bit mask of the record's expected states. Returns false if another CPU has made a conflicting change.
 */
static __always_inline bool record_write(struct flow_entry *entry, __u32 states)
{
	int id;

	if (record_store(entry, states))
		return true;
	id = flow_search(entry, DIRECTION_FORWARD, states);
	if (id < 0)
		return false; /* not found; keep the old entry->id, which track_close_after_race() needs */
	entry->id = id;
	return record_store(entry, states);
}

/* Applies an event to a copy of a half-open flow, and writes the copy back to the table. */
static __always_inline void half_open_change(struct flow_entry *entry, enum flow_event event)
{
	entry_apply(entry, event, 0);
	record_write(entry, HALF_OPEN);
}

/*
 * Removes a flow from the table if it is in one of the given states, and returns whether it did. Do not call this for a
 * flow in a CONFIRMED state.
 */
static __always_inline bool record_remove(struct flow_entry *entry, __u32 states)
{
	entry_apply(entry, ON_REMOVE, 0);
	return record_write(entry, states);
}

/*
 * Frees a flow record only if it still holds the expected values, like a compare-and-swap.
 *
 * "word" is the expected first 8 bytes, and "seen" is the expected timestamp. Returns flow.owner, or -1 on a mismatch.
 */
static __always_inline int record_free(__u32 id, __u64 word, __u32 seen)
{
	struct flow_bucket *bucket = bucket_of(id);
	__u64 way = way_of(id);
	int owner = -1;

	if (!bucket)
		return -1;
	bpf_spin_lock(&bucket->lock);
	if (flow_word(&bucket->flows[way]) == word && bucket->flows[way].seen == seen) {
		owner = bucket->flows[way].owner;
		bucket_free(bucket, way);
	}
	bpf_spin_unlock(&bucket->lock);
	return owner;
}

/* Flags in the return value of evict(). A struct would take more BPF stack. */
#define VICTIM_EXISTS 0x10000
#define VICTIM_TIMED_OUT 0x20000

/*
 * Evicts a flow from a bucket. "way" is the flow's index in the bucket. Returns the flow's target index ORed with
 * VICTIM_* flags. Without VICTIM_EXISTS, the position was free, and the other bits have no meaning.
 */
static __always_inline __u32 evict(struct flow_bucket *bucket, __u64 way, const struct settings *settings, __u32 now)
{
	__u64 first = pair_of(way);
	const struct flow *flow;
	__u32 victim;

	if (bucket->tag[first + 1] != TAG_V6_ADDRESSES)
		first = way;
	flow = &bucket->flows[first];
	/*
	 * With branches here, the verifier would check the rest of record_put() once for each kind of victim. The
	 * timeout test is that of has_timed_out(), without the state: only half-open flows are evictable.
	 */
	victim = flow->target | one_if_less(0, bucket->tag[first]) * VICTIM_EXISTS |
		 one_if_less(half_open_timeout(settings, flow), elapsed(flow->seen, now)) * VICTIM_TIMED_OUT;
	barrier_var(victim);
	if (READ_ONCE(bucket->tag[first]))
		bucket_free(bucket, first);
	return victim;
}

static __always_inline void count_victim(__u32 victim)
{
	if (!(victim & VICTIM_EXISTS))
		return;
	count_half_open((__u16)victim, -1);
	if (!(victim & VICTIM_TIMED_OUT))
		count_reason(REASON_HALF_OPEN_EVICTED);
}

/*
 * Stores the entry at position "id", evicting any flow there. Returns false if another CPU has changed the bucket since
 * the caller chose the position.
 *
 * To detect such a change, the caller passes the value that bucket->inserts had at that time.
 */
__noinline bool record_put(struct flow_entry *entry, __u32 id, __u32 inserts)
{
	const struct settings *settings = settings_find();
	struct flow_bucket *bucket = bucket_of(id);
	__u32 first = 0, second = 0;
	__u64 way = way_of(id);
	__u32 now = jiffies();
	bool is_vacant, v6;

	if (!entry || !bucket)
		return false;
	bpf_spin_lock(&bucket->lock);
	lru_rescale(bucket); /* rescale before any other branch, so that the verifier checks the loop only once */
	v6 = record_family(&entry->flow) == FAMILY_V6;
	is_vacant = bucket->inserts == inserts && is_evictable(bucket, way) &&
		    (!v6 || is_evictable(bucket, pair_of(way) + 1));
	if (is_vacant) {
		first = evict(bucket, way, settings, now);
		if (v6)
			second = evict(bucket, pair_of(way) + 1, settings, now);
		bucket_put(bucket, way, entry);
	}
	bpf_spin_unlock(&bucket->lock);
	if (!is_vacant)
		return false;
	count_victim(first);
	count_victim(second);
	if (is_in(HALF_OPEN, entry->flow.state))
		count_half_open(entry->flow.target, 1);
	entry->id = id;
	return true;
}

/*
 * Returns the bucket for a new flow, and stores its insertion counter in *inserts. Returns NULL if the bucket has
 * overflowed or has a flow with the same hash. The slow path handles those cases.
 */
static __always_inline struct flow_bucket *bucket_for_new_client(const struct flow_entry *entry, __u32 *inserts)
{
	struct flow_bucket *bucket = bucket_find(entry->home.bucket);

	*inserts = 0;
	if (!bucket)
		return NULL;
	/*
	 * Read the insertion counter before searching the bucket. The caller checks the counter again when it inserts,
	 * to detect a concurrent insertion by another CPU. See bucket_put().
	 */
	*inserts = READ_ONCE(bucket->inserts);
	bucket = load_after(*inserts, bucket);
	return bucket->overflowed || tagged_ways(bucket, entry->home.tag) ? NULL : bucket;
}

/*
 * Stores a half-open flow or a replica at its hashed position in the bucket, or at the neighbouring position. Returns
 * false if neither is free. For a half-open flow, "bucket" and "inserts" must come from bucket_for_new_client().
 */
static __always_inline bool record_put_if_free(struct flow_bucket *bucket, struct flow_entry *entry, __u32 inserts)
{
	const __u8 family = record_family(&entry->flow);
	const __u64 way = preferred_way(bucket, entry, family);
	bool is_vacant;

	if (!is_free(bucket, way, family) || lru_needs_rescale(bucket))
		return false;
	entry->id = flow_id(entry->home.bucket, way);
	bpf_spin_lock(&bucket->lock);
	is_vacant = bucket->inserts == inserts && is_free(bucket, way, family);
	if (is_vacant)
		bucket_put(bucket, way, entry);
	bpf_spin_unlock(&bucket->lock);
	if (is_vacant && entry->flow.state != FLOW_SHADOWED)
		count_half_open(entry->flow.target, 1);
	return is_vacant;
}

/* Inserts a flow into its hash bucket. May evict a half-open flow to make room. */
static __always_inline bool record_evict_and_put(struct flow_entry *entry, __u32 inserts)
{
	struct vacancy vacancy = {};

	return bucket_find_vacancy(entry, entry->home.bucket, &vacancy) && record_put(entry, vacancy.id, inserts);
}

enum insert_result {
	INSERT_DONE,
	INSERT_EXISTS, /* the flow exists already, and its record was copied into the entry */
	INSERT_REPLY_TAKEN, /* a half-open flow has the same client and target, so replies would match both flows */
	INSERT_NO_SPACE,
};

/*
 * Finds a position for a new record. This is a global function, so that the verifier checks its loop only once, instead
 * of once per retry in record_insert().
 */
__noinline bool vacancy_find(struct flow_entry *entry, struct vacancy *vacancy)
{
	if (!entry)
		return false;
#pragma clang loop unroll(disable)
	for (int i = 0; i < BUCKETS_TRIED; i++)
		if (bucket_find_vacancy(entry, entry->home.bucket ^ i, vacancy))
			return true;
	return false;
}

/* Returns the states to search when checking whether a new flow is a duplicate. */
static __always_inline __u32 existing_states(const struct flow *flow)
{
	/*
	 * UDP: search confirmed flows too, because another CPU may have just created and confirmed this flow. A second
	 * copy could give the client a different target or source port.
	 *
	 * TCP: ignore confirmed flows, because the client may be reusing the port of an old connection.
	 */
	return flow->protocol == IPPROTO_UDP ? HALF_OPEN | CONFIRMED : HALF_OPEN;
}

#define INSERT_TRIES 16 /* a try fails only if another CPU has changed the same bucket meanwhile */

/*
 * Adds a flow to the table if it is absent. The order of the steps stops two CPUs from adding the same flow:
 * 1. vacancy_find() chooses a slot, and saves the bucket's insertion count.
 * 2. A lookup checks whether the flow exists already.
 * 3. record_put() stores the flow only if the count is unchanged. Otherwise the steps are repeated.
 */
__noinline enum insert_result record_insert(struct flow_entry *entry)
{
	struct vacancy vacancy = {};

	if (!entry)
		return INSERT_NO_SPACE;
	entry->states = ANY_STATE;
#pragma clang loop unroll(disable)
	for (int i = 0; i < INSERT_TRIES && vacancy_find(entry, &vacancy); i++) {
		if (is_in(HALF_OPEN, entry->flow.state) && !is_unknown_client(entry)) {
			if (record_read(entry, DIRECTION_FORWARD, existing_states(&entry->flow)))
				return INSERT_EXISTS;
			if (flow_find(entry, DIRECTION_REPLY, HALF_OPEN) >= 0)
				return INSERT_REPLY_TAKEN;
		}
		if (record_put(entry, vacancy.id, vacancy.inserts))
			return INSERT_DONE;
	}
	return INSERT_NO_SPACE;
}

#endif
