/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Inserts a new flow for the XDP fast path. This file handles only the common case, in which these conditions hold:
 * - No other flow has the same client address and port, except one that its target has closed.
 * - If the flow uses full NAT, the first source port that is tried is free.
 */
#ifndef WEIR_FAST_INSERT_H
#define WEIR_FAST_INSERT_H

#include "fast_forward.h"
#include "fast_prefetch.h"
#include "flow/port_reservation.h"

enum first_insert {
	FIRST_INSERTED = 0,
	FIRST_NEEDS_PORT = NO_SLOT, /* the NAT source port is taken; try another */
	FIRST_REFUSED = -2, /* not inserted: the bucket is full, or this client port may already have a flow */
	FIRST_RATE_LIMITED = -3, /* not inserted; scratch->reason names the limit */
};

/*
 * Returns the id of the previous flow of a client that reconnects from the same port. Returns NO_FLOW unless the target
 * has closed that flow, and no other record is from that port.
 */
__noinline int find_closed_flow(struct flow_entry *entry)
{
	const struct flow_bucket *bucket = entry ? bucket_find(entry->home.bucket) : NULL;
	__u64 ways, way;
	__u32 id;

	if (!bucket)
		return NO_FLOW;
	ways = tagged_ways(bucket, entry->home.tag);
	if (bucket->overflowed || !ways || ways & (ways - 1))
		return NO_FLOW;
	way = first_way(ways);
	id = flow_id(entry->home.bucket, way);
	return bucket->flows[way].flags & FLOW_CLOSED_BY_TARGET &&
			       record_matches(entry, id, DIRECTION_FORWARD, CONFIRMED) ?
		       (int)id :
		       NO_FLOW;
}

/* Like bucket_for_new_client(), but first ends a closed flow from the same client port, as track_syn() does. */
static __always_inline struct flow_bucket *bucket_for_new_flow(struct flow_entry *entry, __u32 *inserts)
{
	struct flow_bucket *bucket = bucket_for_new_client(entry, inserts);
	int closed;

	if (likely(bucket))
		return bucket;
	closed = find_closed_flow(entry);
	return closed >= 0 && end_and_forget(closed, flow_word(&entry->flow)) ? bucket_find(entry->home.bucket) : NULL;
}

/*
 * Picks a NAT source port for the flow, but does not reserve it yet.
 *
 * Reservations are kept in a hash table (flow/port_index.h). Returns the port's bucket in that table, and stores the
 * port's preferred slot in *home.
 */
static __always_inline struct port_set *choose_first_port(struct flow_entry *entry, __u32 *home,
							  const struct settings *settings)
{
	struct port_set *set;
	struct port_key key;

	mode_guess_source(entry, settings);
	key = port_key_of(&entry->flow);
	*home = port_home(settings, &key);
	set = port_set_of(*home);
	if (set) {
		port_set_prefetch(set);
		/* Prefetch the flow's bucket now, so that it loads in parallel with the port set. */
		prefetch_home_bucket(entry);
	}
	return set;
}

/*
 * Inserts a flow, provided that no other flow has the same client address and port. In full NAT, also reserves the
 * flow's source port. may_replace allows a previous flow that has closed, and must be a constant.
 */
static __always_inline enum first_insert insert_first(struct flow_entry *entry, bool may_replace,
						      const struct settings *settings)
{
	const struct flow *flow = &entry->flow;
	struct port_set *set = NULL;
	struct flow_bucket *bucket;
	__u32 home = 0, inserts;
	int position = NO_SLOT;
	bool is_inserted;

	if (mode_translates_source(flow)) {
		set = choose_first_port(entry, &home, settings);
		if (!set)
			return FIRST_REFUSED;
	}
	bucket = may_replace ? bucket_for_new_flow(entry, &inserts) : bucket_for_new_client(entry, &inserts);
	if (!bucket)
		return FIRST_REFUSED;
	if (set) {
		if (flow->source_port && !is_listener_port(flow->source_port, flow->protocol))
			position = port_reserve_vacant(set, home, flow->source_port);
		if (position < 0)
			return FIRST_NEEDS_PORT;
	}
	is_inserted = record_put_if_free(bucket, entry, inserts) || record_evict_and_put(entry, inserts);
	if (set)
		slot_publish(set, position, is_inserted ? entry->id : NO_FLOW);
	return is_inserted ? FIRST_INSERTED : FIRST_REFUSED;
}

/*
 * Hands a new flow over to the slow path, and returns "result", which is FAST_TAKE_PORT or FAST_REFUSE. The packet
 * and the flow must already be in *scratch.
 */
static __always_inline int continue_in_slow_path(struct scratch *scratch, const struct service *service,
						 enum fast_result result)
{
	scratch->service = *service;
	scratch->id = NO_FLOW;
	return result;
}

#endif
