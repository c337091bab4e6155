/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The flow table, and the other maps with connection state. See maps.h for the conventions. */
#ifndef WEIR_ABI_FLOW_MAPS_H
#define WEIR_ABI_FLOW_MAPS_H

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
 * Holds the index of source ports, see flow/port_index.h. The node creates the index only when a listener needs source
 * NAT, so a node without one spends no memory on it. Writer: the node for this outer map, the data path for the index.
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

/* The connections that bypass the VIP (flow/direct.h), keyed by the target's packets. Writer: data path. */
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

/* The state of the fragment queue. Writers: the node for the field "interface", the data path for the rest. */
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

/* The global state of delayed binding. Writers: the node for "key" and "interface", the data path for the rest. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct hello_state);
} hello_state SEC(".maps");

#endif
