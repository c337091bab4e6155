/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The flow table, and the other maps with connection state. See maps.h for the conventions. */
#ifndef WEIR_ABI_FLOW_MAPS_H
#define WEIR_ABI_FLOW_MAPS_H

#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>
#include "abi/abi.h"

#define WEIR_CONNECTIONS 100000

/*
 * The flow table; see flow/table.h. Only the BPF programs write to it.
 *
 * BPF_F_MMAPABLE is set only to get page-aligned memory, so that no record straddles two cache lines.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, WEIR_CONNECTIONS / 8);
	__type(key, __u32);
	__type(value, struct flow_bucket);
} flows SEC(".maps");

/*
 * Finds a flow by its NAT source port; see flow/port_index.h. To save memory, the inner map is created only when source
 * NAT is used.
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

/*
 * Caches lookups in port_index; see flow/reply_cache.h. User space creates both inner maps together.
 *
 * The inner map has a fixed size, because the kernel does not inline lookups in a map with BPF_F_INNER_MAP.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
	__array(
		values, struct {
			__uint(type, BPF_MAP_TYPE_ARRAY);
			__uint(max_entries, REPLY_CACHE_ELEMENTS);
			__uint(key_size, sizeof(__u32));
			__uint(value_size, sizeof(__u64));
		});
} reply_cache SEC(".maps");

/* The source addresses for NAT and tunnels. Flows, listeners and targets refer to them by index. Writer: user space. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_SOURCES);
	__type(key, __u32);
	__type(value, struct own_address);
} sources SEC(".maps");

/*
 * The packet and byte counts of each flow, by flow id. Used only if the flag SETTINGS_TOTALS is set. Writer: data path.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__uint(max_entries, WEIR_CONNECTIONS);
	__type(key, __u32);
	__type(value, struct flow_totals);
} totals SEC(".maps");

/* The state of the timer that removes idle flows. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct expiry);
} expiry_state SEC(".maps");

/* Connections made directly to a target, bypassing the VIP; see flow/direct.h. Keyed by the reply's 5-tuple. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct flow_key);
	__type(value, struct direct_connection);
} direct_connections SEC(".maps");

/* The time at which a reply without a flow was last reported; see unknown_reply.h. Keyed by the reply's 5-tuple. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 8192);
	__type(key, struct flow_key);
	__type(value, __u32);
} unknown_replies SEC(".maps");

/*
 * The connections that health checks open to targets in direct server return (DSR) mode. User space creates each
 * element, and the data path updates it.
 */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 4096);
	__type(key, struct check_key);
	__type(value, struct check);
} checks SEC(".maps");

/* The ports of each fragmented datagram, copied from its first fragment. Writer: data path. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 16384);
	__type(key, struct fragment_key);
	__type(value, struct fragment);
} fragments SEC(".maps");

/*
 * The state of the fragment queue. User space writes the field "interface", and the data path writes the other fields.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct waiting_line);
} waiting_lines SEC(".maps");

/* Holds weir_ingress, so that weir_egress can tail-call it. Writer: user space, before it attaches weir_egress. */
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} tc_program SEC(".maps");

/*
 * Nonzero only during weir_egress's tail call, to tell weir_ingress that the packet is outgoing. The scratch memory
 * cannot hold this flag, because its content is undefined when a packet arrives.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} egress_flag SEC(".maps");

/*
 * Holds weir_hello, the program for SNI routing, so that other programs can tail-call it. The map is empty until an SNI
 * route is configured. Writer: user space.
 */
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} hello_program SEC(".maps");

/*
 * The global state of SNI routing. User space writes the fields "key" and "interface", and the data path writes the
 * others.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct hello_state);
} hello_state SEC(".maps");

#endif
