/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Declares the BPF maps for counters, caches, commands and events. Including this header also gives you the
 * maps of flow_maps.h and config_maps.h.
 *
 * - Writers: the BPF programs write the maps in this file, and user space fills them during an upgrade. If a
 *   map has any other writer, its comment says so.
 * - Sizes: the values here are defaults. User space sets max_entries from :max-connections before it loads
 *   the programs.
 * - Pinning: all maps are pinned by name, so that all BPF objects share them and a restarted process finds
 *   them.
 * - Order: reordering the declarations changes the hash that identifies the ABI version (see abi.h).
 */
#ifndef WEIR_ABI_MAPS_H
#define WEIR_ABI_MAPS_H

#include "abi/config_maps.h"

/* The number of packets for each enum reason. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, REASON_COUNT);
	__type(key, __u32);
	__type(value, __u64);
} verdicts SEC(".maps");

#define CLIENT_HOPS 16384
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, CLIENT_HOPS);
	__type(key, __u32);
	__type(value, struct client_hop);
} client_hops SEC(".maps");

/*
 * The counters of each target, by target index. User space clears the counters when it gives an index to a new target.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, struct target_counters);
} target_counters SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct scratch);
} scratch SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct answer);
} answers SEC(".maps");

/* The state of the random generator for the IPv4 Identification field, see packet/cross_family.h. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} id_generator SEC(".maps");

/*
 * The data path counts connections and traffic here, per proxy and target. After a proxy or target is removed, user
 * space deletes its entries once they are idle.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct connection_key);
	__type(value, struct connection_counts);
} connections SEC(".maps");

/*
 * Holds one all-zero element, which is never written. New elements of the map "connections" are copied from it, because
 * the value is too large to build on the stack.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct connection_counts);
} zero_counts SEC(".maps");

/*
 * Counts the results of parsing TLS ClientHellos, by proxy. The data path writes this map. User space deletes the
 * entries of removed proxies.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS / 2);
	__type(key, __u32);
	__type(value, struct hello_counts);
} hello_counts SEC(".maps");

/* The load of each target, by target index. The data path writes the counts, and user space writes the limits. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, struct load);
} loads SEC(".maps");

/* The round robin counter of each target group, see select/pool.h. Writer: data path. */
#define TURNS 65536
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, TURNS);
	__type(key, __u32);
	__type(value, __u64);
} turns SEC(".maps");

/*
 * The session persistence table, which binds clients to servers. The data path writes this node's entries. User space
 * adds the peers' entries and removes expired entries.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_CONNECTIONS);
	__type(key, struct persistence_key);
	__type(value, struct persistence);
} persistence SEC(".maps");

/*
 * The next two maps are caches, in which a hash collision overwrites the older element. Writer: data path.
 *
 * - first_choices holds the target chosen for a new client, until the client has a session persistence entry.
 * - saved_syns holds copies of clients' SYNs, so that a connection can be retried on another target.
 */
#define FIRST_CHOICES 8192
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, FIRST_CHOICES);
	__type(key, __u32);
	__type(value, struct first_choice);
} first_choices SEC(".maps");

#define SAVED_SYNS 4096
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, SAVED_SYNS);
	__type(key, __u32);
	__type(value, struct saved_syn);
} saved_syns SEC(".maps");

/* The token buckets that limit the rate of new connections, see select/limit.h. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 65536);
	__type(key, struct source_key);
	__type(value, __u64);
} source_limits SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, __u64);
} target_limits SEC(".maps");

/*
 * If two VRRP masters claim one IP address, only one should answer ARP and NDP requests. This map holds the timestamps
 * (in jiffies) that two_masters.h uses to choose between them. It also lists the addresses that this host announced.
 */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 4096);
	__type(key, struct announcement_key);
	__type(value, __u32);
} announcements SEC(".maps");

/* The number of flows that are replicated from peers. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct shadow_state);
} shadow_state SEC(".maps");

/* The peers that replicate their flows to this node. flow.owner is an index in this array. Writer: user space. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, SHADOW_OWNERS);
	__type(key, __u32);
	__type(value, struct shadow_owner);
} shadow_owners SEC(".maps");

/*
 * A batch of flow table commands. User space writes the batch, and the BPF program weir_order executes it. Batches are
 * small, because packets are delayed while that program runs.
 */
#define FLOW_ORDERS 128
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, FLOW_ORDERS);
	__type(key, __u32);
	__type(value, struct flow_order);
} flow_orders SEC(".maps");

/*
 * The scratch memory of weir_order, the BPF program that runs flow table commands from user space. It cannot use the
 * per-CPU scratch map, because packet processing may interrupt it and overwrite that map.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct scratch);
} order_scratch SEC(".maps");

/* Flow events for user space. See flow/event.h. */
struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 4194304);
} events SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} events_lost SEC(".maps");

/* The following functions access the single-element maps. All except settings_find() need a NULL check. */
static __always_inline const struct settings *settings_find(void)
{
	return &settings_value;
}

static __always_inline struct scratch *scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&scratch, &zero);
}

static __always_inline struct answer *answer_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&answers, &zero);
}

static __always_inline struct shadow_state *shadow_state_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&shadow_state, &zero);
}

static __always_inline struct expiry *expiry_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&expiry_state, &zero);
}

/* Returns a proxy's options, or NULL if it has none. Skips the lookup if the map is empty. */
static __always_inline const struct proxy_options *options_of(__u32 proxy, const struct settings *settings)
{
	return settings->proxy_options ? bpf_map_lookup_elem(&proxy_options, &proxy) : NULL;
}

#endif
