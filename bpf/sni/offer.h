/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the TCP options that SNI routing offers in its SYN-ACK to a client. The target is not known at that time, but
 * the options must suit the target. Weir can translate a different window scale later. It cannot make up for a smaller
 * MSS or for missing SACK support.
 *
 * So each proxy remembers for one day what its targets' SYN-ACKs contained:
 *
 * - It offers clients at most the smallest MSS that it has seen.
 * - It offers SACK only if no target has declined SACK. A client that uses SACK ignores duplicate ACKs without SACK
 *   blocks. If its target sent no such blocks, every lost packet would cost a retransmission timeout.
 *
 * Even a Linux target declines SACK if it is using SYN cookies and the SYN has no timestamp option.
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
 * Records the MSS from a target's SYN-ACK. Later clients are offered at most this MSS.
 *
 * The MSS must be below both the Ethernet default and the client's MSS. If not, the function ignores it and returns
 * false. Some targets merely echo the client's MSS, and one client must not be able to lower the MSS for all clients.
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
 * Remembers that a target declines SACK. Normally, this means that our SYN offered SACK and the SYN-ACK omits it.
 *
 * After that, our SYNs stop offering SACK, so we watch window scaling instead. Linux declines both options while it
 * uses SYN cookies. As long as the target declines window scaling, we assume that it would decline SACK too.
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
