/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The result of each step of balance(), which selects the next step. */
#ifndef WEIR_HOOK_STEP_H
#define WEIR_HOOK_STEP_H

#include "abi/maps.h"

enum step {
	/* The packet continues in the pipeline. These steps run in this order. */
	STEP_FIND_CONFIRMED,
	STEP_TRACK_CONFIRMED_REQUEST,
	STEP_TRACK_CONFIRMED_REPLY,
	STEP_FIND_UNCONFIRMED_REPLY,
	STEP_FIND_UNCONFIRMED_REQUEST,
	STEP_OPEN_FLOW,
	STEP_RESELECT, /* the flow needs another target; if there is none, it is refused with scratch->reason */
	STEP_TAKE_PORT,
	STEP_TRACK_UNCONFIRMED_REQUEST,
	STEP_TRACK_UNCONFIRMED_REPLY,
	STEP_TRACK_DELETED,
	STEP_TRACK_HEADER, /* the target has not acknowledged the PROXY header yet */
	STEP_GUARD_PROBE, /* a guard probe replaces the packet, which could open a connection without the PROXY header */
	STEP_CONFIRM,
	STEP_TRANSLATE,
	STEP_SEND,

	/* The packet leaves the pipeline, and hook_divert() gives the verdict. */
	STEP_REFUSE, /* the packet is dropped, rejected or left to the kernel, depending on scratch->reason */
	STEP_DEFER, /* XDP leaves the packet to TC, unchanged */
	STEP_HAND_OVER, /* the packet belongs to the program that proxies handshakes */
	STEP_RETRY, /* the target has refused the SYN of the flow in scratch->entry, so try another target */
	STEP_ICMP, /* the packet is neither TCP nor UDP, and may be an ICMP error about a flow */
	STEP_HOLD_FRAGMENT, /* the packet is a fragment that has arrived before the first one */
	STEP_HOLD_SEGMENT, /* the packet must not reach the target before the PROXY header */
};

static __always_inline enum step refuse(struct scratch *scratch, enum reason reason)
{
	scratch->reason = reason;
	return STEP_REFUSE;
}

/* Whether packets that are refused for this reason are dropped. The others are left to the kernel. */
static __always_inline int is_drop(enum reason reason)
{
	return (reason >= REASON_NO_TARGET && reason <= REASON_PROTECTED) ||
	       (reason >= REASON_NO_ROOM && reason <= REASON_TARGET_SILENT) ||
	       (reason >= REASON_NO_SOURCE_PORT && reason <= REASON_SYN_REFUSED);
}

#endif
