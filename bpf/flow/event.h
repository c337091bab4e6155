/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Reports changes of flows to user space. If the ring buffer is full, the event is counted as lost. */
#ifndef WEIR_FLOW_EVENT_H
#define WEIR_FLOW_EVENT_H

#include "flow/table.h"
#include "flow/totals.h"

static __always_inline void count_lost_event(void)
{
	__u32 zero = 0;
	__u64 *lost = bpf_map_lookup_elem(&events_lost, &zero);

	if (lost)
		(*lost)++;
}

static __always_inline void event_describe(struct event *event, const struct flow *flow,
					   const struct flow_addresses *addresses)
{
	if (flow->family == FAMILY_V6) {
		__builtin_memcpy(event->client, addresses->client, sizeof(event->client));
		__builtin_memcpy(event->vip, addresses->vip, sizeof(event->vip));
	} else {
		event->client[0] = flow->client;
		event->vip[0] = flow->vip;
	}
	event->client_port = flow->client_port;
	event->vip_port = flow->vip_port;
	event->target = flow->target;
	event->proxy = flow_proxy(flow);
	event->duration = elapsed(flow->created, flow->seen);
	event->idle = elapsed(flow->seen, jiffies());
	event->protocol = flow->protocol;
	event->family = flow->family;
	event->flags = flow->flags;
	event->scales = flow->scales;
	event->mode = flow->mode;
	event->tunnel = tunnel_of(flow);
	event->source_port = flow->source_port;
	if (flow->source_port)
		source_address(event->source, flow, event->vip, 4);
	event->offset = flow->mode & MODE_SPLICED ? flow->sequence_offset : 0;
}

static __always_inline void event_add_totals(struct event *event, __u32 id, const struct flow *flow)
{
	const struct flow_totals *known = bpf_map_lookup_elem(&totals, &id);

	if (known) {
		__builtin_memcpy(event->packets, known->packets, sizeof(event->packets));
		__builtin_memcpy(event->bytes, known->bytes, sizeof(event->bytes));
	}
	totals_add_recent(event->packets, event->bytes, flow->recent_totals);
}

static __always_inline bool wants_events(void)
{
	const struct settings *settings = settings_find();

	return settings->flags & SETTINGS_EVENTS;
}

/* Writes an event for the flow with this id. The event gets the flow's own flags, plus those in "flags". */
__noinline int report_flow(__u32 id, enum event_type type, __u32 flags, __u32 handshake)
{
	const struct flow_bucket *bucket = bucket_of(id);
	struct event *event;

	if (!bucket)
		return 0;
	event = bpf_ringbuf_reserve(&events, sizeof(*event), 0);
	if (!event) {
		count_lost_event();
		return 0;
	}
	__builtin_memset(event, 0, sizeof(*event));
	event_describe(event, &bucket->flows[way_of(id)], addresses_in(bucket, id));
	if (type == EVENT_CLOSED)
		event_add_totals(event, id, &bucket->flows[way_of(id)]);
	event->time = bpf_ktime_get_ns();
	event->type = type;
	event->flags |= flags;
	event->handshake = handshake;
	/*
	 * This call may wake the user space reader, which is expensive: 765 ns, against 38 ns to write the event.
	 * Wakeups are rare, however. The kernel sends none while earlier events are unread, and the reader pauses for a
	 * few milliseconds after each batch.
	 */
	bpf_ringbuf_submit(event, 0);
	return 0;
}

/*
 * Reports a FIN or RST to user space, which replicates it to the peer nodes. Without this report, a peer that takes
 * over the flow would treat the closed connection as established.
 */
static __always_inline void report_close_flags(__u32 id)
{
	const struct settings *settings = settings_find();

	if (settings->replicates)
		report_flow(id, EVENT_CLOSE_FLAGS, 0, 0);
}

#endif
