/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Decides how long the expiry timer keeps the record of a flow that has no traffic.
 *
 * An idle flow can resume as long as its record exists. Records are kept for 2 h 4 min for TCP (RFC 5382), and 2 min
 * for UDP (RFC 4787). retention_of() has the exceptions.
 */
#ifndef WEIR_FLOW_RETENTION_H
#define WEIR_FLOW_RETENTION_H

#include "flow/capacity.h"
#include "flow/state.h"

#define LASTING_SECONDS 10

/*
 * Whether a flow's client address may be forged. UDP has no handshake, and in direct server return Weir sees only half
 * of it. A TCP flow with DSR is trusted once it has lasted LASTING_SECONDS.
 */
static __always_inline bool may_be_forged(const struct flow *flow, const struct settings *settings)
{
	return flow->protocol == IPPROTO_UDP ||
	       (is_forgeable(flow) && elapsed(flow->created, flow->seen) < LASTING_SECONDS * settings->hz);
}

/*
 * Whether the table is so full that a timed-out flow must be freed now. Normally Weir keeps such a flow for a while, in
 * case its connection is still alive.
 *
 * The threshold is lower for flows that may be forged, so that a flood does not displace real connections.
 */
static __always_inline bool is_under_pressure(const struct expiry *expiry, const struct flow *flow,
					      const struct settings *settings)
{
	__s64 flows = expiry->flows, half = settings->high_watermark / 3 * 2;

	return may_be_forged(flow, settings) ? flows >= half :
					       flows - expiry->datagrams >= half || flows >= settings->high_watermark;
}

/*
 * Whether the flow table is at least three quarters full. UDP and DSR flows are not counted, because an attacker could
 * easily forge them to make the table look full.
 */
static __always_inline bool is_above_high_watermark(const struct expiry *expiry, const struct settings *settings)
{
	return expiry->flows - expiry->datagrams >= settings->high_watermark;
}

/*
 * Returns the idle time after which a flow is freed. The time is generous unless the table is filling up, because a
 * connection that looks dead may be alive. For example, an RST can be forged.
 */
static __always_inline __u32 retention_of(const struct flow *flow, __u64 word, const struct settings *settings,
					  const struct expiry *expiry)
{
	__u8 protocol = flow->protocol;
	__u32 timeout = flow_timeout(flow_proxy(flow), state_of(word), protocol);
	__u32 retention = protocol == IPPROTO_UDP ? settings->udp_retention : settings->tcp_retention;

	if (is_open(flow, word) && resets_when_idle(flow, settings))
		return ~0u; /* never expires; flow_examine() resets the idle connection instead */
	if (flags_of(word) & FLOW_RESET)
		return is_above_high_watermark(expiry, settings) ? settings->closing_timeout : timeout;
	/*
	 * In direct server return (DSR), Weir sees only the client's FIN. The target may still be sending, so the flow
	 * keeps its normal timeout. Use the short closing_timeout only if DSR and UDP flows fill a quarter of the
	 * table.
	 */
	if (is_closed_unseen(flow, word))
		return expiry->datagrams >= settings->high_watermark / 3 ? settings->closing_timeout : timeout;
	return state_of(word) == FLOW_CLOSING || retention < timeout || is_under_pressure(expiry, flow, settings) ?
		       timeout :
		       retention;
}

/*
 * Whether to free the record of a deleted TCP flow. These records alone can fill half of the table. A reset that is
 * still in progress (deleted.h) therefore keeps its record, unless the table is nearly full or the flow may be forged.
 */
static __always_inline bool is_deleted_flow_expired(const struct flow *flow, __u32 idle, const struct expiry *expiry,
						    const struct settings *settings)
{
	if (!is_under_pressure(expiry, flow, settings))
		return idle > settings->tcp_retention;
	return is_forgeable(flow) || expiry->flows >= settings->high_watermark ||
	       idle > DELETED_REPLY_SECONDS * settings->hz;
}

/*
 * Returns how long a flow may go without packets before it is marked as idle. An idle flow stays in the table, and can
 * resume.
 */
static __always_inline __u32 active_timeout(const struct flow *flow, __u64 word, const struct settings *settings)
{
	__u32 timeout = flow_timeout(flow_proxy(flow), state_of(word), flow->protocol);
	bool seems_closed = flags_of(word) & FLOW_RESET || is_closed_unseen(flow, word);

	return seems_closed && settings->closing_timeout < timeout ? settings->closing_timeout : timeout;
}

#endif
