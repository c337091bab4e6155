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

static __always_inline enum order_result order_probe_all(void)
{
	const struct settings *settings = settings_find();
	struct expiry *expiry = expiry_find();

	if (settings && expiry)
		expiry->unmarked = settings->buckets;
	return ORDER_DONE;
}

/*
 * Looks up one of this node's flows by client and VIP. The result is written over *order, in two parts:
 * - a struct flow. Its state is FLOW_NONE if no flow was found;
 * - a struct flow_addresses. Its field "pad" holds the flow's id.
 */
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

static __always_inline enum order_result order_dispatch(struct flow_order *order, struct scratch *scratch)
{
	enum order_result result;

	switch (order->work) {
	case ORDER_PUT:
		result = order_put(order, scratch);
		if (result == ORDER_DONE && !(order->flags & FLOW_RESET))
			persistence_note(scratch->entry.id);
		if (result == ORDER_DONE)
			claim_if_picked_up(order, scratch);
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

/*
 * Executes one command, and returns false at the end of the list. This function is global, so that the verifier checks
 * it only once.
 */
__noinline bool order_run(__u32 index)
{
	struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	struct scratch *scratch = order_scratch_find();

	if (!order || !settings || !scratch || order->work == ORDER_NOTHING)
		return false;
	entry_from_order(&scratch->entry, order, settings);
	if (order->work == ORDER_READ) {
		order_read(order, &scratch->entry);
		return true;
	}
	/*
	 * ORDER_PUT stores a peer's flow, which is usually new. Scan the bucket's tags (short hashes) once: if none
	 * matches, the later lookups can skip their search.
	 */
	if (order->work == ORDER_PUT)
		entry_scan_tags(&scratch->entry);
	scratch->shadow = scratch->entry;
	order->result = order_dispatch(order, scratch);
	return true;
}

/*
 * Prefetches the flow table memory that the command at this index will need. Returns false at the end of the command
 * list. Nothing uses the loaded values, so the CPU does not wait for them and can fetch for several commands at once.
 */
__noinline bool order_prefetch(__u32 index)
{
	const struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &(__u32){ index });
	const struct settings *settings = settings_find();
	const struct flow_bucket *bucket;
	struct flow_home home;

	if (!order || !settings || order->work == ORDER_NOTHING)
		return false;
	home = flow_home(settings, 0, order->family, order->client, order->client_port, order->protocol);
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
