// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Executes commands from user space that read or change single flows. User space sends these commands to:
 *
 * - store flows that were replicated from peers
 * - list or end flows for an operator
 * - copy flows during an upgrade
 *
 * Only one thread runs this program, but packets on other CPUs may change the same flows concurrently.
 */
#include "order/entry.h"
#include "order/ownership.h"
#include "order/deletion.h"
#include "order/adoption.h"

/*
 * Returns this program's own scratch memory. The per-CPU scratch memory cannot be used, because a packet may interrupt
 * this program and overwrite it.
 */
static __always_inline struct scratch *order_scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&order_scratch, &zero);
}

static __always_inline enum order_result order_probe_all(const struct flow_order *order)
{
	const struct settings *settings = settings_find();
	const __u32 created_until = jiffies() - order->age;
	struct expiry *expiry = expiry_find();

	if (!settings || !expiry)
		return ORDER_DONE;
	/* This scan replaces an unfinished one, and so must cover its flows too. */
	if (expiry->unmarked <= 0 || elapsed(expiry->mark_created_until, created_until))
		expiry->mark_created_until = created_until;
	expiry->unmarked = settings->buckets;
	return ORDER_DONE;
}

/* Looks up a flow, and overwrites *order with the result. A missing flow is reported with the state FLOW_NONE. */
static __always_inline void order_read(struct flow_order *order, struct flow_entry *entry)
{
	struct flow *flow = (void *)order;
	struct flow_addresses *addresses = (void *)(flow + 1);

	_Static_assert(sizeof(*flow) + sizeof(*addresses) == sizeof(*order), "the answer must fill the command");
	if (!record_peek(entry, DIRECTION_FORWARD, CONFIRMED))
		entry->flow.state = FLOW_NONE;
	*flow = entry->flow;
	*addresses = entry->addresses;
	addresses->pad = entry->id;
}

/*
 * Whether this node knows the flow's target. Tries a direct lookup by address and port first. The fallback,
 * shadow_resolve_target(), costs twice as much because it also looks up the listener.
 */
static __always_inline bool has_known_target(struct flow_entry *entry)
{
	struct target_key key = { .port = entry->flow.port, .family = target_family(&entry->flow) };

	__builtin_memcpy(key.address, entry->addresses.target, sizeof(key.address));
	return bpf_map_lookup_elem(&target_indices, &key) || shadow_resolve_target(entry);
}

static __always_inline enum order_result order_dispatch(struct flow_order *order, struct scratch *scratch)
{
	enum order_result result;

	switch (order->work) {
	case ORDER_PUT:
		result = order_put(order, scratch);
		if (result == ORDER_DONE && !(order->flags & FLOW_RESET) && settings_find()->proxy_options)
			persistence_note(scratch->entry.id);
		if (result == ORDER_DONE)
			claim_if_picked_up(order, scratch);
		return result == ORDER_DONE && !has_known_target(&scratch->entry) ? ORDER_UNKNOWN : result;
	case ORDER_REMOVE:
		return order->flags & FLOW_DELETED ? order_delete(order, scratch) : order_remove(order, scratch);
	case ORDER_PROBE_ALL:
		return order_probe_all(order);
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

/*
 * Executes one command, and returns false at the end of the list. This function is global, so that the verifier checks
 * it only once.
 */
__noinline bool order_run(__u32 index)
{
	struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	struct scratch *scratch = order_scratch_find();

	if (!order || !scratch || order->work == ORDER_NOTHING)
		return false;
	entry_from_order(&scratch->entry, order, settings);
	if (order->work == ORDER_READ) {
		order_read(order, &scratch->entry);
		return true;
	}
	/*
	 * Optimization: if a quick scan shows that the flow is not in the table, order_dispatch() can skip its lookups.
	 */
	if (order->work == ORDER_PUT)
		entry_scan_tags(&scratch->entry);
	scratch->shadow = scratch->entry;
	order->result = order_dispatch(order, scratch);
	return true;
}

#define PREFETCHED_ORDERS 16
_Static_assert(FLOW_ORDERS % PREFETCHED_ORDERS == 0, "the command list must consist of whole groups");

/* Returns the preferred table slot for the flow in flow_orders[index], or NO_FLOW at the end of the list. */
__noinline int order_locate(__u32 index)
{
	const struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	struct flow_home home;

	if (!order || order->work == ORDER_NOTHING)
		return NO_FLOW;
	home = flow_home(settings, 0, order->family, order->client, order->client_port, order->protocol);
	return flow_id(home.bucket, home.way);
}

/*
 * Prefetches the flows for a batch of commands. Returns false at the end of the command list. The first loop computes
 * all the hashes, so that the prefetches in the second loop run back to back.
 */
__noinline bool order_prefetch(__u32 first)
{
	int ids[PREFETCHED_ORDERS];

	for (__u32 i = 0; i < PREFETCHED_ORDERS; i++)
		ids[i] = order_locate(first + i);
	for (__u32 i = 0; i < PREFETCHED_ORDERS; i++) {
		const struct flow_bucket *bucket = ids[i] < 0 ? NULL : bucket_of(ids[i]);

		if (!bucket)
			return false;
		bucket_prefetch_pair(bucket, ids[i]);
	}
	return true;
}

/* Returns port_home() for the flow in flow_orders[index], or NO_SLOT if the flow has no NAT source port. */
__noinline int order_locate_port(__u32 index)
{
	const struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	struct port_key key;

	if (!order || !order->source_port)
		return NO_SLOT;
	key = port_key_of(&(struct flow){
		.vip = address_word(order->vip),
		.address = address_word(order->target),
		.port = order->target_port,
		.protocol = order->protocol,
		.source = order->source,
		.source_port = order->source_port,
	});
	return port_home(settings_find(), &key);
}

/* Like order_prefetch(), for the port index entries of full NAT flows. */
__noinline int order_prefetch_ports(__u32 first)
{
	int positions[PREFETCHED_ORDERS];

	for (__u32 i = 0; i < PREFETCHED_ORDERS; i++)
		positions[i] = order_locate_port(first + i);
	for (__u32 i = 0; i < PREFETCHED_ORDERS; i++) {
		const struct port_set *set = positions[i] < 0 ? NULL : port_set_of(positions[i]);

		if (set)
			port_set_prefetch(set);
	}
	return 0;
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
	for (__u32 i = 0; i < FLOW_ORDERS; i += PREFETCHED_ORDERS) {
		if (!order_prefetch(i))
			break;
		if (settings_find()->port_sets)
			order_prefetch_ports(i);
	}
#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < FLOW_ORDERS; i++)
		if (!order_run(i))
			break;
	return 0;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
