/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A later fragment that comes before its first one has no ports, and a program cannot keep a packet. So it goes round: out by an
 * interface of the node's own, whose queue lets only so many packets a second leave, in by the other end of that pair, and out
 * again, until the first fragment has come or the time is up. Then it comes in once more by the interface that it had come by.
 *
 * Its interface and the time stand in the control buffer, see mark_sent().
 */
#ifndef WEIR_OUTPUT_FRAGMENT_QUEUE_H
#define WEIR_OUTPUT_FRAGMENT_QUEUE_H

#include <linux/pkt_cls.h>
#include "packet/fragment.h"

#define QUEUE_MAX_FRAGMENTS 512 /* fragments; those above pass as if nobody could wait */
#define QUEUE_TIMEOUT_DIVISOR 20 /* of a second: how long one waits at most */

static __always_inline struct waiting_line *waiting_line_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&waiting_lines, &zero);
}

/* Places in the control buffer, behind those of mark_sent(). */
enum waiting {
	WAITING_INTERFACE = 2, /* it had come by */
	WAITING_SINCE = 3,
};

/* Redirects a later fragment whose first one is not known to the queue. Returns false if it cannot wait. */
__noinline bool fragment_hold(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct waiting_line *line = waiting_line_find();
	__u32 now = bpf_jiffies64();

	if (!packet || !settings || !line || !line->interface || fragment_is_given_up(packet))
		return false;
	/* None goes round any more: those that are still counted are lost, as when somebody switches the interfaces off. */
	if (line->fragments && elapsed(line->seen, now) > settings->hz)
		line->fragments = 0;
	if (!line->fragments) /* before it is counted, or another CPU would take this one for lost */
		line->seen = now;
	/* Below 0 if one has come back that was taken for lost. */
	if ((__s32)__sync_fetch_and_add(&line->fragments, 1) >= QUEUE_MAX_FRAGMENTS) {
		__sync_fetch_and_add(&line->fragments, -1);
		return false;
	}
	count_reason(REASON_FRAGMENT_EARLY);
	context->cb[WAITING_INTERFACE] = context->ifindex;
	context->cb[WAITING_SINCE] = now;
	line->seen = now;
	return bpf_redirect(line->interface, 0) == TC_ACT_REDIRECT;
}

/* One that has gone round once more. */
static __always_inline int fragment_poll(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct waiting_line *line = waiting_line_find();
	__u32 interface = context->cb[WAITING_INTERFACE], now = bpf_jiffies64();

	if (!line || !settings)
		return TC_ACT_SHOT;
	if (fragment_load_ports(packet)) {
		if (elapsed(context->cb[WAITING_SINCE], now) <= settings->hz / QUEUE_TIMEOUT_DIVISOR) {
			line->seen = now;
			return bpf_redirect(line->interface, 0);
		}
		fragment_give_up(packet);
	}
	__sync_fetch_and_add(&line->fragments, -1);
	return bpf_redirect(interface, BPF_F_INGRESS);
}

#endif
