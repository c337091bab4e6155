// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Carries out the node's orders about single flows: it stores the flows of peers as shadows, ends flows for an operator, and adopts those
 * of an earlier data path. One thread of the node runs this program. Meanwhile, packets on other CPUs may confirm or promote a flow.
 */
#include "flow/confirm.h"
#include "flow/shadow.h"
#include "mode/proxy_protocol.h"
#include "mode/source_port.h"

/* A packet may interrupt this program on its CPU, so it has scratch memory of its own. */
static __always_inline struct scratch *order_scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&order_scratch, &zero);
}

/* Makes the entry the order's flow, as a shadow that was reported just now. */
static __always_inline void entry_from_order(struct flow_entry *entry, const struct flow_order *order,
					     const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	entry_set_client(entry, order->family, order->protocol, order->client, order->client_port);
	entry_set_vip(entry, order->vip, order->vip_port);
	entry_set_target(entry, order->target, order->target_port);
	entry_locate(entry, settings);
	flow->state = FLOW_SHADOWED;
	flow->flags = order->flags & FLOW_CLOSE_FLAGS;
	flow->seen = jiffies();
	flow->created = flow->seen - order->age;
	flow->owner = order->owner;
	flow->mode = order->mode | (order->scales ? MODE_SPLICED : 0);
	flow->source = order->source;
	flow->source_port = order->source_port;
	flow->tunnel = order->tunnel;
	flow->scales = order->scales;
	flow->sequence_offset = order->scales ? order->sequence_offset : 0;
	__builtin_memcpy(flow->proxy, order->proxy, sizeof(order->proxy));
}

/* Whether two flows have the same splice, source port and tunnel, if any. Otherwise they are different connections. */
static __always_inline bool has_same_translation(const struct flow *one, const struct flow *other)
{
	return one->source_port == other->source_port && !((one->mode ^ other->mode) & MODE_DSR) &&
	       tunnel_of(one).family == tunnel_of(other).family && tunnel_of(one).port == tunnel_of(other).port &&
	       one->scales == other->scales && (!one->scales || one->sequence_offset == other->sequence_offset);
}

/* Whether a record is the entry's connection, and not an earlier or later one of the same client's port. */
static __always_inline bool is_same_connection(__u32 id, const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_of(id);

	return bucket && has_key(bucket, way_of(id), entry, DIRECTION_REPLY, ANY_STATE) &&
	       has_same_translation(&bucket->flows[way_of(id)], &entry->flow) &&
	       (target_family(&entry->flow) == FAMILY_V4 ||
		same_address(addresses_in(bucket, id)->target, entry->addresses.target));
}

/*
 * Whether the peer's FINs and RSTs are valid for this node's flow between the same ends. They are not if the peer's connection is an
 * earlier one of the client's port. Half a second is allowed for the delay of the peer's report.
 */
static __always_inline bool is_peer_current(const struct flow_order *order, const struct flow *flow, __u32 now,
					    const struct settings *settings)
{
	return order->age <= elapsed(flow->created, now) + settings->hz / 2;
}

/* Both nodes carry a connection while the VIP moves, or if its directions pass different nodes. Each then sees only some of its FINs. */
static __always_inline void merge_close_flags(__u32 id, const struct flow *flow, const struct flow_entry *entry)
{
	enum flow_event event = flags_mean_closing(flow, flow->flags | entry->flow.flags) ? ON_ADOPT_CLOSING : ON_FLAGS;

	flow_change(id, flow_word(&entry->flow), event, entry->flow.flags);
}

/*
 * Decides between a peer's flow and one of this node's own with the same key. The local flow wins (ORDER_KEPT) if its last
 * packet is later than the peer's, or so recent that flow.seen cannot tell. If they are different connections, the newer one wins.
 * A closing flow is left to end here. With give_up, a local flow that loses is ended without a report, as the connection goes on.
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
 * Whether another peer carries a later connection of the same port. A peer that was cut off, or that has claimed a dead node's flows,
 * may report one that has ended meanwhile.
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
	/* The local flow is given up only after the insert, so that a packet in between finds one flow or the other. */
	result = resolve_ownership(order, entry, true);
	if (result == ORDER_DONE && !port_adopt(entry, settings))
		result = ORDER_REFUSED;
	if (result != ORDER_DONE)
		record_remove(entry, SHADOWED);
	return result;
}

/* Reads the order's shadow into scratch->shadow, if it still has the order's owner. */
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

/* Ends a flow for an operator. The next segment of either endpoint resets both, see deleted.h. */
static __always_inline enum order_result order_end(const struct flow_entry *entry, int id)
{
	struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow || !flow_change(id, flow_word(&entry->flow), ON_END, FLOW_DELETED))
		return ORDER_ABSENT;
	flow->seen = jiffies();
	if (was_deleted(flow, flow_word(flow)))
		probe_deleted(id, flow);
	return ORDER_DONE;
}

/* Turns a shadow into the record of a deleted flow. False if there is no room for one. */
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

/* Ends a TCP connection that a peer has deleted. This node may have the VIP, and then gets the answers to the peer's endpoint probes. */
__noinline enum order_result order_delete(struct flow_order *order, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct flow *flow;
	int id;

	if (!order || !scratch || !settings)
		return ORDER_REFUSED;
	if (read_owned_shadow(order, scratch) && delete_shadow(&scratch->shadow, settings))
		return ORDER_DONE;
	id = flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (flow && is_same_connection(id, &scratch->entry) && is_peer_current(order, flow, jiffies(), settings))
		order_end(&scratch->entry, id);
	return order_remove(order, scratch);
}

static __always_inline enum order_result order_probe_all(void)
{
	const struct settings *settings = settings_find();
	struct expiry *expiry = expiry_find();

	if (settings && expiry)
		expiry->unmarked = settings->buckets;
	return ORDER_DONE;
}

/* Merges a flow of the pre-upgrade table into its copy here. If the flow has ended there, its end is reported already. */
static __always_inline void merge_earlier(const struct flow_order *order, __u32 id, struct flow *flow,
					  const struct flow_entry *entry)
{
	enum flow_event event = ON_FLAGS;
	__u32 now = entry->flow.seen;

	if (order->idle < elapsed(flow->seen, now))
		flow->seen = now - order->idle;
	if (order->state == FLOW_REPLACED)
		event = ON_ADOPT_ENDED;
	else if (order->state == FLOW_CLOSING || ((flow->flags | order->flags) & BOTH_FINS) == BOTH_FINS)
		event = ON_ADOPT_CLOSING;
	flow_change(id, flow_word(&entry->flow), event, order->flags);
}

/* Whether a flow of an earlier data path was copied before and has ended here since. Their ages must agree within 1/16 s. */
static __always_inline bool has_ended_here(const struct flow_order *order, struct flow_entry *entry,
					   const struct settings *settings)
{
	int id = flow_find(entry, DIRECTION_FORWARD, REPLACED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);
	__u32 apart = flow ? elapsed(flow->created, entry->flow.seen) - order->age : 0;

	return flow && has_same_translation(flow, &entry->flow) && apart + settings->hz / 16 <= settings->hz / 8;
}

/* Whether this table has the order's flow already, or a later connection of the same port. An earlier connection is ended. */
__noinline bool is_adopted(struct flow_order *order, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct flow *flow;
	__u32 age;
	int id;

	if (!order || !entry || !settings)
		return true;
	id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow)
		return !is_in(HALF_OPEN, order->state) && has_ended_here(order, entry, settings);
	age = elapsed(flow->created, entry->flow.seen);
	if (is_in(HALF_OPEN, order->state) || age + settings->hz < order->age)
		return true;
	if (!has_same_translation(flow, &entry->flow)) {
		/* Of two that began in the same tick, one that has ended is the earlier. */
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

/* Adopts a flow of an earlier data path, in whatever state it had. */
static __always_inline enum order_result order_adopt(struct flow_order *order, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	const struct target *target;
	__u32 index;

	if (!order || !entry || !settings || is_adopted(order, entry))
		return ORDER_KEPT;
	index = order->index;
	entry->flow.state = order->state;
	entry->flow.flags = order->flags;
	entry->flow.answered = order->answered;
	entry->flow.owner = 0;
	entry->flow.target = index;
	/* Some versions did not note when the target of a UDP flow was checked. */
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
	if (record_insert(entry) != INSERT_DONE)
		return ORDER_REFUSED;
	if (!is_in(HALF_OPEN, order->state))
		count_adopted(order, entry);
	if (order->state == FLOW_REPLACED || port_adopt(entry, settings))
		return ORDER_DONE;
	remove_obsolete(entry->id, flow_word(&entry->flow));
	return ORDER_REFUSED;
}

static __always_inline enum order_result order_dispatch(struct flow_order *order, struct scratch *scratch)
{
	enum order_result result;

	switch (order->work) {
	case ORDER_PUT:
		result = order_put(order, scratch);
		if (result == ORDER_DONE && !(order->flags & FLOW_RESET))
			persistence_note(scratch->entry.id);
		return result == ORDER_DONE && !shadow_resolve_target(&scratch->entry) ? ORDER_UNKNOWN : result;
	case ORDER_REMOVE:
		return order->flags & FLOW_DELETED ? order_delete(order, scratch) : order_remove(order, scratch);
	case ORDER_PROBE_ALL:
		return order_probe_all();
	case ORDER_CLAIM:
		return order_claim(order, scratch);
	case ORDER_TURN:
		return order_change_owner(order, scratch);
	case ORDER_END:
		return order_end(&scratch->entry, flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED));
	case ORDER_ADOPT:
		return order_adopt(order, &scratch->entry);
	default:
		return ORDER_REFUSED;
	}
}

/* Returns false at the end of the orders. This is a global function, so that the verifier checks it once and not for each order. */
__noinline bool order_run(__u32 index)
{
	struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	struct scratch *scratch = order_scratch_find();

	if (!order || !settings || !scratch || order->work == ORDER_NOTHING)
		return false;
	entry_from_order(&scratch->entry, order, settings);
	if (order->work == ORDER_PUT) /* the client usually has no record here, and then the scan saves two searches */
		entry_scan_tags(&scratch->entry);
	scratch->shadow = scratch->entry;
	order->result = order_dispatch(order, scratch);
	return true;
}

/*
 * Loads the cache lines that an order will need, and returns false at the end of the orders. Nothing here waits for the loads, so the
 * cache misses of several orders overlap.
 */
__noinline bool order_prefetch(__u32 index)
{
	const struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	const struct flow_bucket *bucket;
	struct flow_home home;

	if (!order || !settings || order->work == ORDER_NOTHING)
		return false;
	home = flow_home(settings, order->family, order->client, order->client_port, order->protocol);
	bucket = bucket_find(home.bucket);
	if (bucket)
		bucket_prefetch(bucket, home.way, order->family);
	return true;
}

SEC("tc")
int weir_order(struct __sk_buff *context)
{
	struct shadow_state *state = shadow_state_find();

	(void)context;
	if (!state)
		return 0;
	state->jiffies = jiffies();
#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < FLOW_ORDERS; i++)
		if (!order_prefetch(i))
			break;
#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < FLOW_ORDERS; i++)
		if (!order_run(i))
			break;
	return 0;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
