/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Counts each target's connections, for least-connections and :max-connections.
 *
 * A pending handshake is included for up to two seconds, so that a burst of SYNs is spread over the targets. SYNs can
 * be forged, so pending handshakes never cause a client to be refused.
 */
#ifndef WEIR_SELECT_LOAD_H
#define WEIR_SELECT_LOAD_H

#include "packet/packet.h"

static __always_inline struct load *load_of(__u32 target)
{
	return bpf_map_lookup_elem(&loads, &target);
}

/* The current time in seconds. */
static __always_inline __u32 seconds(const struct settings *settings)
{
	return jiffies() / settings->hz;
}

/* The number of a target's open connections plus its pending handshakes. */
static __always_inline __u32 load_expected(const struct load *load, __u32 now)
{
	const __u32 age = now - load->second;
	__s32 sum = load->active;

	if (likely(!age))
		sum += load->pending[0] + load->pending[1];
	else if (age == 1)
		sum += load->pending[0];
	return sum < 0 ? 0 : sum;
}

static __always_inline bool load_is_full(const struct load *load)
{
	return load && load->limit && load->active >= (__s32)load->limit;
}

/* Whether a target's open connections plus its pending handshakes reach its connection limit. */
static __always_inline bool load_is_filling(const struct load *load, __u32 now)
{
	return load && load->limit && load_expected(load, now) >= load->limit;
}

static __always_inline bool is_target_full(__u32 target, const struct settings *settings)
{
	return settings->flags & SETTINGS_LIMIT_CONNECTIONS && load_is_full(load_of(target));
}

/* Adds a pending handshake to a target's load. It stops counting after at most two seconds. */
static __always_inline void load_add_pending(__u32 target, __u32 now)
{
	struct load *load = load_of(target);

	if (!load)
		return;
	/*
	 * Forget old handshakes when a new second begins. pending[0] counts the current second, and pending[1] the
	 * previous one. If two CPUs do this at once, some counts may be lost, which is harmless.
	 */
	if (load->second != now) {
		load->pending[1] = now - load->second == 1 ? load->pending[0] : 0;
		load->pending[0] = 0;
		load->second = now;
	}
	__sync_fetch_and_add(&load->pending[0], 1);
}

static __always_inline void load_end_pending(__u32 target)
{
	struct load *load = load_of(target);

	if (load && load->pending[0] > 0)
		__sync_fetch_and_add(&load->pending[0], -1);
	else if (load && load->pending[1] > 0)
		__sync_fetch_and_add(&load->pending[1], -1);
}

#endif
