/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Holds fragments that have overtaken the first one, which has the ports. A BPF program cannot store a packet, so the fragment
 * circles through a veth pair of the node, whose queue limits the packet rate. When the first fragment has arrived or the time is
 * up, the fragment is injected again at its original interface.
 *
 * That interface and the time of arrival travel in the control buffer, see mark_sent().
 */
#ifndef WEIR_OUTPUT_FRAGMENT_QUEUE_H
#define WEIR_OUTPUT_FRAGMENT_QUEUE_H

#include <linux/pkt_cls.h>
#include "packet/fragment.h"

#define QUEUE_MAX_FRAGMENTS 512 /* any further ones are passed to the kernel */
#define QUEUE_TIMEOUT_DIVISOR 20 /* a fragment waits for at most 1/20 of a second */

static __always_inline struct waiting_line *fragment_queue_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&waiting_lines, &zero);
}

/* Indices in the control buffer, after those of mark_sent(). */
enum waiting {
	WAITING_INTERFACE = 2, /* by which the fragment arrived */
	WAITING_SINCE = 3,
};

/* Redirects a later fragment whose first one is not known to the queue. Returns false if it cannot wait. */
__noinline bool fragment_hold(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct waiting_line *queue = fragment_queue_find();
	__u32 now = jiffies();

	if (!packet || !settings || !queue || !queue->interface || fragment_is_given_up(packet))
		return false;
	/* If none has circled for a second, those that are still counted were lost, for example because the pair was set down. */
	if (queue->fragments && elapsed(queue->seen, now) > settings->hz)
		queue->fragments = 0;
	if (!queue->fragments) /* before it is counted, or another CPU would consider it lost */
		queue->seen = now;
	/* The count is negative if a fragment that was considered lost has returned. */
	if ((__s32)__sync_fetch_and_add(&queue->fragments, 1) >= QUEUE_MAX_FRAGMENTS) {
		__sync_fetch_and_add(&queue->fragments, -1);
		return false;
	}
	count_reason(REASON_FRAGMENT_EARLY);
	context->cb[WAITING_INTERFACE] = context->ifindex;
	context->cb[WAITING_SINCE] = now;
	queue->seen = now;
	return bpf_redirect(queue->interface, 0) == TC_ACT_REDIRECT;
}

/* Handles a fragment that has circled once more: it is released, or circles again. */
static __always_inline int fragment_poll(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct waiting_line *queue = fragment_queue_find();
	__u32 interface = context->cb[WAITING_INTERFACE], now = jiffies();

	if (!queue || !settings)
		return TC_ACT_SHOT;
	if (fragment_load_ports(packet)) {
		if (elapsed(context->cb[WAITING_SINCE], now) <= settings->hz / QUEUE_TIMEOUT_DIVISOR) {
			queue->seen = now;
			return bpf_redirect(queue->interface, 0);
		}
		fragment_give_up(packet);
	}
	__sync_fetch_and_add(&queue->fragments, -1);
	return bpf_redirect(interface, BPF_F_INGRESS);
}

#endif
