/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Updates the counters. Most are per CPU: an update takes 2.6 ns, and the reader sums them. */
#ifndef WEIR_ABI_COUNTERS_H
#define WEIR_ABI_COUNTERS_H

#include "abi/maps.h"

static __always_inline void count_reason(__u32 reason)
{
	__u64 *counter = bpf_map_lookup_elem(&verdicts, &reason);

	if (counter)
		(*counter)++;
}

static __always_inline struct target_counters *counters_of(__u32 target)
{
	return bpf_map_lookup_elem(&target_counters, &target);
}

/*
 * Adds to the counts of a proxy's opened and active flows at a target, and of their source ports. The counters are per CPU, but the additions are atomic,
 * because a packet may interrupt a program that the node runs.
 */
__noinline int count_connections(__u32 proxy, __u32 target, __u64 opened, __s64 active, __s64 ports)
{
	struct target_counters *counters = counters_of(target);
	struct connection_key key = { .proxy = proxy, .target = target };
	struct connection_counts first = { .opened = opened, .active = active, .ports = ports };
	struct connection_counts *counts = bpf_map_lookup_elem(&connections, &key);

	if (counters) {
		__sync_fetch_and_add(&counters->connections, opened);
		__sync_fetch_and_add(&counters->active, active);
	}
	if (counts) {
		__sync_fetch_and_add(&counts->opened, opened);
		__sync_fetch_and_add(&counts->active, active);
		if (ports)
			__sync_fetch_and_add(&counts->ports, ports);
	} else if (bpf_map_update_elem(&connections, &key, &first, BPF_ANY)) {
		count_reason(REASON_NO_MEMORY);
	}
	return 0;
}

static __always_inline void count_half_open(__u32 target, __s64 by)
{
	struct target_counters *counters = counters_of(target);

	if (counters) /* atomic for the same reason as in count_connections() */
		__sync_fetch_and_add(&counters->half_open, by);
}

static __always_inline void count_shadow(__u8 owner, __s64 by)
{
	struct shadow_state *state = shadow_state_find();

	if (!state)
		return;
	__sync_fetch_and_add(&state->all, by);
	__sync_fetch_and_add(&state->owned[owner], by);
}

#endif
