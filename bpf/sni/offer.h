/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the TCP options of the SYN-ACK that SNI routing sends to a client before the target is known. Weir can
 * translate window scales later, but not a different MSS or missing SACK support. So each proxy learns the MSS and SACK
 * support from its targets' SYN-ACKs, and remembers both for one day. It offers clients at most the learned MSS, and
 * offers SACK only if no target has declined SACK.
 *
 * If only the client used SACK, it would ignore the target's duplicate ACKs, which lack SACK blocks. Every loss would
 * then cost a retransmission timeout. Even a Linux target declines SACK if it is using SYN cookies and the SYN has no
 * timestamp option.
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
 * Learns the MSS from a target's SYN-ACK. Returns whether the value counts: it must be below both the Ethernet default
 * and the client's MSS. Some targets merely echo the client's MSS, so without the second condition one client could
 * lower the MSS for all other clients.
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
 * Once a target has declined SACK, our SYNs stop offering it, so we cannot see whether the target still declines it. We
 * watch window scaling instead, because Linux declines both together while it uses SYN cookies.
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
