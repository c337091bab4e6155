/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The timers of connections that are routed by server name (SNI). They time out silent clients, and retransmit SYNs and
 * buffered bytes.
 *
 * These tasks send packets, which a BPF timer cannot do. The daemon cannot do them either, as it may not be running.
 * Instead, a timer packet (the "tick") loops through a rate-limited veth pair 20 times per second, like the fragments
 * in output/fragment_queue.h. On each round, the data path looks for expired timers. For each one, it injects an empty
 * segment that appears to come from the client. The code that receives this segment handles the timeout.
 */
#ifndef WEIR_SNI_TICK_H
#define WEIR_SNI_TICK_H

#include "sni/hello_table.h"

#define WAKEUPS_PER_TICK 256 /* each wakeup injects a packet, and a CPU's backlog holds only 1,000 packets */
/*
 * The maximum number of wakeup packets for one timeout.
 *
 * When a connection's timer expires, Weir injects an empty TCP segment to trigger the timeout handler. It retries every
 * second until the handler runs. After this many tries, Weir abandons the connection, because its listener or interface
 * has probably been removed.
 */
#define WAKEUP_TRIES 5

static __always_inline bool is_due(__u32 time)
{
	return (__s32)(jiffies() - time) >= 0;
}

/*
 * Whether fewer than "duration" jiffies have passed since "time". Do not use elapsed() here: it returns 0 for a time in
 * the future, and a very old time can look like a future one because the 32-bit clock wraps around.
 */
static __always_inline bool is_recent(__u32 time, __u32 duration)
{
	return jiffies() + 1 - time <= duration;
}

/*
 * Starts the SNI timers, unless they are running. To drive the timers, a copy of the current packet loops through a
 * veth pair. That copy triggers tick() 20 times per second.
 */
static __always_inline void tick_start(hook_context *context, const struct settings *settings)
{
	struct hello_state *state = hello_state_find();

	if (!state || !state->interface || is_recent(state->ticked, settings->hz / 2))
		return;
	state->ticked = jiffies();
	bpf_clone_redirect(context, state->interface, 0);
}

/*
 * If a connection's timer has expired, injects an empty TCP segment. The code that receives this segment handles the
 * timeout. Returns the number of injected segments: 0 or 1.
 */
__noinline int hello_wake(hook_context *context, __u32 set, __u32 way)
{
	const struct settings *settings = settings_find();
	struct hello *hello = hello_at(set, way);

	if (!hello || hello->stage == STAGE_DONE || !is_due(hello->due))
		return 0;
	if (hello->wakeups && !is_due(hello->woken + settings->hz))
		return 0;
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

/*
 * Scans the SNI connections, and triggers the timeout handler of each one that is overdue. Each call continues where
 * the previous call stopped.
 *
 * A packet that loops through a veth pair serves as the timer: it runs this function once per round.
 */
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
