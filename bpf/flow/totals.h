/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Counts the packets and bytes of each flow, if SETTINGS_TOTALS is set. A packet is counted in the 64-bit
 * field flow.recent_totals. This is cheap, because forwarding loads that cache line anyway. The field holds
 * four small counters:
 *
 * - bits 0-21: bytes from the client
 * - bits 22-31: packets from the client
 * - bits 32-53: bytes from the target
 * - bits 54-63: packets from the target
 *
 * Before a counter can overflow, all four are flushed to the hash map "totals". So a flow's total is the sum
 * of the field and the flow's map element.
 *
 * The flush starts when a counter is only half full, because other CPUs keep counting until it is done. That
 * leaves a byte counter 2 MiB of headroom: one 64 KiB packet for each of 32 CPUs.
 */
#ifndef WEIR_FLOW_TOTALS_H
#define WEIR_FLOW_TOTALS_H

#include "flow/counts.h"
#include "flow/table.h"

#define RECENT_BYTES_BITS 22
#define RECENT_HALF_FULL 0x8020000080200000ULL
/* The most bytes that one packet may add to flow.recent_totals. Any excess goes into the "totals" map. */
#define RECENT_PACKET_MAX 0x10000

static __always_inline void totals_add_recent(__u64 *packets, __u64 *bytes, __u64 recent)
{
	for (int direction = 0; direction < 2; direction++, recent >>= 32) {
		__sync_fetch_and_add(&packets[direction], (__u32)recent >> RECENT_BYTES_BITS);
		__sync_fetch_and_add(&bytes[direction], recent & ((1 << RECENT_BYTES_BITS) - 1));
	}
}

/* Returns a flow's element in the map "totals", and creates it if necessary. Returns NULL if there is no memory. */
static __always_inline struct flow_totals *totals_reserve(__u32 id)
{
	struct flow_totals *known = bpf_map_lookup_elem(&totals, &id);
	const struct flow_totals zero = {};

	if (known)
		return known;
	bpf_map_update_elem(&totals, &id, &zero, BPF_NOEXIST); /* fails harmlessly if another CPU was first */
	known = bpf_map_lookup_elem(&totals, &id);
	if (!known)
		count_reason(REASON_NO_MEMORY);
	return known;
}

/*
 * Moves a flow's packet and byte counts from its record to the map "totals". Also adds more_bytes to the flow's byte
 * count for the given direction.
 */
__noinline int totals_flush(__u32 id, enum direction direction, __u32 more_bytes)
{
	struct flow *flow = flow_at(id);
	__u64 recent = flow ? __sync_lock_test_and_set(&flow->recent_totals, 0) : 0;
	struct flow_totals *known = totals_reserve(id);

	if (known) {
		totals_add_recent(known->packets, known->bytes, recent);
		__sync_fetch_and_add(&known->bytes[direction & 1], more_bytes);
	}
	return 0;
}

/* Counts a packet of a confirmed flow. */
static __always_inline void totals_count(__u32 id, struct flow *flow, enum direction direction, __u32 bytes)
{
	__u32 fitting = min_u32(bytes, RECENT_PACKET_MAX);
	__u64 packet = (__u64)(1 << RECENT_BYTES_BITS | fitting) << (direction == DIRECTION_REPLY ? 32 : 0);

	if (__sync_fetch_and_add(&flow->recent_totals, packet) & RECENT_HALF_FULL || bytes > fitting)
		totals_flush(id, direction, bytes - fitting);
}

static __always_inline void totals_clear(__u32 id, struct flow *flow)
{
	flow->recent_totals = 0;
	bpf_map_delete_elem(&totals, &id);
}

/* Adds the current packet to the counters of its target and proxy. A confirmed flow's own counters are updated too. */
static __always_inline void count_packet(const struct scratch *scratch, const struct settings *settings)
{
	struct target_counters *counters = counters_of(scratch->rewrite.target);
	enum direction direction = scratch->rewrite.direction & 1;
	struct flow *flow = settings->flags & SETTINGS_TOTALS && scratch->id >= 0 ? flow_at(scratch->id) : NULL;

	if (counters)
		count_traffic(counters, scratch->rewrite.proxy, scratch->rewrite.target, direction,
			      scratch->packet.bytes);
	if (flow)
		totals_count(scratch->id, flow, direction, scratch->packet.bytes);
}

#endif
