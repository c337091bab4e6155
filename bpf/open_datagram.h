/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Implements :per-datagram, which selects a target for each UDP datagram. Called by balance().
 *
 * With direct server return, no state is kept. The NAT modes must translate replies, so they keep one flow
 * record for each pair of client socket and target. These records (FLOW_PER_DATAGRAM) are special:
 * - Their hash includes the target.
 * - They do not count as connections.
 * - They can be evicted even before the UDP timeout.
 * - They are not replicated to peers, so a failover loses the replies that are in flight.
 *
 * Limitation: if a reply causes an ICMP error on its way to the client, the error may reach the wrong target.
 * Weir selects a target for the error just as it does for a datagram.
 */
#ifndef WEIR_OPEN_DATAGRAM_H
#define WEIR_OPEN_DATAGRAM_H

#include "open_flow.h"
#include "output/obstacle.h"

/*
 * Whether a stored flow still matches the one that Weir would create now. A reload, or a change of this host's address,
 * can make a stored flow outdated.
 */
static __always_inline bool is_up_to_date(const struct flow *stored, const struct flow *fresh)
{
	/* flow.source is only an index, and two indices can name the same NAT address. So compare the addresses. */
	return stored->target == fresh->target && stored->mode == fresh->mode &&
	       flow_proxy(stored) == flow_proxy(fresh) &&
	       (!(fresh->mode & MODE_HOST_SOURCE) || source_word(stored) == source_word(fresh));
}

/* Loads the datagram's flow record into scratch->entry. Returns false if the record is missing or outdated. */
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
 * Stores a datagram's flow, without source NAT.
 *
 * Limitation: if a client socket reaches one target through two VIPs, Weir cannot tell the replies apart. It sends all
 * of that target's replies from the most recently used VIP.
 */
static __always_inline enum step insert_datagram_record(struct flow_entry *entry)
{
	int id = flow_find(entry, DIRECTION_REPLY, PER_DATAGRAM);

	/* A reply must match only one record, so remove any old record with the same reply addresses and ports. */
	if (id >= 0)
		remove_duplicate(id, flow_word(&entry->flow));
	/*
	 * The insertion fails if an ordinary UDP flow has the same addresses and ports. Forward the datagram
	 * anyway in that case, because the existing flow will translate the replies.
	 */
	return record_insert(entry) == INSERT_NO_SPACE ? STEP_REFUSE : STEP_TRANSLATE;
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
	reason = assign_target(scratch) ?: flow_begin(context, scratch, settings);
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
	 * Skip the rate limits for a datagram that Weir is about to fragment. Its fragments will pass through this
	 * function again, and the datagram is counted then.
	 */
	if (must_bypass_stack(&scratch->packet, &scratch->rewrite) &&
	    obstacle_without_stack(&scratch->packet, &scratch->rewrite) == REASON_FRAGMENTED)
		return STEP_TRANSLATE;

	/* For the rate limits, each datagram is a new connection. */
	if (has_rate_limits(settings) && !(scratch->packet.flags & PACKET_LATER_FRAGMENT))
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
