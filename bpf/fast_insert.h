/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Inserts a new flow for the XDP fast paths. This file handles only the common case, in which these conditions hold:
 * - No other flow has the same client address and port.
 * - If the flow uses full NAT, the first source port that is tried is free.
 */
#ifndef WEIR_FAST_INSERT_H
#define WEIR_FAST_INSERT_H

#include "fast_path.h"

enum first_insert {
	FIRST_INSERTED = 0,
	FIRST_NEEDS_PORT = NO_SLOT, /* the first NAT source port tried is not free; search for another */
	FIRST_REFUSED = -2, /* not inserted: the bucket is full, or this client port may already have a flow */
};

/* Prefetches the bucket that the entry's key hashes to. */
static __always_inline void prefetch_home_bucket(const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);

	if (bucket)
		bucket_prefetch(bucket, entry->home.way, entry->flow.family);
}

/*
 * Prefetches the flow table bucket that insert_first() will write. Does nothing in full NAT, where reserve_first_port()
 * prefetches the bucket together with the source port data, so that the two cache misses overlap.
 */
static __always_inline void prefetch_for_insert(const struct flow_entry *entry, const struct service *service)
{
	if (!(service->flags & SERVICE_FULL_NAT))
		prefetch_home_bucket(entry);
}

/*
 * Picks one random NAT source port for the flow, and reserves the port if it is free (PORT_FRESH). Returns the position
 * of the reservation in the hash table of source ports. On failure, returns FIRST_NEEDS_PORT or FIRST_REFUSED, which
 * are negative.
 */
__noinline int reserve_first_port(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct port_set *set;
	struct port_key key;
	struct flow *flow;
	__u32 home;

	if (!entry || !settings)
		return FIRST_REFUSED;
	flow = &entry->flow;
	mode_guess_source(entry, settings);
	key = port_key_of(flow);
	home = port_home(settings, &key);
	set = port_set_of(home);
	if (!set)
		return FIRST_REFUSED;
	(void)READ_ONCE(set->slots[0].flow); /* prefetch both cache lines of the port set */
	(void)READ_ONCE(set->reservations);
	prefetch_home_bucket(entry);
	if (!is_unknown_client(entry))
		return FIRST_REFUSED;
	if (!flow->source_port || is_listener_port(flow->source_port, flow->protocol))
		return FIRST_NEEDS_PORT;
	return port_reserve_vacant(set, home, flow->source_port);
}

static __always_inline enum first_insert insert_first(struct flow_entry *entry)
{
	bool is_inserted;
	int position;

	if (!mode_translates_source(&entry->flow))
		return record_insert_first(entry) ? FIRST_INSERTED : FIRST_REFUSED;
	position = reserve_first_port(entry);
	if (position < 0)
		return position;
	is_inserted = record_insert_first(entry);
	port_publish(position, is_inserted ? entry->id : NO_FLOW);
	return is_inserted ? FIRST_INSERTED : FIRST_REFUSED;
}

/*
 * Hands the new flow in scratch->entry over to the general code path, balance(). That function searches for a free NAT
 * source port and then inserts the flow.
 */
static __always_inline int continue_with_port_search(struct scratch *scratch, const struct packet *packet,
						     const struct service *service)
{
	scratch->packet = *packet;
	scratch->service = *service;
	scratch->id = NO_FLOW;
	return FAST_TAKE_PORT;
}

#endif
