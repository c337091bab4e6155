/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * All maps, each with its only writer. The node sets max_entries from :max-connections before it loads the programs, so the sizes
 * here are defaults. "Writer: data path" means that user space writes the map only during an upgrade, when it copies the maps of an
 * earlier data path. All maps are pinned by name, so that all objects and the next process share them.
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
 * The flow table, see flow/table.h. Writer: data path; the node changes it through commands. It is never memory-mapped,
 * but BPF_F_MMAPABLE aligns it to a page, so that no record straddles two cache lines.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_CONNECTIONS / 8);
	__type(key, __u32);
	__type(value, struct flow_bucket);
} flows SEC(".maps");

/*
 * Holds the index of source ports, see flow/port_index.h. The node creates the index for the first listener with source
 * NAT, so other nodes spend no memory on it. Writer: the node; the data path writes the index itself.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
	__array(
		values, struct {
			__uint(type, BPF_MAP_TYPE_ARRAY);
			__uint(map_flags, BPF_F_INNER_MAP | BPF_F_MMAPABLE);
			__uint(max_entries, 1);
			__uint(key_size, sizeof(__u32));
			__uint(value_size, sizeof(struct port_set));
		});
} port_index SEC(".maps");

/* The source addresses, which flows, listeners and targets refer to by index. Writer: the node. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, SOURCE_VIP + 1);
	__type(key, __u32);
	__type(value, struct own_address);
} sources SEC(".maps");

/* The packets and bytes of each flow, by flow id. Used with SETTINGS_TOTALS. Writer: data path. */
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

/* The connections of health checks for MODE_DSR. Writers: the node, then the data path. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 4096);
	__type(key, struct check_key);
	__type(value, struct check);
} checks SEC(".maps");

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

/* Holds weir_hello once there are SNI routes. Writer: the node. */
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

/* Listeners for single ports. */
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
 * The Maglev tables: indices of targets, four to an element, because an array's element takes at least 8 bytes. The node maps it
 * into memory, and fills a slice before a group points to it. Read it with slot_target().
 */
#define SLOTS_IN_WORD 4
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 4194304 / SLOTS_IN_WORD);
	__type(key, __u32);
	__type(value, __u64);
} slots SEC(".maps");

/* The targets of each Maglev table, see select/members.h. Written together with the table. */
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

/* The interfaces that stay attached only for the connections of former listeners. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct retiring_link);
	__type(value, __u32);
} retiring_links SEC(".maps");

/* :allow and :deny of all proxies. While a list is being replaced, both versions are here. */
struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 1048576);
	__type(key, struct access_key);
	__type(value, __u32);
} access_lists SEC(".maps");

/* By proxy number. Proxies without such options have no element. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS / 2);
	__type(key, __u32);
	__type(value, struct proxy_options);
} proxy_options SEC(".maps");

/* The MACs of this host. settings.local_macs caches most of them. */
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

/* For output/guard.h: the targets' addresses, the interfaces of clients, and the pinholes. The data path writes the pinholes. */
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

/* Only for the VIPs that have a server on this host. Writer: the node. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, struct server_mac);
	__type(value, __u32);
} server_macs SEC(".maps");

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

/* The engine's thread clears an element when it gives an unused index to a new target. */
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

/* Connections and traffic by proxy and target. Writer: data path; the node removes idle elements whose proxy or target is gone. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, 65536);
	__type(key, struct connection_key);
	__type(value, struct connection_counts);
} connections SEC(".maps");

/* All zeros: the initial value for the map connections, which is too large for the stack. It is never written. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct connection_counts);
} zero_counts SEC(".maps");

/* By proxy. Writer: data path; the node removes the elements of removed proxies. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_GROUPS / 2);
	__type(key, __u32);
	__type(value, struct hello_counts);
} hello_counts SEC(".maps");

/* By target. Writers: the data path for the counts, the node for the limits. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_TARGETS);
	__type(key, __u32);
	__type(value, struct load);
} loads SEC(".maps");

/* How many flows each group has opened by round robin, see select/pool.h. Writer: data path. */
#define TURNS 65536
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, TURNS);
	__type(key, __u32);
	__type(value, __u64);
} turns SEC(".maps");

/* Writers: data path; the node adds the entries of peers, and removes expired entries. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_CONNECTIONS);
	__type(key, struct persistence_key);
	__type(value, struct persistence);
} persistence SEC(".maps");

/* These two are caches, in which a later element replaces an earlier one. Writer: data path. */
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

/* The token buckets of select/limit.h. Writer: data path. */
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

/* By the owner's number. Writer: the node. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, SHADOW_OWNERS);
	__type(key, __u32);
	__type(value, struct shadow_owner);
} shadow_owners SEC(".maps");

/*
 * The commands for the next run of weir_order. The map is small, so that a run delays packets only briefly. Writer: the
 * node.
 */
#define FLOW_ORDERS 128
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, FLOW_ORDERS);
	__type(key, __u32);
	__type(value, struct flow_order);
} flow_orders SEC(".maps");

/* The scratch memory of weir_order. A packet may interrupt that program, and uses the per-CPU one. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct scratch);
} order_scratch SEC(".maps");

/* Events for the node. Waking it would cost a packet 765 ns, so it polls every few milliseconds. */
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

/* Accessors for the maps that have one element. */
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

/* Returns NULL if the proxy has no options. */
static __always_inline const struct proxy_options *options_of(__u32 proxy, const struct settings *settings)
{
	return settings->proxy_options ? bpf_map_lookup_elem(&proxy_options, &proxy) : NULL;
}

#endif
