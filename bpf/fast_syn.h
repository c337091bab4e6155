/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Creates the flow for a SYN in the XDP fast path. Special cases, such as rate limits or SNI routes, are left to the
 * slow path.
 */
#ifndef WEIR_FAST_SYN_H
#define WEIR_FAST_SYN_H

#include "fast_insert.h"
#include "open_flow.h"

/* Whether the node's settings or the incoming interface rule out the fast path for new flows. */
static __always_inline bool needs_slow_opening(__u32 interface, const struct settings *settings)
{
	return settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS | SETTINGS_KEYED) ||
	       is_special_in(settings, interface);
}

/*
 * Reads the headers of a packet that opens a flow or continues its handshake, and returns the frame. Returns NULL if
 * the packet needs the slow path. "family" must be a constant.
 */
static __always_inline const void *read_opening_packet(hook_context *context, struct packet *packet, enum family family,
						       enum direction direction, const struct settings *settings)
{
	const void *frame = frame_of(context, family);

	*packet = (struct packet){ .interface = context->ingress_ifindex };
	if (!frame || needs_slow_opening(packet->interface, settings))
		return NULL;
	read_plain_headers(packet, frame, family);
	if (!is_in_first_buffer(context, packet, frame))
		return NULL;
	/*
	 * Leave an ambiguous packet to the slow path. If a packet goes to a listener's port and comes from a target's
	 * port, it could be either a request or a reply.
	 */
	return direction == DIRECTION_FORWARD && from_target_port(&packet->key) ? NULL : frame;
}

/*
 * Returns a target's counters, which also hold its cached next hop. Returns NULL if the next hop is stale, or if XDP
 * cannot send packets to it.
 */
static __always_inline struct target_counters *reachable_target(const struct packet *packet, __u32 index,
								const struct settings *settings)
{
	struct target_counters *counters = counters_of(index);

	if (!counters || !target_hop_is_fresh(counters, settings, jiffies()) ||
	    must_defer_to_tc(packet, &counters->hop))
		return NULL;
	return counters;
}

/* Whether a packet still fits the next hop's MTU after the flow's tunnel header is added. */
static __always_inline bool fits_with_tunnel(const struct packet *packet, const struct flow *flow,
					     const struct hop *hop)
{
	return packet->bytes + tunnel_overhead(tunnel_of(flow)) <= hop->mtu;
}

/* Fills in scratch->packet and the lookup key in scratch->entry. Returns false if the SYN needs the slow path. */
static __always_inline bool read_syn(hook_context *context, struct scratch *scratch, enum family family,
				     const struct settings *settings)
{
	const void *frame = read_opening_packet(context, &scratch->packet, family, DIRECTION_FORWARD, settings);
	struct packet packet = { .family = family };

	if (!frame)
		return false;
	reread(&packet, frame);
	mode_plain_key(&scratch->entry, family, &packet.key, DIRECTION_FORWARD, settings);
	return true;
}

/*
 * Creates a flow for a SYN. Returns the flow's id, or a negative enum fast_result. SLOW_PATH means that nothing has
 * changed.
 */
__noinline int open_flow_for_syn(hook_context *context, __u32 family)
{
	const struct settings *settings = settings_find();
	struct scratch *scratch = scratch_find();
	const struct service *service;
	struct target_counters *counters;
	const struct target *target;
	enum first_insert inserted;
	struct flow_entry *entry;
	struct packet *packet;
	__u32 index = 0;

	if (!scratch || !(family == FAMILY_V4 ? read_syn(context, scratch, FAMILY_V4, settings) :
						read_syn(context, scratch, FAMILY_V6, settings)))
		return SLOW_PATH;
	entry = &scratch->entry;
	packet = &scratch->packet;
	/*
	 * Prefetch the flow's bucket. Full NAT does this later, so that the miss overlaps with that of the port index.
	 * So on a node that uses full NAT, find the listener first; see prefetch_for_insert().
	 */
	if (!settings->port_sets)
		prefetch_home_bucket(entry);
	service = listener_find(packet);
	if (!service || !mode_has_fast_syn(service))
		return SLOW_PATH;
	if (settings->port_sets)
		prefetch_for_insert(entry, service);
	if (is_multicast(context, packet) ||
	    (service->flags & SERVICE_DSR && is_for_own_server_inline(context, packet)) ||
	    select_target(packet, service, settings, &scratch->choice, &index))
		return SLOW_PATH;
	target = target_at(index);
	counters = reachable_target(packet, index, settings);
	if (!counters || !mode_reaches(service->flags, target, packet->family) ||
	    !mode_can_answer(0, target, packet->key.source))
		return SLOW_PATH;
	entry_assign(entry, index, target);
	entry_begin(context, packet, entry, service, settings);
	if (!mode_choose_fast(context, packet, entry, service, target) ||
	    !fits_with_tunnel(packet, &entry->flow, &counters->hop))
		return SLOW_PATH;
	inserted = insert_first(entry, settings);
	if (inserted == FIRST_REFUSED)
		return SLOW_PATH;
	if (pool_needs_commit(service, &scratch->choice, settings))
		pool_commit(packet, (struct service *)service, &scratch->choice, index);
	if (service->retries)
		syn_save(context, packet, entry);
	if (inserted == FIRST_NEEDS_PORT)
		return continue_with_port_search(scratch, service);
	count_handshake(counters, flow_proxy(&entry->flow), index, HANDSHAKE_STARTED);
	return entry->id;
}

#endif
