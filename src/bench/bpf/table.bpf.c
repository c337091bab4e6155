// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/* Fills Weir's flow table for the benchmarks, and sets the flows' timestamps. */
/* Most functions of hook/hook.h are declared but not defined here, which is harmless because nothing calls them. */
#pragma clang diagnostic ignored "-Wundefined-internal"
#include <stdbool.h>
#include "flow/capacity.h"
#include "flow/port_reservation.h"
#include "flow/record.h"
#include "output/next_hop.h"
#include "plan.h"

/*
 * next_hop.h includes the packet parser, which refers to this function. The benchmark never calls the function, but
 * must define it, because libbpf refuses an object with an undefined symbol.
 */
static __always_inline __u32 hook_length(hook_context *context)
{
	return context->len;
}

struct walk {
	struct flow_entry first; /* flow 0, the template for all other flows */
	struct flow_entry entry; /* the flow that is being added */
	struct hop hop; /* the next hop to the clients */
	__u64 missed;
	__u32 client;
	__u32 hz;
	__u32 next;    /* the next flow to add */
	__u32 targets; /* the number of targets, which are assigned to the flows in turn */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct walk);
} walks SEC(".maps");

/* Each run adds this many flows, which amortizes the fixed cost of a run. */
#define FLOWS_PER_RUN 64

static __always_inline struct walk *walk_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&walks, &zero);
}

/* Sets the client address and port in walk->entry to those of the flow with this number. */
static __always_inline void select_flow(struct walk *walk, __u32 number)
{
	struct flow_entry *entry = &walk->entry;

	entry->addresses.client[entry->flow.family == FAMILY_V6 ? 3 : 0] =
		bpf_htonl(walk->client + (number >> PORT_BITS));
	entry->flow.client = address_word(entry->addresses.client);
	entry->flow.client_port = bpf_htons(FIRST_CLIENT_PORT + (number & ((1 << PORT_BITS) - 1)));
}

static __always_inline void begin(struct walk *walk)
{
	struct flow_entry *entry = &walk->entry;

	*entry = walk->first;
	entry->flow.vip = address_word(entry->addresses.vip);
	entry->flow.address = address_word(entry->addresses.target);
}

/* Adds a full NAT flow. Its source address and port are predictable, so the benchmark can build replies to it. */
static __always_inline bool add_translated(struct flow_entry *entry, __u32 number)
{
	struct port_key key;
	int position;

	entry->flow.source = 1 + (number >> PORT_BITS);
	entry->flow.source_port = entry->flow.client_port;
	key = port_key_of(&entry->flow);
	position = port_reserve(&key, NO_FLOW);
	if (position < 0 || record_insert(entry) != INSERT_DONE)
		return false;
	port_publish(position, entry->id);
	return true;
}

__noinline int add(void)
{
	const struct settings *settings = settings_find();
	struct walk *walk = walk_find();

	if (!walk)
		return 0;
	select_flow(walk, walk->next);
	if (walk->targets)
		walk->entry.flow.target = walk->next % walk->targets;
	walk->next++;
	entry_locate(&walk->entry, settings);
	if (!(walk->entry.flow.mode & MODE_DSR))
		client_hop_store(&walk->entry.flow, flow_word(&walk->entry.flow), (union hop_words *)&walk->hop,
				 settings);
	/* Replication needs the flow count. Other benchmarks leave it at 0, to open connections in a full table. */
	if (settings->replicates)
		count_flows(expiry_find(), is_forgeable(&walk->entry.flow), 1);
	if (walk->entry.flow.mode & MODE_FULL_NAT)
		return add_translated(&walk->entry, walk->next - 1);
	return record_insert(&walk->entry) == INSERT_DONE;
}

SEC("xdp.frags")
int add_flows(struct xdp_md *context)
{
	struct walk *walk = walk_find();

	(void)context;
	if (!walk)
		return XDP_ABORTED;
	begin(walk);
	for (int i = 0; i < FLOWS_PER_RUN; i++)
		if (!add())
			walk->missed++;
	return XDP_PASS;
}

struct aging {
	__u32 now;
	__u32 hz;
	__u32 family;
};

static int age(void *map, const void *key, struct flow_bucket *bucket, struct aging *aging)
{
	(void)map;
	(void)key;
	for (int way = 0; way < FLOW_WAYS; way++) {
		struct flow *flow = &bucket->flows[way];

		if (flow->family != aging->family || flow->state != FLOW_ESTABLISHED)
			continue;
		flow->seen = aging->now - bpf_get_prandom_u32() % aging->hz / 2;
		flow->target_checked = flow->seen;
		flow->hop_checked = flow->seen >> HOP_CHECKED_SHIFT;
	}
	return 0;
}

/* Gives each flow a random age of up to 0.5 s, to imitate steady traffic. */
SEC("xdp.frags")
int age_flows(struct xdp_md *context)
{
	struct walk *walk = walk_find();
	struct aging aging = { .now = bpf_jiffies64() };

	(void)context;
	if (!walk || !walk->hz)
		return XDP_ABORTED;
	aging.hz = walk->hz;
	aging.family = walk->first.flow.family;
	/*
	 * Give the flows different ages. The data path refreshes a flow's timestamp once per second, so flows of equal
	 * age would all be refreshed in one burst.
	 */
	bpf_for_each_map_elem(&flows, age, &aging, 0);
	return XDP_PASS;
}

char bench_license[] SEC("license") = "Dual BSD/GPL";
