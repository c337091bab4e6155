/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The steps of the packet pipeline in balance(). Each step returns an enum step that names the next one. */
#ifndef WEIR_HOOK_STEP_H
#define WEIR_HOOK_STEP_H

#include "abi/maps.h"

enum step {
	/* The steps of the packet pipeline, in the order in which they run. */
	STEP_FIND_CONFIRMED,
	STEP_TRACK_CONFIRMED_REQUEST,
	STEP_TRACK_CONFIRMED_REPLY,
	STEP_FIND_UNCONFIRMED_REPLY,
	STEP_FIND_UNCONFIRMED_REQUEST,
	STEP_OPEN_FLOW,
	STEP_OPEN_DATAGRAM, /* like STEP_OPEN_FLOW, for a listener with :per-datagram */
	STEP_RESELECT, /* select another target; if there is none, refuse the packet with scratch->reason */
	STEP_TAKE_PORT,
	STEP_TRACK_UNCONFIRMED_REQUEST,
	STEP_TRACK_UNCONFIRMED_REPLY,
	STEP_TRACK_DELETED,
	STEP_TRACK_HEADER, /* the target has not acknowledged the PROXY header yet */
	/* Probe whether the target's socket is still open, instead of forwarding the packet. See mode/proxy_guard.h. */
	STEP_GUARD_PROBE,
	STEP_CONFIRM,
	STEP_TRANSLATE,
	STEP_SEND,

	/* With the following values, the packet leaves the pipeline and hook_divert() returns its verdict. */
	STEP_REFUSE, /* the packet is dropped, rejected or left to the kernel, depending on scratch->reason */
	STEP_DEFER, /* XDP leaves the packet to TC, unchanged */
	STEP_HAND_OVER, /* the packet is passed on to weir_hello, the SYN proxy for SNI routing */
	STEP_RETRY, /* the target has refused the SYN of the flow in scratch->entry, so try another target */
	STEP_ICMP, /* the packet is neither TCP nor UDP, and may be an ICMP error about a flow */
	STEP_FRAGMENT, /* the packet exceeds the MTU in scratch->rewrite, and fragmentation is allowed */
	STEP_HOLD_FRAGMENT, /* the packet is an IP fragment that must wait for its datagram's first fragment */
	STEP_HOLD_SEGMENT, /* the TCP segment must wait, so that the PROXY header reaches the target first */
};

static __always_inline enum step refuse(struct scratch *scratch, enum reason reason)
{
	scratch->reason = reason;
	return STEP_REFUSE;
}

/* What happens to a packet. The table in abi/reason.h assigns one of these verdicts to each reason code. */
enum verdict {
	VERDICT_FORWARDED,
	VERDICT_PASSED,
	VERDICT_PASSED_REWRITTEN,
	VERDICT_DROPPED,
	VERDICT_DROPPED_ELSEWHERE,
	VERDICT_TAKEN,
};

/* DROPS is a constant with one bit for each reason. The bit is set if the reason's verdict is DROPPED. */
#define DROP_BIT(name, number, verdict, ...) | (unsigned __int128)(VERDICT_##verdict == VERDICT_DROPPED) << number
#define DROPS (0 REASONS(DROP_BIT))

static __always_inline int is_drop(enum reason reason)
{
	if (reason < 64)
		return (__u64)DROPS >> reason & 1;
	return (__u64)(DROPS >> 64) >> reason % 64 & 1;
}

#endif
