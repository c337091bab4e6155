/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * With SNI routing, the data path answers a client's SYN before it knows the target. This file chooses the TCP options
 * of that SYN-ACK. The data path can translate between different window scales, but it cannot make up for a different
 * MSS or for missing SACK support. So each proxy learns its targets' MSS and SACK support from their SYN-ACKs, and
 * remembers both for one day. It offers clients no more than the learned MSS, and no SACK if a target declined it.
 *
 * SACK must not be offered to a client if the target declines it. The target would send duplicate ACKs without SACK
 * blocks. The client would not treat them as a sign of loss, and would wait for its retransmission timeout each time.
 * Linux declines SACK and window scaling whenever it uses a SYN cookie for a SYN without timestamps.
 */
#ifndef WEIR_SNI_OFFER_H
#define WEIR_SNI_OFFER_H

#include "sni/tick.h"

#define LEARNT_SECONDS 86400

static __always_inline struct target_options *target_options_of(__u32 proxy, __u8 family)
{
	__u32 index = (proxy * 2 + (family == FAMILY_V6)) % WEIR_GROUPS;

	return bpf_map_lookup_elem(&target_options, &index);
}

static __always_inline __u32 offered_mss(const struct target_options *learnt, __u8 family,
					 const struct settings *settings)
{
	if (learnt->mss && is_recent(learnt->mss_seen, LEARNT_SECONDS * settings->hz))
		return learnt->mss;
	return mss_of(ETH_DATA_LEN, family);
}

static __always_inline bool offers_sack(const struct target_options *learnt, const struct settings *settings)
{
	return !learnt->declines_sack || !is_recent(learnt->sack_seen, LEARNT_SECONDS * settings->hz);
}

/*
 * Records the MSS from a target's SYN-ACK, if it is below both the client's MSS and the Ethernet default. Otherwise
 * returns false. The first condition is needed because some targets merely echo the client's MSS. If an echoed value
 * were recorded, one client with a small MSS could lower the MSS for all other clients.
 */
static __always_inline bool learn_mss(struct target_options *learnt, const struct hello *hello, __u32 mss,
				      const struct settings *settings)
{
	__u32 offered = offered_mss(learnt, hello->arrival.family, settings);

	if (mss >= hello->client_mss || mss >= mss_of(ETH_DATA_LEN, hello->arrival.family))
		return false;
	if (mss < offered)
		learnt->mss_lowered = jiffies();
	if (mss <= offered) {
		learnt->mss = mss;
		learnt->mss_seen = jiffies();
	}
	return true;
}

/*
 * Records that a target declines SACK, if its SYN-ACK shows this.
 *
 * After a target has declined SACK, our SYNs no longer offer it, so later SYN-ACKs say nothing about SACK. Linux
 * declines SACK and window scaling together while it uses SYN cookies. So as long as the target declines window
 * scaling, we assume that it would still decline SACK.
 */
static __always_inline void learn_sack(struct target_options *learnt, const struct hello *hello,
				       const struct segment *syn_ack, const struct settings *settings)
{
	bool declines_scale = cookie_scale(hello->cookie) != NO_SCALE && syn_ack->scale == NO_SCALE;

	if (cookie_sack(hello->cookie) ? syn_ack->sack : !declines_scale || offers_sack(learnt, settings))
		return;
	learnt->sack_seen = jiffies();
	learnt->declines_sack = true;
}

#endif
