/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Counts connections and traffic per target and per proxy. */
#ifndef WEIR_FLOW_COUNTS_H
#define WEIR_FLOW_COUNTS_H

#include "abi/counters.h"
#include "flow/word.h"
#include "select/load.h"

/* Returns this CPU's counts for a proxy and a target, and creates them if necessary. NULL if there is no memory. */
static __always_inline struct connection_counts *connection_counts_of(__u32 proxy, __u32 target)
{
	struct connection_key key WORD_ALIGNED;
	const struct connection_counts *zeros;
	struct connection_counts *counts;

	store_pair(&key.proxy, proxy, target);
	counts = bpf_map_lookup_elem(&connections, &key);
	if (likely(counts))
		return counts;
	zeros = bpf_map_lookup_elem(&zero_counts, &(__u32){ 0 });
	if (zeros)
		bpf_map_update_elem(&connections, &key, zeros, BPF_NOEXIST); /* another CPU may create it first */
	counts = bpf_map_lookup_elem(&connections, &key);
	if (!counts)
		count_reason(REASON_NO_MEMORY);
	return counts;
}

/* Updates the connection counts of a flow's target. */
static __always_inline void count_connections_inline(const struct flow *flow, __u64 opened, __s64 active, __s64 open,
						     __s64 ports)
{
	struct target_counters *counters;
	struct connection_counts *counts;
	struct load *load;

	load = open ? load_of(flow->target) : NULL;
	if (load)
		__sync_fetch_and_add(&load->active, open);
	counters = counters_of(flow->target);
	if (counters) {
		per_cpu_add(&counters->connections, opened);
		per_cpu_add(&counters->active, active);
	}
	counts = connection_counts_of(flow_proxy(flow), flow->target);
	if (!counts)
		return;
	per_cpu_add(&counts->opened, opened);
	per_cpu_add(&counts->active, active);
	per_cpu_add(&counts->open, open);
	if (ports)
		per_cpu_add(&counts->ports, ports);
}

__noinline int count_connections(const struct flow *flow, __u64 opened, __s64 active, __s64 open, __s64 ports)
{
	if (flow)
		count_connections_inline(flow, opened, active, open, ports);
	return 0;
}

static __always_inline void traffic_add(struct flow_totals *traffic, enum direction direction, __u32 bytes)
{
	traffic->packets[direction]++;
	traffic->bytes[direction] += bytes;
}

/* Assigns one of a target's traffic counter slots to a proxy. Returns false if the slot is already in use. */
static __always_inline bool claim_slot(struct target_counters *counters, int slot, __u32 proxy)
{
	if (!counters || counters->proxies[slot])
		return false;
	counters->proxies[slot] = proxy;
	return true;
}

/*
 * Each target has a few slots for counting traffic per proxy. This function counts a packet for a proxy that has no
 * slot yet. It claims a free slot, or uses a hash map if all slots are in use.
 */
__noinline int count_traffic_without_slot(__u32 proxy, __u32 target, enum direction direction, __u32 bytes)
{
	struct target_counters *counters = counters_of(target);
	struct connection_counts *counts;

#pragma unroll
	for (int slot = 0; slot < PROXY_SLOTS; slot++) {
		if (claim_slot(counters, slot, proxy)) {
			traffic_add(&counters->proxy_traffic[slot], direction & 1, bytes);
			return 0;
		}
	}
	counts = connection_counts_of(proxy, target);
	if (counts)
		traffic_add(&counts->traffic, direction & 1, bytes);
	return 0;
}

/*
 * Adds a packet to the target's totals and to its per-proxy counters. The first two proxies that use a target get
 * permanent array slots. Any others need a slower map lookup.
 */
static __always_inline void count_traffic(struct target_counters *counters, __u32 proxy, __u32 target,
					  enum direction direction, __u32 bytes)
{
	counters->packets[direction]++;
	counters->bytes[direction] += bytes;
	if (likely(counters->proxies[0] == proxy))
		traffic_add(&counters->proxy_traffic[0], direction, bytes);
	else if (counters->proxies[1] == proxy)
		traffic_add(&counters->proxy_traffic[1], direction, bytes);
	else
		/* A target has counter slots for two proxies. Other proxies use a hash map (about 20 ns per packet). */
		count_traffic_without_slot(proxy, target, direction, bytes);
}

/* The slow path of count_handshake(), for a proxy that has no slot in struct target_counters. */
__noinline int count_handshake_without_slot(__u32 proxy, __u32 target, enum handshake_event event)
{
	struct target_counters *counters = counters_of(target);
	struct connection_counts *counts;
	__u64 index = event;

	barrier_var(index); /* the verifier needs the bounds check and the array access to use one register */
	if (index >= HANDSHAKE_EVENTS)
		return 0;
#pragma unroll
	for (int slot = 0; slot < PROXY_SLOTS; slot++) {
		if (claim_slot(counters, slot, proxy)) {
			counters->proxy_handshakes[slot].events[index]++;
			return 0;
		}
	}
	counts = connection_counts_of(proxy, target);
	if (counts)
		counts->handshakes.events[index]++;
	return 0;
}

/*
 * Adds a handshake event to the target's totals and to its per-proxy counters. Circuit breakers read the per-proxy
 * counters.
 */
static __always_inline void count_handshake(struct target_counters *counters, __u32 proxy, __u32 target,
					    enum handshake_event event)
{
	if (!counters)
		return;
	counters->syns += event == HANDSHAKE_STARTED;
	counters->handshakes += event == HANDSHAKE_COMPLETED;
	counters->handshake_resets += event == HANDSHAKE_REFUSED;
	counters->handshake_timeouts += event == HANDSHAKE_TIMED_OUT;
	counters->early_resets += event == HANDSHAKE_THEN_RESET;
	/*
	 * Also count per proxy. A target can fail for one proxy and work for another, for example on a different port.
	 */
	if (likely(counters->proxies[0] == proxy))
		counters->proxy_handshakes[0].events[event]++;
	else if (counters->proxies[1] == proxy)
		counters->proxy_handshakes[1].events[event]++;
	else
		count_handshake_without_slot(proxy, target, event);
}

static __always_inline void count_flow_handshake(const struct flow *flow, enum handshake_event event)
{
	count_handshake(counters_of(flow->target), flow_proxy(flow), flow->target, event);
}

#endif
