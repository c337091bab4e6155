/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* How many confirmed flows the table holds, and when expiry may end them. */
#ifndef WEIR_FLOW_CAPACITY_H
#define WEIR_FLOW_CAPACITY_H

#include "packet/packet.h"

static __always_inline bool is_full(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && expiry->flows >= settings->max_flows;
}

/* Whether a flow can be confirmed without a proof of its client's address. */
static __always_inline bool is_forgeable(const struct flow *flow)
{
	return flow->protocol == IPPROTO_UDP || flow->mode & MODE_DSR;
}

/* Forgeable flows get at most half of the table, and nothing above the high watermark. */
static __always_inline bool is_full_for_forgeable(const struct expiry *expiry, const struct settings *settings)
{
	return expiry &&
	       (expiry->flows >= settings->high_watermark || expiry->datagrams >= settings->high_watermark / 3 * 2);
}

/* Counts records of this node's own flows, from their confirmation until they are freed. */
static __always_inline void count_flows(struct expiry *expiry, bool forgeable, __s64 by)
{
	if (!expiry)
		return;
	__sync_fetch_and_add(&expiry->flows, by);
	if (forgeable)
		__sync_fetch_and_add(&expiry->datagrams, by);
}

/*
 * Expiry pauses while flows are copied to other maps, because a flow would end in one table and live on in the other. The pause is
 * bounded, in case the process that asked for it dies.
 */
static __always_inline bool is_expiry_paused(const struct settings *settings, __u32 now)
{
	return settings->expiry_paused_until &&
	       settings->expiry_paused_until - now <= EXPIRY_PAUSE_SECONDS * settings->hz;
}

#endif
