/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Finds records in the flow table, without a lock. */
#ifndef WEIR_FLOW_LOOKUP_H
#define WEIR_FLOW_LOOKUP_H

#include "flow/table.h"

static __always_inline __u32 half_open_timeout(const struct settings *settings, const struct flow *flow)
{
	if (flow->protocol == IPPROTO_UDP)
		return flow->udp_timeout ?: settings->udp_timeout;
	return flow->state == FLOW_GUEST || flow->answered & (ANSWERED_UNPROVEN | ANSWERED_HEADER) ?
		       settings->established_timeout :
		       settings->syn_timeout;
}

/* Whether a half-open flow has timed out. Lookups ignore such a flow, even if its record has not been freed yet. */
static __always_inline bool has_timed_out(const struct flow *flow, const struct settings *settings, __u32 now)
{
	return is_in(HALF_OPEN, flow->state) && elapsed(flow->seen, now) > half_open_timeout(settings, flow);
}

/* Returns 0 if two flows have the same translated source address and port, or if neither uses source NAT. */
static __always_inline __u64 source_difference(const struct flow *one, const struct flow *other)
{
	const __u32 source = offsetof(struct flow, source_port);
	__u64 is_vip = (other->source + 1) >> 8; /* computes (other->source == SOURCE_VIP) without a branch */

	barrier_var(is_vip);
	return (word_at(one, source) ^ word_at(other, source)) << 40 | (one->vip ^ other->vip) * is_vip;
}

/* Whether bucket->flows[way] has the same key as "entry", and is in one of the given states. */
static __always_inline bool has_key(const struct flow_bucket *bucket, __u64 way, const struct flow_entry *entry,
				    enum direction direction, __u32 states)
{
	const bool reply = direction == DIRECTION_REPLY;
	const __u32 end = reply ? offsetof(struct flow, address) : offsetof(struct flow, vip);
	const __u32 whole = reply ? offsetof(struct flow_addresses, target) : offsetof(struct flow_addresses, vip);
	const __u32 client = offsetof(struct flow_addresses, client), vip = offsetof(struct flow, vip);
	__u64 word = flow_word(&bucket->flows[way]);
	const struct flow *flow = load_after(word, &bucket->flows[way]);
	const struct flow_addresses *addresses;
	/* Compare the fields without branches, to reduce the verifier's work. */
	__u64 difference = (word ^ flow_word(&entry->flow)) << 16;

	difference = or_with_barrier(difference, ~(states >> (state_of(word) & 31)) & 1);
	difference = or_with_barrier(difference, (word_at(flow, end) ^ word_at(&entry->flow, end)) << 16);
	difference = or_with_barrier(difference, (word_at(flow, vip) ^ word_at(&entry->flow, vip)) >> 48);
	difference = or_with_barrier(difference, source_difference(flow, &entry->flow) * reply);
	if (entry->flow.family == FAMILY_V6) {
		addresses = load_after(word, addresses_in(bucket, way));
		for (int i = 0; i < 16; i += 8) {
			difference = or_with_barrier(difference, word_at(addresses, whole + i) ^
									 word_at(&entry->addresses, whole + i));
			difference = or_with_barrier(difference, word_at(addresses, client + i) ^
									 word_at(&entry->addresses, client + i));
		}
	}
	barrier_var(difference);
	return !difference;
}

/*
 * Whether the record with this id has the entry's lookup key, is in one of the given states, and has not timed out.
 * This function is global, so that the verifier checks it only once.
 */
__noinline bool record_matches(struct flow_entry *entry, __u32 id, enum direction direction, __u32 states)
{
	const struct flow_bucket *bucket = bucket_of(id);

	if (!entry || !bucket || !has_key(bucket, way_of(id), entry, direction, states))
		return false;
	return !has_timed_out(&bucket->flows[way_of(id)], settings_find(), jiffies());
}

/*
 * Returns the id of the matching flow in one bucket, or NO_FLOW. "ways" has a bit for each slot to check.
 *
 * Do not inline: the Linux 6.1 verifier would reject the program as too complex.
 */
__noinline int bucket_search(struct flow_entry *entry, __u32 index, __u64 ways, enum direction direction, __u32 states)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < FLOW_WAYS && ways; i++, ways &= ways - 1) {
		__u32 id = flow_id(index, first_way(ways));

		if (record_matches(entry, id, direction, states))
			return id;
	}
	return NO_FLOW;
}

/* Searches the bucket that the lookup key in "entry" hashes to, and then the overflow buckets, if any. */
__noinline int flow_search(struct flow_entry *entry, enum direction direction, __u32 states)
{
	if (!entry)
		return NO_FLOW;
#pragma clang loop unroll(disable)
	for (int i = 0; i < BUCKETS_TRIED; i++) {
		__u32 index = entry->home.bucket ^ i;
		const struct flow_bucket *bucket = bucket_find(index);
		__u64 ways = bucket ? tagged_ways(bucket, entry->home.tag) : 0;
		int id = ways ? bucket_search(entry, index, ways, direction, states) : NO_FLOW;

		if (id >= 0)
			return id;
		if (!bucket || !bucket->overflowed)
			break;
	}
	/*
	 * The search has failed, perhaps because another CPU changed the table. Reset the cached hint, so that the next
	 * lookup searches again.
	 */
	entry->states = ANY_STATE;
	return NO_FLOW;
}

/*
 * Looks up the flow described by "entry", and returns its id or NO_FLOW. "states" is a bit mask of the acceptable
 * states.
 *
 * The lookup key is (client, VIP) for DIRECTION_FORWARD, and (client, target) for DIRECTION_REPLY.
 */
static __always_inline int flow_find(struct flow_entry *entry, enum direction direction, __u32 states)
{
	return entry->states & states ? flow_search(entry, direction, states) : NO_FLOW;
}

/*
 * Returns true if the flow table certainly has no flow from the client address and port in "entry". A result of false
 * is inconclusive, because this quick test compares only 16-bit hashes.
 */
static __always_inline bool is_unknown_client(const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);

	return bucket && !bucket->overflowed && !tagged_ways(bucket, entry->home.tag);
}

/* The fast path's lookup key: two 64-bit words that are compared with the start of a record. */
struct short_key {
	__u64 client; /* the client's address and port */
	__u64 end; /* address, port, protocol and family of the VIP (in a request) or the target (in a reply) */
};

/* A record that the fast path has found. The record may be in any state. */
struct found_flow {
	struct flow *flow;
	__u64 word; /* a copy of the record's first 8 bytes (client, state, flags), read before the other fields */
	__u32 id;
};

/*
 * Whether the flow matches the key. Also fills in *found.
 *
 * Another CPU may be writing the flow, so its state must be read before its other fields.
 */
static __always_inline bool match_short_key(struct found_flow *found, struct flow *flow, const struct short_key *key,
					    enum direction direction)
{
	__u64 end;

	found->word = flow_word(flow);
	found->flow = load_after(found->word, flow);
	if (unlikely(!same_client(found->word, key->client)))
		return false;
	end = word_at(found->flow, offsetof(struct flow, vip));
	/*
	 * Only plain NAT flows (flow->source == 0) can match a reply here. Full NAT replies are looked up by their NAT
	 * port instead, and DSR replies bypass this host.
	 */
	if (direction == DIRECTION_REPLY && found->flow->source)
		return false;
	if (direction == DIRECTION_REPLY)
		end = end >> 48 << 48 | client_of(word_at(found->flow, offsetof(struct flow, address)));
	return likely(end == key->end);
}

/*
 * Looks for a flow at its two most likely positions in the bucket. Compares only 32 bits of each address, so the caller
 * must verify an IPv6 match.
 */
static __always_inline bool flow_find_fast(struct found_flow *found, struct flow_bucket *bucket,
					   const struct flow_home *home, const struct short_key *key,
					   enum direction direction, enum family expected)
{
	__u64 way = expected == FAMILY_V6 ? pair_of(home->way) : way_of(home->way);

	found->id = flow_id(home->bucket, way);
	if (expected == FAMILY_V6) /* an IPv6 record spans two cache lines, so load the second one in parallel */
		(void)READ_ONCE(bucket->flows[way + 1].client);
	if (likely(match_short_key(found, &bucket->flows[way], key, direction)))
		return true;
	/*
	 * The preferred slot does not match, so try the neighbouring slot. If that fails too, the caller searches the
	 * whole bucket.
	 */
	way = second_way(found->id, expected);
	found->id = flow_id(found->id >> WAY_BITS, way);
	/* Prefetch the whole bucket in case the caller has to search it. This pays off only for IPv6. */
	if (expected == FAMILY_V6)
		bucket_prefetch_pair(bucket, way);
	return match_short_key(found, &bucket->flows[way], key, direction) && state_of(found->word) != FLOW_REPLACED;
}

/*
 * Searches one bucket quickly, and returns the flow's id or NO_FLOW. It checks at most two candidates, so it can miss
 * the flow. The caller must check the flow's state.
 */
__noinline int flow_find_by_tag(__u32 index, __u32 tag, __u64 client, __u64 end, enum direction direction)
{
	const struct short_key key = { .client = client, .end = end };
	struct flow_bucket *bucket = bucket_find(index);
	__u64 ways = bucket ? tagged_ways(bucket, tag) : 0;
	struct found_flow found;

	for (int i = 0; i < 2 && ways; i++, ways &= ways - 1) {
		const __u64 way = first_way(ways);

		(void)READ_ONCE(addresses_in(bucket, way)->none); /* prefetches the addresses of an IPv6 flow */
		if (match_short_key(&found, &bucket->flows[way], &key, direction) &&
		    state_of(found.word) != FLOW_REPLACED)
			return flow_id(index, way);
	}
	return NO_FLOW;
}

#endif
