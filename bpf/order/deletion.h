/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The commands that end a flow after an operator has deleted it, either on this node or on a peer. */
#ifndef WEIR_ORDER_DELETION_H
#define WEIR_ORDER_DELETION_H

#include "order/ownership.h"

/*
 * Ends a flow at an operator's request. The next TCP segment from the client or the target makes Weir send an RST to
 * both (see deleted.h).
 */
static __always_inline enum order_result order_end(const struct flow_entry *entry, int id)
{
	struct flow *flow = id < 0 ? NULL : flow_at(id);

	return flow && flow_delete(id, flow, flow_word(&entry->flow), 0) ? ORDER_DONE : ORDER_ABSENT;
}

/*
 * Deletes a connection that a peer owns. A tombstone stays in the table, so that later packets get an RST. Returns true
 * on success.
 */
static __always_inline bool delete_shadow(struct flow_entry *shadow, const struct settings *settings)
{
	if (is_full(expiry_find(), settings) || !shadow_resolve_target(shadow))
		return false;
	entry_apply(shadow, ON_CONFIRM, 0);
	entry_apply(shadow, ON_END, FLOW_DELETED);
	shadow->flow.probes = 0;
	shadow->flow.seen = jiffies();
	if (!record_write(shadow, SHADOWED))
		return false;
	count_flows(expiry_find(), is_forgeable(&shadow->flow), 1);
	return true;
}

/*
 * Whether a peer has timed out a connection that is still active on this node. During a network partition, for example,
 * the peer cannot learn that the connection's packets now pass through this node.
 */
static __always_inline bool is_idle_only_on_peer(const struct flow_order *order, const struct flow *flow,
						 const struct settings *settings)
{
	return is_due_for_idle_reset(flow, order->idle + settings->hz, settings) &&
	       !is_due_for_idle_reset(flow, elapsed(flow->seen, jiffies()) + 2 * settings->hz, settings);
}

/*
 * Marks a TCP connection as deleted because a peer has deleted it. Its packets may still arrive here, and this node
 * must answer them with RSTs.
 */
__noinline enum order_result order_delete(struct flow_order *order, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct flow *flow;
	int id;

	if (!order || !scratch)
		return ORDER_REFUSED;
	if (read_owned_shadow(order, scratch) && delete_shadow(&scratch->shadow, settings))
		return ORDER_DONE;
	id = flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (flow && is_same_connection(id, &scratch->entry) && is_peer_current(order, flow, jiffies(), settings) &&
	    !is_idle_only_on_peer(order, flow, settings))
		order_end(&scratch->entry, id);
	return order_remove(order, scratch);
}

#endif
