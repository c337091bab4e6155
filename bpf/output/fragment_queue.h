/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delays two kinds of packets that arrive too early:
 *
 * - An IP fragment waits for its datagram's first fragment, which contains the ports. If the wait times out,
 *   the fragment is released anyway.
 * - A client's TCP segment waits until the target has acknowledged the PROXY header (see proxy/handshake.h).
 *   If the wait times out, the segment is dropped.
 *
 * BPF cannot store packets, so a waiting packet loops through a rate-limited veth pair. The Java class
 * PacketDelayLoop creates that pair.
 *
 * A waiting packet carries its arrival time and original interface in skb->cb. To release the packet, Weir
 * re-injects it at that interface.
 */
#ifndef WEIR_OUTPUT_FRAGMENT_QUEUE_H
#define WEIR_OUTPUT_FRAGMENT_QUEUE_H

#include <linux/pkt_cls.h>
#include "mode/mode.h"
#include "output/send.h"
#include "packet/fragment.h"

#define QUEUE_MAX_FRAGMENTS 512 /* fragments beyond this limit are passed to the kernel */
/*
 * Stop queueing TCP segments at this queue length (13 ms of delay). The rest of the queue is reserved for IP fragments.
 */
#define QUEUE_MAX_SEGMENTS 256
#define FRAGMENT_TIMEOUT_DIVISOR 20 /* a fragment waits for at most 1/20 of a second */
#define SEGMENT_TIMEOUT_DIVISOR 10 /* a TCP segment is queued for at most 1/10 of a second */

static __always_inline struct waiting_line *fragment_queue_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&waiting_lines, &zero);
}

/* Where a queued packet keeps its state in skb->cb. mark_sent() uses the first two words. */
enum waiting {
	WAITING_INTERFACE = 2, /* the incoming interface */
	WAITING_SINCE = 3,
};

/*
 * Delays the packet by redirecting it to the fragment queue. Returns false if the queue does not exist, or already
 * holds max_waiting packets.
 */
__noinline bool queue_enter(hook_context *context, __s32 max_waiting)
{
	const struct settings *settings = settings_find();
	struct waiting_line *queue = fragment_queue_find();
	__u32 now = jiffies();

	if (!queue || !queue->interface)
		return false;
	/*
	 * The packet count stays too high if queued packets are lost, for example when the queue's interface goes down.
	 * No packet should wait as long as a second, so reset the count after a second of inactivity.
	 */
	if (queue->fragments && elapsed(queue->seen, now) > settings->hz)
		queue->fragments = 0;
	/* Update the timestamp before the count. Otherwise another CPU could take the queue for stale, and reset it. */
	if (!queue->fragments)
		queue->seen = now;
	/*
	 * Compare as signed, because queue->fragments can be negative. That happens if a delayed packet leaves the
	 * queue after the count was reset to 0.
	 */
	if ((__s32)__sync_fetch_and_add(&queue->fragments, 1) >= max_waiting) {
		__sync_fetch_and_add(&queue->fragments, -1);
		return false;
	}
	context->cb[WAITING_INTERFACE] = context->ifindex;
	context->cb[WAITING_SINCE] = now;
	queue->seen = now;
	return bpf_redirect(queue->interface, 0) == TC_ACT_REDIRECT;
}

/* Queues a fragment whose datagram's first fragment has not arrived yet. Returns false if it cannot be queued. */
__noinline bool fragment_hold(hook_context *context, struct packet *packet)
{
	if (!packet || fragment_is_abandoned(packet) || !queue_enter(context, QUEUE_MAX_FRAGMENTS))
		return false;
	count_reason(REASON_FRAGMENT_EARLY);
	return true;
}

/*
 * Queues a segment until the target acknowledges the PROXY header, and returns the verdict. If the queue is full, the
 * segment is dropped and the client retransmits it.
 */
static __always_inline int segment_hold(hook_context *context)
{
	return queue_enter(context, QUEUE_MAX_SEGMENTS) ? TC_ACT_REDIRECT : drop(REASON_HEADER_PENDING);
}

static __always_inline bool segment_must_wait(struct scratch *scratch)
{
	entry_from_key(&scratch->entry, scratch->packet.family, &scratch->packet.key, DIRECTION_FORWARD);
	return record_peek(&scratch->entry, DIRECTION_FORWARD, IN_HANDSHAKE) &&
	       mode_holds_segments(&scratch->entry.flow);
}

/*
 * Checks whether a queued packet must keep waiting. Packets wait by looping through a veth pair, and this function runs
 * once per loop. A packet leaves the loop when it can be forwarded or has timed out.
 */
static __always_inline int queue_poll(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct waiting_line *queue = fragment_queue_find();
	const bool is_later_fragment = scratch->packet.flags & PACKET_LATER_FRAGMENT;
	__u32 now = jiffies(), waited = elapsed(context->cb[WAITING_SINCE], now);
	bool must_wait;

	if (!queue)
		return TC_ACT_SHOT;
	must_wait =
		is_later_fragment ? fragment_load_ports(&scratch->packet) != REASON_NONE : segment_must_wait(scratch);
	if (must_wait &&
	    waited <= settings->hz / (is_later_fragment ? FRAGMENT_TIMEOUT_DIVISOR : SEGMENT_TIMEOUT_DIVISOR)) {
		queue->seen = now;
		return bpf_redirect(queue->interface, 0);
	}
	__sync_fetch_and_add(&queue->fragments, -1);
	if (must_wait && !is_later_fragment)
		return drop(REASON_HEADER_PENDING);
	if (must_wait)
		fragment_abandon(&scratch->packet);
	return bpf_redirect(context->cb[WAITING_INTERFACE], BPF_F_INGRESS);
}

#endif
