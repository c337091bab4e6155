/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* What user space may hear about flows. A lost event is counted, never waited for. */
#ifndef WEIR_EVENT_H
#define WEIR_EVENT_H

#include "maps.h"
#include "packet.h"

static __always_inline void count_lost_event(void)
{
	__u32 zero = 0;
	__u64 *lost = bpf_map_lookup_elem(&events_lost, &zero);

	if (lost)
		(*lost)++;
}

/* A flow by its record. addresses: those of IPv6, else NULL; totals may be NULL. */
static __always_inline void event_emit(__u8 type, const struct flow *flow, const struct flow_addresses *addresses,
				       __u8 flags, __u32 now, __u32 handshake, const struct flow_totals *totals)
{
	struct event *event = bpf_ringbuf_reserve(&events, sizeof(*event), 0);

	if (!event) {
		count_lost_event();
		return;
	}
	__builtin_memset(event, 0, sizeof(*event));
	event->time = bpf_ktime_get_ns();
	for (int i = 0; i < 2 && totals; i++) {
		event->packets[i] = totals->packets[i];
		event->bytes[i] = totals->bytes[i];
	}
	if (addresses) {
		__builtin_memcpy(event->client, addresses->client, sizeof(event->client));
		__builtin_memcpy(event->vip, addresses->vip, sizeof(event->vip));
	} else {
		event->client[0] = flow->client;
		event->vip[0] = flow->vip;
	}
	event->client_port = flow->client_port;
	event->vip_port = flow->vip_port;
	event->target = flow->target;
	event->proxy = low24_of(flow->proxy);
	event->duration = elapsed(flow->created, flow->seen);
	event->idle = elapsed(flow->seen, now);
	event->handshake = handshake;
	event->type = type;
	event->protocol = flow->protocol;
	event->family = flow->family;
	event->flags = flags;
	event->scales = flow->scales;
	event->offset = flow->scales ? flow->acknowledgment : 0;
	/* A wakeup costs 765 ns, a record 38. */
	bpf_ringbuf_submit(event, BPF_RB_NO_WAKEUP);
}

#endif
