/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Packets and bytes: of each target always, of each flow when the settings ask for it. */
#ifndef WEIR_TOTALS_H
#define WEIR_TOTALS_H

#include "count.h"
#include "packet.h"

/* Only with SETTINGS_TOTALS. A global function: the verifier looks at it once, and its stack is free again before the next. */
__noinline int count_totals(__u32 place, __u32 direction, __u32 bytes)
{
	struct flow_totals none = {};
	struct flow_totals *known;
	__u32 key = place;

	direction &= 1;
	known = bpf_map_lookup_elem(&totals, &key);
	if (!known) { /* another CPU may be first */
		bpf_map_update_elem(&totals, &key, &none, BPF_NOEXIST);
		known = bpf_map_lookup_elem(&totals, &key);
	}
	if (!known) {
		count_reason(REASON_NO_MEMORY);
		return 0;
	}
	__sync_fetch_and_add(&known->packets[direction], 1);
	__sync_fetch_and_add(&known->bytes[direction], bytes);
	return 0;
}

/* place: of the record of a confirmed flow, else NOWHERE: what gives way has no totals, which would stay behind. */
static __always_inline void count_packet(const struct packet *packet, const struct rewrite *rewrite, int place,
					 const struct settings *settings)
{
	struct target_counters *counters = counters_of(rewrite->target);
	int direction = rewrite->direction & 1;

	if (counters) {
		counters->packets[direction]++;
		counters->bytes[direction] += packet->bytes;
	}
	if (settings->flags & SETTINGS_TOTALS && place >= 0)
		count_totals(place, direction, packet->bytes);
}

#endif
