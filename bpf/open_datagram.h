/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Implements :per-datagram, which selects a target for each UDP datagram. Called by balance().
 *
 * Direct server return needs no flow records for this. The NAT modes need them to translate replies:
 * - A client socket has one record per target, so the record's hash includes the target.
 * - A record stays in the state FLOW_PER_DATAGRAM, and does not count as a connection.
 * - A record expires after the UDP timeout, but can be evicted at any time.
 * - Records are not replicated to peers, so a failover loses the replies that are in flight.
 *
 * ICMP errors from the client's side are balanced like datagrams. So an error about one target's reply may
 * reach a different target.
 */
#ifndef WEIR_OPEN_DATAGRAM_H
#define WEIR_OPEN_DATAGRAM_H

#include "open_flow.h"
#include "output/obstacle.h"

/*
 * Whether a stored flow record is still valid. A reload or a change of this host's address can make it outdated.
 *
 * NAT source addresses are compared by value, with source_word(). Comparing their indices (flow.source) would not work,
 * because two indices can stand for the same VIP. See is_own_vip().
 */
static __always_inline bool is_up_to_date(const struct flow *stored, const struct flow *fresh)
{
	return stored->target == fresh->target && stored->mode == fresh->mode &&
	       flow_proxy(stored) == flow_proxy(fresh) &&
	       (!(fresh->mode & MODE_HOST_SOURCE) || source_word(stored) == source_word(fresh));
}

/*
 * Looks up a flow record by the client address, client port and target in scratch->entry. On success, copies the record
 * to scratch->entry and returns true.
 *
 * An outdated record is removed, and counts as not found.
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
 * The client socket may already have a flow to the same target through another VIP. The replies of the two flows would
 * look identical, so only one flow can exist. An old :per-datagram flow is replaced. Any other old flow stays, and the
 * client then gets all replies from that flow's VIP.
 */
static __always_inline enum step insert_datagram_record(struct flow_entry *entry)
{
	int id = flow_find(entry, DIRECTION_REPLY, PER_DATAGRAM);

	/*
	 * Remove the old record. remove_duplicate() needs that record's flow_word(), which encodes the client and the
	 * state. Both are the same in the new record, so pass the new record's word.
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
	 * A datagram that is too big will be split, and its fragments will run through this function like new packets
	 * (see output/fragmentation.h). Return early, and leave the rate limits and the flow record to that second
	 * pass.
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
