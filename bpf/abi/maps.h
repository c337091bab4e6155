/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Every map, its sizes as loaded without a node (the node sets max_entries from :max-connections before it
 * loads), and its one user-space writer while packets pass. "data path" means no user-space writer at all, but for the
 * copy of an earlier data path's maps before and while its programs are switched.
 * All are pinned by name, so that all objects, and the next process, share them.
 */
#ifndef WEIR_ABI_MAPS_H
#define WEIR_ABI_MAPS_H

#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>
#include "abi/abi.h"

#define WEIR_CONNECTIONS 100000
#define WEIR_TARGETS 16384
#define WEIR_GROUPS 32768

/*
 * Every flow, see table.h. Writer: data path, also for the node, which gives it orders. The flag lets it begin at a
 * page, so that a record fills one cache line instead of parts of two. Nobody maps it into memory.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_CONNECTIONS / 8);
	__type(key, __u32);
	__type(value, struct flow_bucket);
} flows SEC(".maps");

/* With SETTINGS_TOTALS, by a flow's id. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_CONNECTIONS);
	__type(key, __u32);
	__type(value, struct flow_totals);
} totals SEC(".maps");

/* Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct expiry);
} expiry_state SEC(".maps");

/* By the key of the target's packets. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct flow_key);
	__type(value, struct direct_connection);
} direct_connections SEC(".maps");

/* Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct fragment_key);
	__type(value, struct fragment);
} fragments SEC(".maps");

/* Writer: the node for the interface, the data path for the rest. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct waiting_line);
} waiting_lines SEC(".maps");

/* weir_hello, once there are SNI routes. Writer: the node. */
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} hello_program SEC(".maps");

/* Writer: the node for the secret and the interface, the data path for the rest. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct hello_state);
} hello_state SEC(".maps");

/* Writer: the engine's thread, like all that follow up to the counters. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct service_key);
	__type(value, struct service);
} services SEC(".maps");

/* Listeners for ranges of ports. */
struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct range_key);
	__type(value, struct service);
} ranges SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 262144);
	__type(key, struct route_key);
	__type(value, struct route);
} routes SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS);
	__type(key, struct sni_key);
	__type(value, struct route);
} sni_routes SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 2 * WEIR_GROUPS);
	__type(key, __u32);
	__type(value, struct group);
} groups SEC(".maps");

/*
 * Target indices, four to an element: one takes 8 bytes, however small its value. Memory-mapped by the node, which fills a slice
 * before a group points at it. Read with slot_target().
 */
#define SLOTS_IN_WORD 4
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 4194304 / SLOTS_IN_WORD);
	__type(key, __u32);
	__type(value, __u64);
} slots SEC(".maps");

/* The targets of each table, see member.h. Written with the table. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 4194304 / 16 / SLOTS_IN_WORD);
	__type(key, __u32);
	__type(value, __u64);
} members SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, struct target);
} targets SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct target_key);
	__type(value, __u32);
} target_indices SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, PORT_WORDS);
	__type(key, __u32);
	__type(value, __u64);
} ports SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, __u32);
	__type(value, struct link);
} links SEC(".maps");

/* Every station of this host; settings.local_macs has most of them. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, __u64);
	__type(value, __u32);
} local_macs SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct own_address);
	__type(value, __u32);
} own_addresses SEC(".maps");

/* See guard.h. Writer: the engine's thread; of the last the data path. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct own_address);
	__type(value, __u32);
} target_hosts SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 4096);
	__type(key, __u32);
	__type(value, __u32);
} client_links SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct flow_key);
	__type(value, __u32);
} invitations SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct settings);
} settings SEC(".maps");

/* Counters and caches. Writer: data path. */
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

/* Cleared by the engine's thread when it gives an index to a target: one that no flow counts at. */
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

/* Confirmed flows by proxy and target. Writer: data path; the node removes those without any, whose proxy or target has gone. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct connection_key);
	__type(value, struct connection_counts);
} connections SEC(".maps");

/* By proxy. Writer: data path; the node removes those whose proxy has gone. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS / 2);
	__type(key, __u32);
	__type(value, struct hello_counts);
} hello_counts SEC(".maps");

/*
 * Limits of new connections, see limit.h: when a bucket will be full again. A client that was not seen for longer than so many
 * others has a full one. Writer: data path.
 */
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

/* Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct shadow_state);
} shadow_state SEC(".maps");

/* By number. Writer: the node. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, SHADOW_OWNERS);
	__type(key, __u32);
	__type(value, struct shadow_owner);
} shadow_owners SEC(".maps");

/* What weir_order is to do with its next run; few enough that its CPU is not kept from packets for long. Writer: the node. */
#define FLOW_ORDERS 128
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, FLOW_ORDERS);
	__type(key, __u32);
	__type(value, struct flow_order);
} flow_orders SEC(".maps");

/* The scratch of weir_order: a packet may come in between on its CPU, and has the other one. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct scratch);
} order_scratch SEC(".maps");

/* Events for the node: never woken by a packet (765 ns), the node looks every few milliseconds. */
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

/* The maps of one element. */
static __always_inline const struct settings *settings_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&settings, &zero);
}

static __always_inline struct scratch *scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&scratch, &zero);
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

#endif
