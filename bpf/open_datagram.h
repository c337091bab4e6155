/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles listeners with the option :per-datagram, which select a target for each UDP datagram. Called by balance().
 *
 * The NAT modes must translate the replies, so they keep one flow record for each pair of client socket and target.
 * These records stay in the state FLOW_PER_DATAGRAM. They can always be evicted, do not count as connections, and are
 * not replicated to peers. Direct server return needs no flow record.
 *
 * For these records, the flow table's hash also covers the target. A record expires after the UDP timeout.
 *
 * Peers have no copy of the records, so replies that are in flight during a failover are lost.
 *
 * A target's reply can cause an ICMP error on the client's side. Weir selects a target for that error as it does for a
 * datagram. So the error may not reach the target that sent the reply.
 */
#ifndef WEIR_OPEN_DATAGRAM_H
#define WEIR_OPEN_DATAGRAM_H

#include "open_flow.h"
#include "output/obstacle.h"

/*
 * Whether the stored flow record still translates packets as a new record would. A record can become outdated after a
 * reload, or when this host's address changes.
 *
 * Do not compare flow.source directly. It can refer to the same VIP either as SOURCE_VIP or by index; see is_own_vip().
 */
static __always_inline bool is_up_to_date(const struct flow *stored, const struct flow *fresh)
{
	return stored->target == fresh->target && stored->mode == fresh->mode &&
	       flow_proxy(stored) == flow_proxy(fresh) &&
	       (!(fresh->mode & MODE_HOST_SOURCE) || source_word(stored) == source_word(fresh));
}

/*
 * Looks for an existing flow record with the same client address, client port and target as scratch->entry. If that
 * record is up to date, copies it to scratch->entry and returns true. If it is outdated, removes it.
 */
__noinline bool find_datagram_record(struct scratch *scratch)
{
	if (!scratch)
		return false;
	entry_locate_by_target(&scratch->entry);
	entry_scan_tags(&scratch->entry);
	scratch->shadow = scratch->entry;
	if (!record_read(&scratch->shadow, DIRECTION_FORWARD, PER_DATAGRAM))
		return false;
	if (!is_up_to_date(&scratch->shadow.flow, &scratch->entry.flow)) {
		record_remove(&scratch->shadow, PER_DATAGRAM);
		return false;
	}
	scratch->entry = scratch->shadow;
	return true;
}

/*
 * Inserts the flow record for a datagram that needs no source NAT.
 *
 * Suppose that a client socket has reached this target through VIP A, and now reaches it through VIP B. A reply from
 * the target would match the records of both VIPs, so only one record can stay:
 * - If A's listener has :per-datagram, A's record is removed. Replies then appear to come from B.
 * - Otherwise A's record stays, and all replies appear to come from A.
 */
static __always_inline enum step insert_datagram_record(struct flow_entry *entry)
{
	int id = flow_find(entry, DIRECTION_REPLY, PER_DATAGRAM);

	/*
	 * remove_duplicate() expects the flow_word() of the old record. We can compute it from the new record, because
	 * both have the same client and state.
	 */
	if (id >= 0)
		remove_duplicate(id, flow_word(&entry->flow));
	return record_insert(entry) == INSERT_NO_ROOM ? STEP_REFUSE : STEP_TRANSLATE;
}

__noinline enum step open_datagram(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	enum reason reason;
	bool needs_record;

	if (!scratch)
		return STEP_DEFER;
	entry = &scratch->entry;
	if (!(settings->datagram_ports & datagram_port_bit(entry->flow.vip_port)))
		((struct settings *)settings)->datagram_ports |= datagram_port_bit(entry->flow.vip_port);
	reason = assign_target(scratch, settings) ?: flow_begin(context, scratch, settings);
	if (reason) {
		/*
		 * Advance the round robin counter. Otherwise all later datagrams would select this unusable target too.
		 */
		if (reason != REASON_DENIED)
			pool_commit(&scratch->packet, &scratch->service, &scratch->choice, 0);
		return refuse(scratch, reason);
	}
	needs_record = !mode_keeps_addresses(entry->flow.mode) && !find_datagram_record(scratch);
	if (!route_request(context, scratch, settings))
		return STEP_DEFER;
	pool_commit(&scratch->packet, &scratch->service, &scratch->choice, entry->flow.target);

	/*
	 * Return early if Weir must fragment this datagram (see output/fragmentation.h). This function will run again
	 * for the fragments, and then apply the rate limits and create the flow record.
	 */
	if (entry->flow.mode & (MODE_FULL_NAT | MODE_DSR) &&
	    obstacle_without_stack(&scratch->packet, &scratch->rewrite) == REASON_FRAGMENTED)
		return STEP_TRANSLATE;

	/* For the rate limits, each datagram is a new connection. */
	if (settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS) &&
	    !(scratch->packet.flags & PACKET_LATER_FRAGMENT))
		reason = limit_check_new(entry, false);
	if (reason)
		return refuse(scratch, reason);
	if (!needs_record)
		return STEP_TRANSLATE;
	if (mode_translates_source(&entry->flow))
		return STEP_TAKE_PORT;
	scratch->reason = REASON_NO_ROOM;
	return insert_datagram_record(entry);
}

#endif
