/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The step of balance() that looks up a packet's confirmed flow. A TCP flow is confirmed once its handshake is
 * complete.
 */
#ifndef WEIR_FIND_CONFIRMED_H
#define WEIR_FIND_CONFIRMED_H

#include "flow/direct.h"
#include "output/reverse_path.h"
#include "select/pool.h"
#include "select/members.h"
#include "unconfirmed.h"

/* Returns the id of the packet's confirmed flow; NO_FLOW if there is none. Leaves the lookup key in scratch->entry. */
__noinline int confirmed_lookup(struct scratch *scratch, enum direction direction)
{
	const struct flow_bucket *bucket;
	struct flow_entry *entry;

	if (!scratch)
		return NO_FLOW;
	entry = &scratch->entry;
	entry_from_key(entry, scratch->packet.family, &scratch->packet.key, direction);
	entry_scan_tags(entry);
	if (!(entry->states & CONFIRMED))
		return NO_FLOW;
	bucket = entry->id >= 0 ? bucket_of(entry->id) : NULL;
	if (bucket && has_key(bucket, way_of(entry->id), entry, direction, CONFIRMED))
		return entry->id;
	return flow_search(entry, direction, CONFIRMED);
}

/*
 * Fills scratch->rewrite from the flow record with this id. Returns false if the record has been reused since the
 * lookup.
 */
__noinline bool confirmed_read(struct scratch *scratch, __u32 id, enum direction direction)
{
	const struct flow_bucket *bucket = bucket_of(id);
	const struct flow *flow;
	__u64 word;

	if (!scratch || !bucket)
		return false;
	flow = &bucket->flows[way_of(id)];
	word = flow_word(flow);

	bucket = load_after(word, bucket);
	scratch->word = word;
	mode_rewrite(&scratch->rewrite, &bucket->flows[way_of(id)], addresses_in(bucket, id), scratch->packet.family,
		     direction, base_mode(&bucket->flows[way_of(id)]));
	return same_client(word, flow_word(&scratch->entry.flow)) &&
	       flow_is_unchanged(flow, word, rewrite_dependency(&scratch->rewrite));
}

/* Returns the next step for a packet that matches no established flow. */
static __always_inline enum step without_confirmed_flow(struct scratch *scratch)
{
	scratch->id = NO_FLOW;
	if (hook_may_miss_vlan(&scratch->packet))
		return STEP_DEFER;
	if (scratch->may_be_reply)
		return STEP_FIND_UNCONFIRMED_REPLY;
	return scratch->may_be_request ? STEP_FIND_UNCONFIRMED_REQUEST : refuse(scratch, REASON_NOT_SERVICE);
}

/* Finds a packet's confirmed flow, and fills in the packet's rewrite and next hop. */
__noinline enum step find_confirmed(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_bucket *bucket;
	enum direction direction;
	int id = NO_FLOW;

	if (!scratch)
		return STEP_DEFER;
	scratch->may_be_request = !hook_is_egress(&scratch->packet) && may_be_request(settings, &scratch->packet.key);
	scratch->may_be_reply = from_target_port(&scratch->packet.key);
	if (scratch->may_be_request)
		id = confirmed_lookup(scratch, DIRECTION_FORWARD);
	if (id < 0 && scratch->may_be_reply)
		id = confirmed_lookup(scratch, DIRECTION_REPLY);
	bucket = id < 0 ? NULL : bucket_of(id);
	direction = scratch->entry.direction;
	if (!bucket || !confirmed_read(scratch, id, direction))
		return without_confirmed_flow(scratch);
	if (is_own_full_nat_reply(scratch))
		return refuse(scratch, REASON_NOT_SERVICE);
	scratch->id = id;
	if (direction == DIRECTION_FORWARD)
		route_to_target(context, scratch, settings);
	else
		route_to_client(context, scratch, &bucket->flows[way_of(id)], scratch->word, settings);
	if (must_defer_to_tc(&scratch->packet, &scratch->rewrite.hop))
		return STEP_DEFER;
	return direction == DIRECTION_FORWARD ? STEP_TRACK_CONFIRMED_REQUEST : STEP_TRACK_CONFIRMED_REPLY;
}

#endif
