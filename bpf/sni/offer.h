/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The TCP options that clients are offered before their target is known. Window scales can be translated later, but the MSS and SACK
 * cannot. So a proxy learns what its targets decline, and does not offer that for a day.
 *
 * SACK matters because a client that was promised it does not treat duplicate ACKs without SACK blocks as a loss, and waits for its timeout
 * each time. Linux declines SACK and window scaling whenever it answers a SYN without timestamps by a SYN cookie.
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
 * Notes a target that asks for smaller segments than its client. Some hosts repeat the client's MSS if it is below their own, and no
 * client may lower the offer for all others. Returns whether the target has asked for less.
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
 * Notes a target that declines SACK. While clients are not offered it, targets are not either. Then a declined window scale is the
 * sign that the target still answers by SYN cookies.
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
