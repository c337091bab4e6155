/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The maps for SNI routing. Only the BPF program weir_hello uses them. They take 80 MB, so they are not created until
 * an SNI route is configured. The data path writes them.
 */
#ifndef WEIR_ABI_HELLO_MAPS_H
#define WEIR_ABI_HELLO_MAPS_H

#include "abi/maps.h"

#define HELLO_SETS 256

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, HELLO_SETS);
	__type(key, __u32);
	__type(value, struct hello_set);
} hello_sets SEC(".maps");

/*
 * The connections that have no target yet, because Weir is waiting for their TLS ClientHello. The array is a
 * set-associative hash table: each set consists of HELLO_WAYS consecutive elements.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, (HELLO_SETS * HELLO_WAYS));
	__type(key, __u32);
	__type(value, struct hello);
} hellos SEC(".maps");

/* The SNI route that each flow has taken, indexed by flow id (see sni/route_mark.h). User space sets the size. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_CONNECTIONS);
	__type(key, __u32);
	__type(value, __u64);
} route_marks SEC(".maps");

/*
 * The TCP options (MSS and SACK) that each proxy's targets support. The index is a hash of the proxy's ID, so two
 * proxies can collide. They then share the smaller MSS, and offer SACK only if all their targets support it.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, WEIR_GROUPS);
	__type(key, __u32);
	__type(value, struct target_options);
} target_options SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct hello_scratch);
} hello_scratch SEC(".maps");

static __always_inline struct hello_set *set_of(__u32 hash)
{
	__u32 index = hash % HELLO_SETS;

	return bpf_map_lookup_elem(&hello_sets, &index);
}

static __always_inline struct hello_scratch *hello_scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&hello_scratch, &zero);
}

static __always_inline struct hello_state *hello_state_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&hello_state, &zero);
}

#endif
