/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Implements ORDER_ADOPT, which copies a flow from the old flow table into the new one during an upgrade. */
#ifndef WEIR_ORDER_ADOPTION_H
#define WEIR_ORDER_ADOPTION_H

#include "flow/confirm.h"
#include "mode/proxy_protocol.h"
#include "mode/source_port.h"
#include "order/entry.h"

/*
 * During an upgrade, a flow can still change in the old table after it was copied. This applies those changes to the
 * copy.
 */
static __always_inline void merge_earlier(const struct flow_order *order, __u32 id, struct flow *flow,
					  const struct flow_entry *entry)
{
	enum flow_event event = ON_FLAGS;
	__u32 now = entry->flow.seen;

	if (order->idle < elapsed(flow->seen, now))
		flow->seen = now - order->idle;
	if (order->state == FLOW_REPLACED)
		event = ON_ADOPT_ENDED;
	else if (order->state == FLOW_CLOSING || flags_mean_closing(flow, flow->flags | order->flags))
		event = ON_ADOPT_CLOSING;
	flow_change(id, flow_word(&entry->flow), event, order->flags);
}

/*
 * Whether this flow was already copied by an upgrade, and has since ended. Copying it again would revive a closed
 * connection.
 */
static __always_inline bool has_ended_here(const struct flow_order *order, struct flow_entry *entry,
					   const struct settings *settings)
{
	int id = flow_find(entry, DIRECTION_FORWARD, REPLACED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);
	__u32 age_difference = flow ? elapsed(flow->created, entry->flow.seen) - order->age : 0;

	/* To rule out another connection from the same client port, the start times must match within 1/16 s. */
	return flow && has_same_translation(flow, &entry->flow) &&
	       age_difference + settings->hz / 16 <= settings->hz / 8;
}

/*
 * Whether an upgrade can skip copying this flow. The new table may already have a flow with the same addresses and
 * ports:
 * - If that flow is the same connection or a newer one, this function returns true.
 * - If that flow is an older connection, this function ends it and returns false.
 */
__noinline bool is_adopted(struct flow_order *order, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct flow *flow;
	__u32 age;
	int id;

	if (!order || !entry)
		return true;
	id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow)
		return !is_in(HALF_OPEN, order->state) && has_ended_here(order, entry, settings);
	age = elapsed(flow->created, entry->flow.seen);
	if (is_in(HALF_OPEN, order->state) || age + settings->hz < order->age)
		return true;
	if (!has_same_translation(flow, &entry->flow)) {
		/* These are two different connections, so keep the younger one. */
		if (age < order->age || (age == order->age && order->state != FLOW_ESTABLISHED))
			return true;
	} else if (age <= order->age + settings->hz) {
		merge_earlier(order, id, flow, entry);
		return true;
	}
	flow_change(id, flow_word(&entry->flow), ON_END, 0);
	return false;
}

static __always_inline void count_adopted(const struct flow_order *order, const struct flow_entry *entry)
{
	struct flow_totals *known;

	count_flows(expiry_find(), is_forgeable(&entry->flow), 1);
	count_connections(&entry->flow, 0, order->state == FLOW_ESTABLISHED || order->state == FLOW_CLOSING,
			  is_open(&entry->flow, flow_word(&entry->flow)), ports_held(&entry->flow, order->state));
	if (!order->packets[DIRECTION_FORWARD] && !order->packets[DIRECTION_REPLY])
		return;
	totals_flush(entry->id, DIRECTION_FORWARD, 0);
	known = bpf_map_lookup_elem(&totals, &(__u32){ entry->id });
	for (int direction = 0; direction < 2 && known; direction++) {
		__sync_fetch_and_add(&known->packets[direction], order->packets[direction]);
		__sync_fetch_and_add(&known->bytes[direction], order->bytes[direction]);
	}
}

/* Inserts a flow from the pre-upgrade table, and keeps the flow's state. */
static __always_inline enum order_result order_adopt(struct flow_order *order, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	const struct target *target;
	__u32 index;

	if (!order || !entry || is_adopted(order, entry))
		return ORDER_KEPT;
	index = order->index;
	entry->flow.state = order->state;
	entry->flow.flags = order->flags;
	entry->flow.answered = order->answered;
	entry->flow.probes = is_in(HALF_OPEN, order->state) ? 0 : order->probes;
	entry->flow.target = index;
	/*
	 * This field is a union, and an older Weir may have left it unset for UDP. So write defaults for UDP:
	 * - half-open flow: udp_timeout = 0, which selects the global timeout
	 * - other flows: target_checked = now
	 */
	entry->flow.acknowledgment = order->protocol != IPPROTO_UDP ? order->acknowledgment :
				     is_in(HALF_OPEN, order->state) ? 0 :
								      entry->flow.seen;
	entry->flow.seen -= order->idle;
	if (is_in(HALF_OPEN, order->state)) {
		target = bpf_map_lookup_elem(&targets, &index);
		if (!target || target->family != target_family(&entry->flow))
			return ORDER_UNKNOWN;
		entry_assign(entry, order->index, target);
		set_first_sequence(&entry->flow, order->first_sequence);
	}
	if (order->state == FLOW_PER_DATAGRAM)
		entry_locate_by_target(entry);
	if (record_insert(entry) != INSERT_DONE)
		return ORDER_REFUSED;
	if (!is_in(HALF_OPEN, order->state))
		count_adopted(order, entry);
	if (order->state == FLOW_REPLACED || port_adopt(entry, settings))
		return ORDER_DONE;
	remove_obsolete(entry->id, flow_word(&entry->flow));
	return ORDER_REFUSED;
}

#endif
