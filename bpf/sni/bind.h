/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delayed binding: a connection to a listener with SNI routes gets its target when its hello is read.
 *
 *   stage      packet                                  what is sent                         next stage
 *   (none)     client's SYN                            SYN-ACK with a cookie                (none)
 *   (none)     client's, with the cookie               as in READING
 *   (none)     client's, after its hello gave way      an RST, see loss_of()                (none)
 *   READING    client's bytes, but not the name yet    their acknowledgment                 READING
 *   READING    the name, or none, or the time is up    the client's SYN, to the target      CALLING
 *   CALLING    target's SYN-ACK                        the kept bytes, to the target        OVER, or OWING if some were acknowledged
 *   OWING      target's acknowledgment of those        the same, to the client              OVER
 *   CALLING, OWING    the time is up                   SYN or bytes again; at last an RST   the same; OVER
 *   any        an RST of either                        the same, to the other               OVER
 *
 * The segment that tells the name is never acknowledged here, so that the client sends it again if it is lost. Those before it have to be:
 * a client may hold the rest back until then (Nagle's algorithm, a first window of ten segments, a lost second segment).
 *
 * The SYN goes through balance() like a client's own, so that weights, limits and circuits hold. With OVER the flow is confirmed and
 * spliced, see splice.h, and no packet of it comes here again.
 *
 * This file has what both sides share; bind_client.h and bind_target.h have their packets.
 */
#ifndef WEIR_SNI_BIND_H
#define WEIR_SNI_BIND_H

#include "flow/confirm.h"
#include "flow/direct.h"
#include "mode/mode.h"
#include "output/reverse_path.h"
#include "sni/route_mark.h"
#include "sni/tick.h"

/* In place of a verdict. */
#define BIND_ON -2 /* the packet goes through balance() */

#define SILENCE_SECONDS 3 /* longer than it takes a far client to send a lost hello again, twice */
#define READING_SECONDS 10
#define REPLAYS_A_SECOND 5 /* at first; Linux waits as long before it sends anything again */
#define MSS_SECONDS 86400

static __always_inline int bind_take(void)
{
	count_reason(REASON_HELLO_TAKEN);
	return TC_ACT_SHOT; /* TCX takes TC_ACT_STOLEN for "go on" */
}

static __always_inline void hello_wait(struct hello *hello, __u32 until)
{
	hello->due = until;
	hello->nudges = 0;
}

static __always_inline void hello_enter(struct hello *hello, enum stage stage, __u32 now)
{
	hello->stage = stage;
	hello->since = now;
	hello->tries = 0;
}

/* Each pause is twice the one before, and the last ends with the time of a handshake. */
static __always_inline void hello_back_off(struct hello *hello, __u32 first, const struct settings *settings, __u32 now)
{
	hello_wait(hello, now + min_u32(first << min_u32(hello->tries++, 6),
					elapsed(now, hello->since + settings->syn_timeout)));
}

static __always_inline struct least_mss *least_mss_of(__u32 proxy, __u8 family)
{
	__u32 index = (proxy * 2 + (family == FAMILY_V6)) % WEIR_GROUPS;

	return bpf_map_lookup_elem(&least_mss, &index);
}

/* A client is told how large its segments may be before its target is known: Ethernet's size, or the least that a target has asked for. */
static __always_inline __u32 mss_offered(__u32 proxy, __u8 family, const struct settings *settings, __u32 now)
{
	const struct least_mss *least = least_mss_of(proxy, family);

	return least && least->mss && now + 1 - least->seen < MSS_SECONDS * settings->hz ? least->mss :
											   mss_of(ETH_DATA_LEN, family);
}

/* The scratch memory describes a hello's connection, whose client has proven it: a confirmed flow with the same ends is over. */
static __always_inline void earlier_finish(struct hello *hello)
{
	struct scratch *scratch = scratch_find();
	int id = scratch ? flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED) : NO_FLOW;
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow)
		return;
	hello->earlier_target = flow->target + 1;
	flow_change(id, flow_word(&scratch->entry.flow), ON_END, 0);
}

#endif
