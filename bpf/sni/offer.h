/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the TCP options that clients are offered before their target is known. Window scales can be translated later,
 * but the MSS and SACK cannot. So each proxy learns its targets' MSS and whether they accept SACK, and limits its
 * offers accordingly for a day.
 *
 * SACK must not be offered if the target declines it. The client would not treat duplicate ACKs without SACK blocks as
 * a sign of loss, and would wait for its retransmission timeout each time. Linux declines SACK and window scaling
 * whenever it uses a SYN cookie for a SYN without timestamps.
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
 * Records a target's MSS and returns true, provided that it is below the client's MSS. An equal MSS is ignored, because
 * some targets merely echo a client's small MSS. Otherwise one client could lower the MSS for all other clients.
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
 * Records that a target declines SACK. From then on our SYNs do not offer SACK, so later SYN-ACKs cannot show whether
 * the target still declines it. This function then checks whether the target declines window scaling, because Linux
 * declines both options while it uses SYN cookies.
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
