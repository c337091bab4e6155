/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Starts a new flow's slow memory reads early, so that they overlap. A new flow reads up to three large tables: the
 * flow table, the port index in full NAT, and the session persistence table.
 */
#ifndef WEIR_FAST_PREFETCH_H
#define WEIR_FAST_PREFETCH_H

#include "assign_target.h"
#include "mode/mode.h"

/* Prefetches the bucket that the entry's key hashes to. */
static __always_inline void prefetch_home_bucket(const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);

	if (bucket)
		bucket_prefetch_pair(bucket, entry->home.way);
}

/*
 * Whether to delay the prefetch of a new flow's bucket, because the node may use full NAT or stored persistence. Each
 * reads another large table, and the CPU overlaps two cache misses only if few instructions lie between them.
 */
static __always_inline bool prefetches_late(const struct settings *settings)
{
	return settings->port_sets | settings->proxy_options;
}

/* Prefetches the new flow's bucket. In full NAT, choose_first_port() does this instead. */
static __always_inline void prefetch_for_insert(const struct flow_entry *entry, const struct service *service)
{
	if (!(service->flags & SERVICE_FULL_NAT))
		prefetch_home_bucket(entry);
}

/* Prefetches the port set that the flow would use with the target in its Maglev slot, and the flow's bucket. */
__noinline int prefetch_for_hashed_target(struct scratch *scratch, struct service *service)
{
	const struct settings *settings = settings_find();
	const struct target *target;
	const struct port_set *set;
	struct flow_entry *entry;
	struct port_key key;
	int index;

	if (!scratch || !service)
		return 0;
	entry = &scratch->entry;
	index = slot_target(scratch->choice.slice.offset + scratch->choice.slot);
	target = target_at(index);
	if (!target)
		return 0;
	entry_assign(entry, index, target);
	mode_peek_source(entry, service, target, settings);
	key = port_key_of(&entry->flow);
	set = port_set_of(port_home(settings, &key));
	if (set)
		port_set_prefetch(set);
	prefetch_home_bucket(entry);
	return 0;
}

/* Whether session persistence treats all clients in a prefix as one client. */
static __always_inline bool groups_clients(const struct proxy_options *options, __u8 family)
{
	return family == FAMILY_V6 ? options->persistence_prefix[1] < 128 : options->persistence_prefix[0] < 32;
}

/*
 * Whether to call prefetch_before_persistence(), which guesses the target from the client's hash. A wrong guess can
 * cost a cache miss, and the guess would usually be wrong with round robin or least connections. UDP flows get random
 * source ports, which cannot be predicted.
 */
static __always_inline bool can_guess_source_port(const struct packet *packet, const struct service *service)
{
	const __u32 required = SERVICE_FULL_NAT | SERVICE_STORED | SERVICE_PERSISTENT;

	return (service->flags & required) == required && !is_udp(packet);
}

/*
 * Prefetches for a flow in full NAT, just before the lookup in the session persistence table.
 *
 * The flow's position in the port index depends on the target, and so on the result of that lookup. Most clients are
 * stored with the target that their hash selects, so this function assumes that target.
 *
 * Overwrites the target and the mode in scratch->entry, so call this before entry_assign() and entry_begin().
 */
static __always_inline void prefetch_before_persistence(struct scratch *scratch, struct service *service)
{
	/* persistent_target() would also switch to the prefix's slot, but only after its lookup. */
	if (groups_clients(&service->options, scratch->packet.family))
		search_by_client(&scratch->packet, service, &scratch->choice);
	prefetch_for_hashed_target(scratch, service);
}

#endif
