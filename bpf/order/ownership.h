/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The commands that store, remove, reassign and claim shadows. They decide whether this node or a peer owns a flow. */
#ifndef WEIR_ORDER_OWNERSHIP_H
#define WEIR_ORDER_OWNERSHIP_H

#include "flow/confirm.h"
#include "flow/shadow.h"
#include "mode/source_port.h"
#include "order/entry.h"

/*
 * Adds the FINs and RSTs that a peer has seen to the local flow. Two nodes forward the same connection while the VIP
 * moves, or if its two directions take different nodes, and each then sees only some of them.
 */
static __always_inline void merge_close_flags(__u32 id, const struct flow *flow, const struct flow_entry *entry)
{
	enum flow_event event = flags_mean_closing(flow, flow->flags | entry->flow.flags) ? ON_ADOPT_CLOSING : ON_FLAGS;

	flow_change(id, flow_word(&entry->flow), event, entry->flow.flags);
}

/*
 * Decides between a peer's flow and a local one with the same key. The local flow wins (ORDER_KEPT) if its last packet
 * is later than the peer's, or less than two seconds old, because flow.seen is too coarse to compare then. If they are
 * different connections, the newer one wins. A local flow that is closing is ignored, and ends by itself. With give_up,
 * a local flow that loses is ended. That is not reported, because the connection continues on the peer.
 */
__noinline enum order_result resolve_ownership(struct flow_order *order, struct flow_entry *entry, bool give_up)
{
	const struct settings *settings = settings_find();
	const struct flow *flow;
	__u32 idle;
	int id;

	if (!order || !entry || !settings)
		return ORDER_REFUSED;
	id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED & ~STATE(FLOW_CLOSING));
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow)
		return ORDER_DONE;
	idle = elapsed(flow->seen, jiffies());
	if (!is_same_connection(id, entry)) {
		if (elapsed(flow->created, entry->flow.seen) < order->age)
			return ORDER_KEPT;
	} else if (idle < order->idle || idle < 2 * settings->hz) {
		if (entry->flow.flags && is_peer_current(order, flow, entry->flow.seen, settings))
			merge_close_flags(id, flow, entry);
		return ORDER_KEPT;
	}
	return !give_up || flow_change(id, flow_word(&entry->flow), ON_MOVED_TO_PEER, 0) ? ORDER_DONE : ORDER_KEPT;
}

/*
 * Whether the command is outdated, because another peer owns a newer connection from the same client port. A peer that
 * was partitioned, or that has claimed a dead node's flows, may report a connection that has already ended.
 */
static __always_inline bool is_outdated(const struct flow_order *order, const struct flow *shadow, __u32 now)
{
	return shadow->owner != order->owner && elapsed(shadow->created, now) < order->age;
}

static __always_inline enum order_result order_put(struct flow_order *order, struct scratch *scratch)
{
	const struct shadow_state *state = shadow_state_find();
	const struct settings *settings = settings_find();
	struct flow_entry *entry, *known;
	enum order_result result;

	if (!order || !scratch || !state || !settings)
		return ORDER_REFUSED;
	entry = &scratch->entry;
	known = &scratch->shadow;
	if (record_peek(known, DIRECTION_FORWARD, SHADOWED)) {
		entry->id = known->id;
		/* The write fails if a packet has just promoted the shadow. */
		if (is_same_connection(known->id, entry)) {
			entry->flow.flags |= known->flow.flags & FLOW_REOPENING;
			if (record_write(entry, SHADOWED))
				return ORDER_DONE;
			resolve_ownership(order, entry, false); /* merges the peer's close flags */
			return ORDER_KEPT;
		}
		if (is_outdated(order, &known->flow, entry->flow.seen))
			return ORDER_OUTDATED;
		record_remove(known, SHADOWED);
	} else if (state->all >= settings->max_flows) {
		return ORDER_REFUSED;
	}
	result = resolve_ownership(order, entry, false);
	if (result != ORDER_DONE)
		return result;
	if (record_insert(entry) != INSERT_DONE)
		return ORDER_REFUSED;
	count_shadow(order->owner, 1);
	/* Give up the local flow only after inserting the shadow, so that a packet always finds one of them. */
	result = resolve_ownership(order, entry, true);
	if (result == ORDER_DONE && !port_adopt(entry, settings))
		result = ORDER_REFUSED;
	if (result != ORDER_DONE)
		record_remove(entry, SHADOWED);
	return result;
}

/* Reads the command's shadow into scratch->shadow, if it still has the command's owner. */
static __always_inline bool read_owned_shadow(const struct flow_order *order, struct scratch *scratch)
{
	return order->owner && record_peek(&scratch->shadow, DIRECTION_FORWARD, SHADOWED) &&
	       scratch->shadow.flow.owner == order->owner;
}

static __always_inline enum order_result order_remove(const struct flow_order *order, struct scratch *scratch)
{
	return read_owned_shadow(order, scratch) && record_remove(&scratch->shadow, SHADOWED) ? ORDER_DONE :
												ORDER_ABSENT;
}

/* Gives a shadow to another peer. */
__noinline enum order_result order_change_owner(struct flow_order *order, struct scratch *scratch)
{
	if (!order || !scratch || !order->heir || !read_owned_shadow(order, scratch) ||
	    !is_same_connection(scratch->shadow.id, &scratch->entry))
		return ORDER_ABSENT;
	scratch->shadow.flow.owner = order->heir;
	return record_write(&scratch->shadow, SHADOWED) ? ORDER_DONE : ORDER_ABSENT;
}

/* Makes a dead peer's flow this node's own. If this node has a conflicting flow, the shadow is removed. */
__noinline enum order_result order_claim(struct flow_order *order, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	enum confirm_result result;
	struct flow_entry *shadow;

	if (!order || !scratch || !settings || !read_owned_shadow(order, scratch))
		return ORDER_ABSENT;
	shadow = &scratch->shadow;
	if (!shadow_resolve_target(shadow))
		return ORDER_UNKNOWN;
	result = flow_confirm(
		shadow, flow_next(flow_next(flow_word(&shadow->flow), ON_CONFIRM, 0), ON_REOPENING_ENDED, 0), settings);
	if (result == CONFIRM_DONE)
		return ORDER_DONE;
	if (result == CONFIRM_TABLE_FULL)
		return ORDER_REFUSED;
	return record_remove(shadow, SHADOWED) ? ORDER_KEPT : ORDER_ABSENT;
}

/*
 * Claims a new shadow if packets of its connection arrived first and were adopted mid-stream. Had the shadow existed,
 * those packets would have promoted it. They may also have closed the connection, and without the claim the peer would
 * count it as open until its timeout.
 */
static __always_inline void claim_if_picked_up(struct flow_order *order, struct scratch *scratch)
{
	if (!record_peek(&scratch->shadow, DIRECTION_FORWARD, PICKED_UP))
		return;
	scratch->shadow = scratch->entry;
	order_claim(order, scratch);
}

#endif
