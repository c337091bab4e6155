/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Implements the user space commands that store a replica of a peer's flow, remove it, change its owner, or turn it
 * into a local flow. If this node and a peer both have a flow, this code decides which of them owns it. In identifiers,
 * a replica is called a "shadow".
 */
#ifndef WEIR_ORDER_OWNERSHIP_H
#define WEIR_ORDER_OWNERSHIP_H

#include "flow/confirm.h"
#include "flow/shadow.h"
#include "mode/source_port.h"
#include "order/entry.h"

/*
 * Copies a peer's FIN and RST flags to the local flow. Two nodes can forward the same connection, either while the VIP
 * moves or because the two directions pass through different nodes. Each node then sees only some of the FINs and RSTs.
 */
static __always_inline void merge_close_flags(__u32 id, const struct flow *flow, const struct flow_entry *entry)
{
	enum flow_event event = flags_mean_closing(flow, flow->flags | entry->flow.flags) ? ON_ADOPT_CLOSING : ON_FLAGS;

	flow_change(id, flow_word(&entry->flow), event, entry->flow.flags);
}

/*
 * Whether our flow began at about the same time as the connection that a peer reports, or later. A much older flow must
 * be an earlier connection from the same port.
 */
static __always_inline bool may_be_same_age(const struct flow_order *order, const struct flow *flow,
					    const struct flow_entry *entry, const struct settings *settings)
{
	return elapsed(flow->created, entry->flow.seen) <= order->age + MAX_REPORT_DELAY_SECONDS * settings->hz;
}

/*
 * Whether this node saw the client's FIN or RST on a DSR flow that a peer still reports as open.
 *
 * If so, this node must keep the flow until it has told the peer. With DSR, the peer has no other reliable way to find
 * out. (With plain NAT, the peer's keepalive probes would detect the close.)
 */
static __always_inline bool peer_missed_close(const struct flow_order *order, const struct flow *flow,
					      const struct flow_entry *entry, const struct settings *settings)
{
	return flow->mode & MODE_DSR && flow->flags & (FLOW_FIN_CLIENT | FLOW_RESET) && !entry->flow.flags &&
	       may_be_same_age(order, flow, entry, settings);
}

/*
 * Whether a peer reports the connection of our flow, rather than another one from the same client port. Without a
 * random translation, two connections to one target look the same. If ours has closed, the peer's is then another one
 * if it began after our last packet, with some tolerance for a delayed report.
 */
static __always_inline bool reports_own_connection(const struct flow_order *order, __u32 id, const struct flow *flow,
						   const struct flow_entry *entry, const struct settings *settings)
{
	return is_same_connection(id, entry) &&
	       (has_random_translation(flow) || is_open(flow, flow_word(flow)) ||
		elapsed(flow->seen, entry->flow.seen) <= order->age + settings->hz / 2);
}

/*
 * The part of resolve_ownership() for a local flow in FLOW_CLOSING:
 * - If the client has reconnected through the peer, give_up ends our flow. Packets match a local flow before a
 *   replica, so after a failover the new connection would otherwise get the old target and source port.
 * - If the peer reports the same full NAT connection as open, returns ORDER_KEPT. Storing that report would overwrite
 *   our closed flow, and the peer might then never learn of the close.
 */
static __always_inline enum order_result resolve_closed_flow(const struct flow_order *order, struct flow_entry *entry,
							     bool give_up, const struct settings *settings)
{
	const int id = flow_find(entry, DIRECTION_FORWARD, STATE(FLOW_CLOSING));
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow)
		return ORDER_DONE;
	if (reports_own_connection(order, id, flow, entry, settings) && may_be_same_age(order, flow, entry, settings))
		return flow->source_port && !flags_mean_closing(&entry->flow, entry->flow.flags) ? ORDER_KEPT :
												   ORDER_DONE;
	if (give_up && elapsed(flow->created, entry->flow.seen) >= order->age)
		flow_change(id, flow_word(&entry->flow), ON_END, 0);
	return ORDER_DONE;
}

/*
 * Ends a closed local flow if the peer's newer connection has the same client and target, but another VIP. In NAT, the
 * replies match both, and would get the closed flow's VIP after a failover.
 */
__noinline int end_closed_flow_of_other_vip(struct flow_order *order, struct flow_entry *entry)
{
	const struct flow *flow;
	int id;

	if (!order || !entry)
		return 0;
	id = flow_find(entry, DIRECTION_REPLY, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (flow && !is_open(flow, flow_word(flow)) && elapsed(flow->created, entry->flow.seen) >= order->age &&
	    !record_matches(entry, id, DIRECTION_FORWARD, CONFIRMED))
		flow_change(id, flow_word(&entry->flow), ON_END, 0);
	return 0;
}

/* User space adds this margin to a peer's idle time if both nodes have the flow (ReplicatedFlows.MARGIN). */
#define OWNERSHIP_MARGIN_SECONDS 2

/*
 * Leaves :on-idle :reset to the peer if the peer has seen a later packet. Our flow's idle time is meaningless then, and
 * after a quick failback we would reset a busy connection. The tolerance keeps two nodes from both waiting for the other.
 */
static __always_inline void defer_idle_reset(const struct flow_order *order, __u32 id, const struct flow *flow,
					     const struct flow_entry *entry, const struct settings *settings)
{
	const __u32 idle = elapsed(flow->seen, jiffies()), tolerance = settings->hz / 4;

	if (order->idle + tolerance < idle + OWNERSHIP_MARGIN_SECONDS * settings->hz &&
	    resets_when_idle(flow, settings))
		flow_change(id, flow_word(&entry->flow), ON_FLAGS, FLOW_PROMOTED);
}

/*
 * Picks the owner when both this node and a peer have the same flow. Normally, the node that saw the latest packet
 * wins. Timestamps are coarse, so this node also wins if it saw a packet in the last two seconds.
 *
 * Returns ORDER_KEPT if this node wins. If the peer wins and give_up is set, ends the local flow.
 */
__noinline enum order_result resolve_ownership(struct flow_order *order, struct flow_entry *entry, bool give_up)
{
	const struct settings *settings = settings_find();
	struct shadow_state *state = shadow_state_find();
	enum flow_event event = ON_MOVED_TO_PEER;
	const struct flow *flow;
	__u32 idle;
	int id;

	if (!order || !entry || !state)
		return ORDER_REFUSED;
	id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED & ~STATE(FLOW_CLOSING));
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow)
		return resolve_closed_flow(order, entry, give_up, settings);
	idle = elapsed(flow->seen, jiffies());
	if (!reports_own_connection(order, id, flow, entry, settings)) {
		/*
		 * Our flow and the peer's flow are different connections from the same client port. Keep the newer one.
		 */
		if (elapsed(flow->created, entry->flow.seen) < order->age)
			return ORDER_KEPT;
		/* The peer will not log a connection that has closed here. */
		if (!is_open(flow, flow_word(flow)))
			event = ON_END;
	} else if (idle < order->idle || idle < 2 * settings->hz || peer_missed_close(order, flow, entry, settings)) {
		if (entry->flow.flags && is_peer_current(order, flow, entry->flow.seen, settings))
			merge_close_flags(id, flow, entry);
		defer_idle_reset(order, id, flow, entry, settings);
		return ORDER_KEPT;
	}
	if (!give_up)
		return ORDER_DONE;
	/* Count first: a drain that sees the lower connection count must also see the handover. */
	__sync_fetch_and_add(&state->handovers, 1);
	return flow_change(id, flow_word(&entry->flow), event, 0) ? ORDER_DONE : ORDER_KEPT;
}

/*
 * Whether a peer's report is outdated, because the stored replica is a newer connection from another peer. This happens
 * when a client reconnects from the same port through a different node.
 */
static __always_inline bool is_outdated(const struct flow_order *order, const struct flow *shadow, __u32 now)
{
	return shadow->owner != order->owner && elapsed(shadow->created, now) < order->age;
}

/*
 * Inserts a replica at its hashed position, which is faster than record_insert(). Returns false if that position is
 * taken. Not inlined, to save stack space in order_run().
 */
__noinline bool replica_put_if_free(struct flow_entry *entry)
{
	struct flow_bucket *bucket = entry ? bucket_find(entry->home.bucket) : NULL;

	if (!bucket)
		return false;
	entry->states = ANY_STATE;
	return record_put_if_free(bucket, entry, READ_ONCE(bucket->inserts));
}

/* Whether the newly inserted entry is certainly the only record with its client address and port. */
static __always_inline bool is_only_record_of_client(const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);
	const __u64 ways = bucket ? tagged_ways(bucket, entry->home.tag) : 0;

	/* Also check the state, because a packet on another CPU may have just taken the replica over. */
	return bucket && !bucket->overflowed && !(ways & (ways - 1)) &&
	       READ_ONCE(bucket->flows[way_of(entry->id)].state) == FLOW_SHADOWED;
}

static __always_inline enum order_result order_put(struct flow_order *order, struct scratch *scratch)
{
	const struct shadow_state *state = shadow_state_find();
	const struct settings *settings = settings_find();
	struct flow_entry *entry, *known;
	enum order_result result;

	if (!order || !scratch || !state)
		return ORDER_REFUSED;
	entry = &scratch->entry;
	known = &scratch->shadow;
	if (record_peek(known, DIRECTION_FORWARD, SHADOWED)) {
		entry->id = known->id;
		/* We already have a copy of this connection, so try to update it in place. */
		if (is_same_connection(known->id, entry)) {
			entry->flow.flags |= known->flow.flags & FLOW_REOPENING;
			if (record_write(entry, SHADOWED))
				return ORDER_DONE;
			resolve_ownership(order, entry, false); /* called only to merge the peer's FIN and RST flags */
			return ORDER_KEPT;
		}
		if (is_outdated(order, &known->flow, entry->flow.seen))
			return ORDER_OUTDATED;
		record_remove(known, SHADOWED);
	} else if (state->all >= settings->max_flows) {
		return ORDER_REFUSED;
	}
	/* entry->states is 0 if entry_scan_tags() has found no record of this client. */
	result = entry->states ? resolve_ownership(order, entry, false) : ORDER_DONE;
	if (result != ORDER_DONE)
		return result;
	if (!replica_put_if_free(entry) && record_insert(entry) != INSERT_DONE)
		return ORDER_REFUSED;
	count_shadow(order->owner, 1); /* also a memory barrier between the insertion and the lookup below */
	/*
	 * The local flow is ended only after the peer's replica has been inserted. That way, a packet always finds
	 * either the local flow or the replica.
	 */
	if (!is_only_record_of_client(entry)) {
		result = resolve_ownership(order, entry, true);
		if (result == ORDER_DONE)
			end_closed_flow_of_other_vip(order, entry);
	}
	if (result == ORDER_DONE && !port_adopt(entry, settings))
		result = ORDER_REFUSED;
	if (result != ORDER_DONE)
		record_remove(entry, SHADOWED);
	return result;
}

/* Reads a replicated flow into scratch->shadow. Returns true if it exists and has the expected owner. */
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

/* Changes the owner of a replicated flow to the peer in order->heir. */
__noinline enum order_result order_change_owner(struct flow_order *order, struct scratch *scratch)
{
	if (!order || !scratch || !order->heir || !read_owned_shadow(order, scratch) ||
	    !is_same_connection(scratch->shadow.id, &scratch->entry))
		return ORDER_ABSENT;
	scratch->shadow.flow.owner = order->heir;
	return record_write(&scratch->shadow, SHADOWED) ? ORDER_DONE : ORDER_ABSENT;
}

/*
 * Takes over a dead peer's flow by turning its replica into a local flow. order->owner identifies the peer; 0 means any
 * peer.
 */
__noinline enum order_result order_claim(struct flow_order *order, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	enum confirm_result result;
	struct flow_entry *shadow;
	__u64 word;

	if (!order || !scratch)
		return ORDER_ABSENT;
	shadow = &scratch->shadow;
	if (!record_peek(shadow, DIRECTION_FORWARD, SHADOWED) ||
	    (order->owner ? shadow->flow.owner != order->owner : !is_same_connection(shadow->id, &scratch->entry)))
		return ORDER_ABSENT;
	if (!shadow_resolve_target(shadow))
		return ORDER_UNKNOWN;
	word = flow_next(flow_word(&shadow->flow), ON_CONFIRM,
			 resets_when_idle(&shadow->flow, settings) ? FLOW_PROMOTED : 0);
	result = flow_confirm(shadow, flow_next(word, ON_REOPENING_ENDED, 0), settings);
	if (result == CONFIRM_DONE)
		return ORDER_DONE;
	if (result == CONFIRM_TABLE_FULL)
		return ORDER_REFUSED;
	return record_remove(shadow, SHADOWED) ? ORDER_KEPT : ORDER_ABSENT;
}

/*
 * Takes ownership of a newly replicated flow, if this node is already forwarding its packets. That happens when a
 * failover is faster than replication.
 *
 * The peer must not remain the owner, because it may have missed the connection's FIN or RST.
 */
static __always_inline void claim_if_picked_up(struct flow_order *order, struct scratch *scratch)
{
	if (!record_peek(&scratch->shadow, DIRECTION_FORWARD, PICKED_UP))
		return;
	scratch->shadow = scratch->entry;
	order_claim(order, scratch);
}

#endif
