/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for sending a PROXY header of version 2. The client's ACK and its first data both carry the header.
 * fast_handshake.h handles the SYN-ACK, and the target's ACK of the header.
 *
 * TC handles all other cases, such as version 1, or data that must wait for the header's ACK; see proxy/handshake.h.
 */
#ifndef WEIR_FAST_PROXY_HEADER_H
#define WEIR_FAST_PROXY_HEADER_H

#include "fast_handshake.h"

/*
 * Records that the header is about to be sent. Returns false if the flow has changed since begin_read(), or if another
 * CPU has sent the first header meanwhile.
 */
static __always_inline bool note_header(const struct unlocked_read *read, __u32 id, __u8 expected_progress)
{
	const __u32 now = jiffies();
	bool is_noted;

	bpf_spin_lock(&read->bucket->lock);
	is_noted = is_unchanged(read) && read->flow->answered == expected_progress;
	if (is_noted) {
		read->flow->answered = ANSWERED_HEADER;
		read->flow->created = now;
		read->flow->seen = now;
		record_set_state(read->bucket, way_of(id), read->word);
	}
	bpf_spin_unlock(&read->bucket->lock);
	return is_noted;
}

/* Whether XDP can send this flow's PROXY header in the client's packet. "family" must be a constant. */
static __always_inline bool can_add_header(const struct unlocked_read *read, hook_context *context, enum family family,
					   const struct hop *hop)
{
	struct packet packet;
	const void *frame = read_matching_packet(read, context, &packet, family, DIRECTION_FORWARD);

	if (!frame || !may_carry_header(&packet, frame + packet.transport, read->flow))
		return false;
	packet.bytes += proxy_v2_length(family);
	return !must_defer_to_tc(&packet, hop);
}

/*
 * Checks that the PROXY header can be added to this packet, applies the limits, and records the header as sent. The
 * caller must then insert it. Returns false, and leaves the flow unchanged, if the packet needs TC.
 */
__noinline bool accept_packet_for_header(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	const struct settings *settings = settings_find();
	const struct flow *flow = flow_at(id);
	const __u8 sent_header = flow ? READ_ONCE(flow->answered) & ANSWERED_HEADER : 0;
	const struct target_counters *counters;
	struct unlocked_read read;

	if (strips_vlan_tags(context->ingress_ifindex) || state_of(word) != FLOW_SYN_RECEIVED ||
	    !begin_read(&read, id, word, sent_header, settings) || !(read.flow->mode & MODE_PROXY_V2))
		return false;
	counters = counters_of(read.flow->target);
	if (!counters || !target_hop_is_fresh(counters, settings, jiffies()) ||
	    !(family == FAMILY_V4 ? can_add_header(&read, context, FAMILY_V4, &counters->hop) :
				    can_add_header(&read, context, FAMILY_V6, &counters->hop)) ||
	    !is_sole_record(&read, id))
		return false;
	/* The limits apply once for each connection, before its first header. */
	if (!sent_header && (is_target_full(read.flow->target, settings) || !is_within_handshake_rate(id, settings)))
		return false;
	return note_header(&read, id, sent_header);
}

#endif
