/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Time for connections that wait: a silent client has to be bound some day, and a SYN to be sent again. A timer of the kernel cannot
 * send, and the node's process may be dead. So one packet, the tick, goes round through a slow pair of interfaces as fragments do in
 * wait.h, 20 times a second. For each hello whose time has come it lets an empty segment of the client come in.
 */
#ifndef WEIR_SNI_TICK_H
#define WEIR_SNI_TICK_H

#include "sni/hello_table.h"

#define NUDGES_AT_ONCE 256 /* a CPU's queue takes 1,000 packets */
#define NUDGED_SECONDS 5 /* if nothing comes of it for so long, the listener or its interface is gone */

/* Starts a tick, a copy of this packet, unless one goes round. */
static __always_inline void tick_start(hook_context *context, const struct settings *settings, __u32 now)
{
	struct hello_state *state = hello_state_find();

	if (!state || !state->interface || now + 1 - state->ticked < settings->hz / 2)
		return;
	state->ticked = now;
	bpf_clone_redirect(context, state->interface, 0);
}

static __always_inline bool is_due(__u32 time, __u32 now)
{
	return (__s32)(now - time) >= 0;
}

/* 1 if a segment was sent. */
__noinline int hello_nudge(hook_context *context, __u32 set, __u32 way, __u32 now)
{
	const struct settings *settings = settings_find();
	struct hello *hello = hello_at(set, way);

	if (!settings || !hello || hello->stage == STAGE_OVER || !is_due(hello->due, now))
		return 0;
	if (hello->nudges && now - hello->nudged < settings->hz)
		return 0;
	if (hello->nudges++ == NUDGED_SECONDS)
		return hello_end(hello, HELLO_ABANDONED);
	hello->nudged = now;
	hello_feed(context, hello, hello->spans[0].to, 0);
	return 1;
}

__noinline int set_nudge(hook_context *context, __u32 index, __u32 now)
{
	const struct hello_set *set = set_of(index);
	int sent = 0;

	if (!set || !set->waiting || !set_try(index))
		return 0;
#pragma clang loop unroll(disable)
	for (__u32 way = 0; way < HELLO_WAYS; way++)
		sent += hello_nudge(context, index, way, now);
	set_unlock(index);
	return sent;
}

/* The tick has come round. Several that were started at once take turns. */
static __always_inline int tick(hook_context *context, __u32 now)
{
	struct hello_state *state = hello_state_find();
	int sent = 0;

	if (!state)
		return TC_ACT_SHOT;
	state->ticked = now;
#pragma clang loop unroll(disable)
	for (int i = 0; i < HELLO_SETS && sent < NUDGES_AT_ONCE; i++)
		sent += set_nudge(context, state->cursor++, now);
	return bpf_redirect(state->interface, 0);
}

#endif
