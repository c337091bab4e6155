/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Helpers that tell whether the flow table is full, and whether flow expiry is paused. */
#ifndef WEIR_FLOW_CAPACITY_H
#define WEIR_FLOW_CAPACITY_H

#include "packet/packet.h"

static __always_inline bool is_full(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && expiry->flows >= settings->max_flows;
}

/* Whether the client's address could be spoofed. With UDP or DSR, Weir sees no full handshake. */
static __always_inline bool is_forgeable(const struct flow *flow)
{
	return flow->protocol == IPPROTO_UDP || flow->mode & MODE_DSR;
}

/*
 * Whether UDP and direct server return (DSR) flows have reached their limit. They are easy to forge, so a flood could
 * crowd out other connections.
 */
static __always_inline bool is_full_for_forgeable(const struct expiry *expiry, const struct settings *settings)
{
	/*
	 * Reserve room for other connections: refuse new UDP and DSR flows once they occupy half of the table, or once
	 * the table is 75% full (high_watermark). No reserve is needed if all proxies use DSR.
	 */
	return expiry && !(settings->flags & SETTINGS_ONLY_DSR) &&
	       (expiry->flows >= settings->high_watermark || expiry->datagrams >= settings->high_watermark / 3 * 2);
}

/* Adjusts this node's count of established flows. A closed flow still counts until its record is freed. */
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
 *
 * During the pause, the programs also drop TCP packets whose flow may not have been copied yet.
 */
static __always_inline bool is_expiry_paused(const struct settings *settings, __u32 now)
{
	return settings->expiry_paused_until &&
	       settings->expiry_paused_until - now <= EXPIRY_PAUSE_SECONDS * settings->hz;
}

#endif
