/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The verdicts for packets that are not translated. Each hook provides hook_pass and hook_drop. */
#ifndef WEIR_VERDICT_H
#define WEIR_VERDICT_H

#include "count.h"

static __always_inline bool is_drop(int reason)
{
	return (reason >= REASON_NO_TARGET && reason <= REASON_PROTECTED) ||
	       (reason >= REASON_NO_ROOM && reason <= REASON_TARGET_SILENT);
}

/* Drops or passes the packet, depending on the reason. */
static __always_inline int refuse(int reason)
{
	if (!is_drop(reason))
		return hook_pass(reason);
	count_reason(reason);
	return hook_drop();
}

#endif
