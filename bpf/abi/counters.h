/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Functions that update the counters. Most counters are per CPU, which keeps an update cheap (2.6 ns). A reader must
 * sum the values of all CPUs.
 */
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
 * Adds to a per-CPU counter. User space runs some BPF programs through a system call, and a packet can interrupt those
 * on the same CPU, so the addition must be atomic. No other program can interrupt XDP while it handles a received
 * packet, so XDP uses a cheaper addition.
 */
#ifdef HOOK_XDP
#define per_cpu_add(counter, by) (*(counter) += (by))
#else
#define per_cpu_add(counter, by) __sync_fetch_and_add(counter, by)
#endif

static __always_inline void count_half_open(__u32 target, __s64 by)
{
	struct target_counters *counters = counters_of(target);

	if (counters)
		per_cpu_add(&counters->half_open, by);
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
