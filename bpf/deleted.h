/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles the packets of deleted flows, as part of the main packet function balance(). A flow is deleted when Weir
 * aborts its TCP connection: on an operator's request, or because of :on-unhealthy :reset or :on-idle :reset.
 *
 * Weir must send an RST to both the client and the target. An RST needs exact sequence numbers, which Weir does not
 * store. So it takes them from a live segment:
 *
 * 1. Weir sends keepalive probes to the client and the target (flow/probe.h).
 * 2. One of them sends a segment, which contains the sequence numbers of both directions.
 * 3. output/reject.h turns the segment into two RSTs. One goes back to the sender. The other enters balance() again,
 *    and is forwarded to the other side.
 *
 * In direct server return, or if the target runs on this host, only a segment from the client works in step 2. So
 * the target is not reset unless the client answers.
 *
 * Weir keeps the record of a deleted flow for as long as it keeps an idle TCP flow. So even a late packet causes the
 * RSTs. A node that starts with empty tables has no such record, and may forward the client's packets again.
 *
 * If the flow table fills up, the records of deleted flows are freed early (flow/retention.h).
 */
#ifndef WEIR_DELETED_H
#define WEIR_DELETED_H

#include "flow/direct.h"
#include "mode/mode.h"
#include "output/next_hop.h"

/* Whether a reply that matches a deleted flow may actually belong to a newer connection from the same port. */
static __always_inline bool is_unrelated_reply(hook_context *context, struct packet *packet, const struct flow *flow,
					       const struct settings *settings)
{
	if (is_syn(packet) || elapsed(flow->seen, jiffies()) > DELETED_REPLY_SECONDS * settings->hz)
		return true;
	/*
	 * Replies of a deleted flow are normally answered with an RST. The egress hook cannot send one, so let the
	 * reply pass there. It may even be legitimate, if the client has reconnected through another node.
	 */
	if (hook_is_egress(packet) && (mode_translates_source(flow) || !(packet->tcp_flags & TCP_RST)))
		return true;
	return !mode_translates_source(flow) && is_known_direct_reply(context, packet);
}

/*
 * Whether the packet belongs to a deleted flow. If so, the flow's record is copied to scratch->entry. Otherwise
 * scratch->entry keeps the lookup key.
 */
__noinline bool find_deleted(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	struct flow *flow;
	int id;

	if (!scratch || is_udp(&scratch->packet))
		return false;
	entry = &scratch->entry;
	id = flow_find(entry, entry->direction, REPLACED);
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow || !was_deleted(flow, flow_word(flow)))
		return false;
	if (entry->direction == DIRECTION_REPLY && is_unrelated_reply(context, &scratch->packet, flow, settings))
		return false;
	if (!(scratch->packet.tcp_flags & TCP_RST))
		probe_cancel(flow);
	entry->id = id;
	return record_copy(entry, entry->direction, REPLACED, false);
}

/*
 * Whether another connection now uses a deleted flow's source port. If so, the deleted flow's RSTs must be dropped,
 * because they could reset the new connection.
 */
__noinline bool is_source_port_reused(struct flow *flow)
{
	struct port_key key;

	if (!flow || !flow->source_port)
		return false;
	key = port_key_of(flow);
	return slot_holder(slot_at(port_search(&key)));
}

/* Returns the next step for a packet of the deleted flow in scratch->entry. Only an RST is forwarded. */
__noinline enum step track_deleted(hook_context *context, struct scratch *scratch)
{
	if (!scratch)
		return STEP_DEFER;
	if (!(scratch->packet.tcp_flags & TCP_RST) || is_source_port_reused(&scratch->entry.flow))
		return refuse(scratch, REASON_ENDED);
	mode_rewrite_entry(scratch, scratch->entry.direction);
	if (hook_is_egress(&scratch->packet))
		return STEP_TRANSLATE;
	/*
	 * Look up the next hop instead of using the cache. The cache is keyed by target index, and a deleted flow's
	 * index may now belong to another target.
	 */
	hop_lookup(context, scratch);
	hop_leave_room(context, scratch);
	return must_defer_to_tc(&scratch->packet, &scratch->rewrite.hop) ? STEP_DEFER : STEP_TRANSLATE;
}

#endif
