/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Timeouts and retransmissions for SNI routing. They must work even while the daemon is down.
 *
 * BPF timers cannot send packets, so we use a packet as our clock. It loops through a rate-limited veth pair, and runs
 * tick() 20 times per second.
 */
#ifndef WEIR_SNI_TICK_H
#define WEIR_SNI_TICK_H

#include "sni/hello_table.h"

#define WAKEUPS_PER_TICK 256 /* each wakeup injects a packet, and a CPU's backlog holds only 1,000 */
/*
 * Weir triggers a connection's timeout handler by injecting a wakeup packet. After this many lost wakeups, it abandons
 * the connection.
 */
#define WAKEUP_TRIES 5

static __always_inline bool is_due(__u32 time)
{
	return (__s32)(jiffies() - time) >= 0;
}

/* Whether "time" is within the last "duration" jiffies. */
static __always_inline bool is_recent(__u32 time, __u32 duration)
{
	/* Do not use elapsed() here: it mistakes a time more than 2^31 jiffies ago for a future time, and returns 0. */
	return jiffies() + 1 - time <= duration;
}

/* Starts the periodic calls of tick(), unless they are already running. */
static __always_inline void tick_start(hook_context *context, const struct settings *settings)
{
	struct hello_state *state = hello_state_find();

	if (!state || !state->interface || is_recent(state->ticked, settings->hz / 2))
		return;
	state->ticked = jiffies();
	bpf_clone_redirect(context, state->interface, 0);
}

/*
 * If a connection's timer has expired, injects a packet to trigger its timeout handler. Returns 1 if it did, and
 * otherwise 0.
 */
__noinline int hello_wake(hook_context *context, __u32 set, __u32 way)
{
	const struct settings *settings = settings_find();
	struct hello *hello = hello_at(set, way);

	if (!hello || hello->stage == STAGE_DONE || !is_due(hello->due))
		return 0;
	if (hello->wakeups && !is_due(hello->woken + settings->hz))
		return 0;
	/*
	 * Abandon the connection after several wakeups without effect. Its listener or interface has probably been
	 * removed.
	 */
	if (hello->wakeups++ == WAKEUP_TRIES)
		return hello_end(hello, HELLO_ABANDONED);
	hello->woken = jiffies();
	hello_inject(context, hello, hello->spans[0].to, 0);
	return 1;
}

__noinline int set_wake(hook_context *context, __u32 index)
{
	const struct hello_set *set = set_of(index);
	int sent = 0;

	if (!set || !set->waiting || !set_try_lock(index))
		return 0;
#pragma clang loop unroll(disable)
	for (__u32 way = 0; way < HELLO_WAYS; way++)
		sent += hello_wake(context, index, way);
	set_unlock(index);
	return sent;
}

/* Checks the SNI connections for timeouts, continuing where the last call stopped. Runs 20 times per second. */
static __always_inline int tick(hook_context *context)
{
	struct hello_state *state = hello_state_find();
	int sent = 0;

	if (!state)
		return TC_ACT_SHOT;
	state->ticked = jiffies();
#pragma clang loop unroll(disable)
	for (int i = 0; i < HELLO_SETS && sent < WAKEUPS_PER_TICK; i++)
		sent += set_wake(context, state->cursor++);
	return bpf_redirect(state->interface, 0);
}

#endif
