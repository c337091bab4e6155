/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Helpers that tell whether the flow table is full, and whether flow expiry is paused. */
#ifndef WEIR_FLOW_CAPACITY_H
#define WEIR_FLOW_CAPACITY_H

#include "packet/packet.h"

static __always_inline bool is_full(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && expiry->flows >= settings->max_flows;
}

/* Whether a confirmed flow's client address may be forged. Weir cannot verify the address of a UDP or DSR client. */
static __always_inline bool is_forgeable(const struct flow *flow)
{
	return flow->protocol == IPPROTO_UDP || flow->mode & MODE_DSR;
}

/*
 * Whether the table is too full for another "forgeable" flow, meaning UDP or direct server return (DSR). Weir
 * cannot verify the client address of such flows, so an attacker could create enough of them to crowd out all
 * other connections. Two limits prevent that:
 * - The last quarter of the table (above the high watermark) is reserved for other connections.
 * - Forgeable flows may occupy at most half of the table.
 *
 * The limits are off if all proxies use DSR, because there are then no other connections to protect.
 */
static __always_inline bool is_full_for_forgeable(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && !(settings->flags & SETTINGS_ONLY_DSR) &&
	       (expiry->flows >= settings->high_watermark || expiry->datagrams >= settings->high_watermark / 3 * 2);
}

/*
 * Adds "by" to this node's count of established flows. A flow that has closed still counts until its record is freed.
 */
static __always_inline void count_flows(struct expiry *expiry, bool forgeable, __s64 by)
{
	if (!expiry)
		return;
	__sync_fetch_and_add(&expiry->flows, by);
	if (forgeable)
		__sync_fetch_and_add(&expiry->datagrams, by);
}

/*
 * Whether flow expiry is paused. User space pauses expiry while it copies flows to new maps. A flow could otherwise
 * expire in one table and survive in the other. The pause has a time limit, in case the copying process dies.
 */
static __always_inline bool is_expiry_paused(const struct settings *settings, __u32 now)
{
	return settings->expiry_paused_until &&
	       settings->expiry_paused_until - now <= EXPIRY_PAUSE_SECONDS * settings->hz;
}

#endif
