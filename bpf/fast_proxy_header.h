/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for sending a PROXY header of version 2. It covers the two packets that differ from a plain
 * handshake: the client's empty ACK, which becomes the header, and the target's ACK of the header.
 *
 * TC handles all other cases: version 1, lost headers, and client data that arrives before the header is acknowledged.
 * See proxy/handshake.h.
 */
#ifndef WEIR_FAST_PROXY_HEADER_H
#define WEIR_FAST_PROXY_HEADER_H

#include "fast_handshake.h"

/*
 * Records that the header is about to be sent. Returns false if the flow has changed since begin_read(), or if another
 * CPU has sent the header.
 */
static __always_inline bool note_first_header(const struct unlocked_read *read, __u32 id)
{
	const __u32 now = jiffies();
	bool is_first;

	bpf_spin_lock(&read->bucket->lock);
	is_first = is_unchanged(read) && !read->flow->answered;
	if (is_first) {
		read->flow->answered = ANSWERED_HEADER;
		read->flow->created = now;
		read->flow->seen = now;
		record_set_state(read->bucket, way_of(id), read->word);
	}
	bpf_spin_unlock(&read->bucket->lock);
	return is_first;
}

/*
 * Returns by how many bytes the frame must grow to hold the header. The packet needs TC if the result is not positive.
 * "family" must be a constant.
 */
static __always_inline int room_for_header(const struct unlocked_read *read, hook_context *context, enum family family,
					   const struct hop *hop)
{
	struct packet packet;
	const void *frame = read_matching_packet(read, context, &packet, family, DIRECTION_FORWARD);

	if (!frame || !is_empty_handshake_ack(&packet, frame + packet.transport, read->flow))
		return 0;
	packet.bytes += proxy_v2_length(family);
	return must_defer_to_tc(&packet, hop) ? 0 : ETH_HLEN + packet.bytes - hook_length(context);
}

/* Replaces the client's ACK with the PROXY header. Returns false, and changes nothing, if the packet needs TC. */
__noinline bool replace_ack_with_header(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	const struct settings *settings = settings_find();
	const struct target_counters *counters;
	struct unlocked_read read;
	int growth;

	if (strips_vlan_tags(context->ingress_ifindex) || state_of(word) != FLOW_SYN_RECEIVED ||
	    !begin_read(&read, id, word, 0, settings) || !(read.flow->mode & MODE_PROXY_V2))
		return false;
	counters = counters_of(read.flow->target);
	if (!counters || !target_hop_is_fresh(counters, settings, jiffies()))
		return false;
	growth = family == FAMILY_V4 ? room_for_header(&read, context, FAMILY_V4, &counters->hop) :
				       room_for_header(&read, context, FAMILY_V6, &counters->hop);
	if (growth <= 0 || !is_sole_record(&read, id) || is_target_full(read.flow->target, settings))
		return false;
	/* Grow the frame before the flow changes, because a driver may have left no room behind the packet. */
	if (bpf_xdp_adjust_tail(context, growth))
		return false;
	if (is_within_handshake_rate(id, settings) && note_first_header(&read, id))
		return append_header_to_ack(context, family);
	bpf_xdp_adjust_tail(context, -growth);
	return false;
}

/* Whether the packet is the target's ACK of this flow's PROXY header. "family" must be a constant. */
static __always_inline bool matches_header_ack(const struct unlocked_read *read, hook_context *context,
					       enum family family)
{
	struct packet packet;
	const void *frame = read_matching_packet(read, context, &packet, family, DIRECTION_REPLY);

	return frame && is_header_ack(&packet, frame + packet.transport, read->flow);
}

/*
 * Marks a flow as established if the target's packet acknowledges the PROXY header. Returns false, and leaves the flow
 * unchanged, if the packet needs TC.
 */
__noinline bool accept_header_ack(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	const struct settings *settings = settings_find();
	struct target_counters *counters;
	struct unlocked_read read;

	if (strips_vlan_tags(context->ingress_ifindex) || state_of(word) != FLOW_SYN_RECEIVED ||
	    !begin_read(&read, id, word, ANSWERED_HEADER, settings))
		return false;
	counters = counters_of(read.flow->target);
	if (!arrives_from_target(context, counters, settings) ||
	    !(family == FAMILY_V4 ? matches_header_ack(&read, context, FAMILY_V4) :
				    matches_header_ack(&read, context, FAMILY_V6)) ||
	    is_full(expiry_find(), settings) || !is_in_home_bucket(id) || !is_sole_record(&read, id))
		return false;
	return confirm_if_unchanged(&read, id, counters, settings);
}

#endif
