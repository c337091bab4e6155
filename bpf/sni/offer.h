/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the TCP options for the SYN-ACK that SNI routing sends to a client. The target is not known yet, so
 * the MSS and SACK options must suit every target. (The window scale can be translated later.)
 *
 * Each proxy therefore learns from its targets' SYN-ACKs, and remembers the result for one day:
 *
 * - MSS: the proxy offers at most the smallest MSS of any target.
 * - SACK: the proxy stops offering SACK if any target declines it. For example, a Linux target that is using
 *   SYN cookies declines SACK if the SYN has no timestamp option.
 *
 * Offering SACK on behalf of such a target would slow down loss recovery. The client would ignore the target's
 * duplicate ACKs, because they have no SACK blocks. Every lost packet would then cost a retransmission timeout.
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

/* Remembers a target's MSS for future connections if it is unusually small. Returns true in that case. */
static __always_inline bool learn_mss(struct target_options *learnt, const struct hello *hello, __u32 mss,
				      const struct settings *settings)
{
	__u32 offered = offered_mss(learnt, hello->arrival.family, settings);

	/*
	 * Ignore the target's MSS unless it is smaller than the client's. Some targets just echo the client's MSS,
	 * which would let one client lower the MSS for everyone.
	 */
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

/* Checks whether a target's SYN-ACK declines SACK. If so, Weir stops offering SACK to clients for a day. */
static __always_inline void learn_sack(struct target_options *learnt, const struct hello *hello,
				       const struct segment *syn_ack, const struct settings *settings)
{
	/*
	 * Once Weir has stopped offering SACK, it cannot see whether the target still refuses SACK. Window scaling then
	 * serves as an indicator, because a Linux target with SYN cookies refuses both options.
	 */
	bool declines_scale = cookie_scale(hello->cookie) != NO_SCALE && syn_ack->scale == NO_SCALE;

	if (cookie_sack(hello->cookie) ? syn_ack->sack : !declines_scale || offers_sack(learnt, settings))
		return;
	learnt->sack_seen = jiffies();
	learnt->declines_sack = true;
}

#endif
