/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for a SYN. It gives the same result as the slow path, balance(), but makes few function calls and
 * takes only one lock. If it returns SLOW_PATH, it has had no side effects, so balance() can process the packet from
 * the start.
 *
 * The slow path is needed with a rate limit, :hash-seed, SNI routes, the PROXY protocol, :cross-family or :hairpin. It
 * is also needed if the flow table has another record for the client's address and port.
 */
#ifndef WEIR_FAST_SYN_H
#define WEIR_FAST_SYN_H

#include "fast_insert.h"
#include "fast_path.h"
#include "open_flow.h"

/* Whether the node's settings or the incoming interface rule out the fast path for new flows. */
static __always_inline bool needs_slow_opening(__u32 interface, const struct settings *settings)
{
	return settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS | SETTINGS_KEYED) ||
	       is_special_in(settings, interface);
}

/*
 * Parses the packet again, because try_fast_path() does not keep its result. Returns false if the packet needs the slow
 * path.
 */
static __always_inline bool parse_handshake(hook_context *context, struct packet *packet, enum direction direction,
					    const struct settings *settings)
{
	*packet = (struct packet){ .interface = context->ingress_ifindex };
	if (needs_slow_opening(packet->interface, settings) || !parse_plain(context, packet))
		return false;
	/*
	 * If a packet to a listener has a source port that a target uses, it could be a client's request or a target's
	 * reply. Leave such a packet to the slow path, which checks both possibilities.
	 */
	return direction == DIRECTION_REPLY || !from_target_port(&packet->key);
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

/* "mode" must be a constant, so that the compiler leaves out the code for the other NAT mode. */
static __always_inline int send_translated(hook_context *context, const struct packet *packet,
					   const struct flow_entry *entry, enum direction direction,
					   const struct hop *hop, struct target_counters *counters, __u32 mode)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, direction, mode);
	return count_and_send(rewrite_packet(context, packet, &rewrite, hop, 0), packet, &entry->flow, direction, hop,
			      counters);
}

static __always_inline int send_unchanged(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, MODE_DSR);
	return count_and_send(mode_forward_fast(context, packet, &rewrite, &counters->hop), packet, &entry->flow,
			      DIRECTION_FORWARD, &counters->hop, counters);
}

/* Sends a client's packet to the target of the flow in "entry", and returns the verdict. */
static __always_inline int send_to_target(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	if (mode_keeps_addresses(entry->flow.mode))
		return send_unchanged(context, packet, entry, counters);
	if (mode_translates_source(&entry->flow))
		return send_translated(context, packet, entry, DIRECTION_FORWARD, &counters->hop, counters,
				       MODE_FULL_NAT);
	return send_translated(context, packet, entry, DIRECTION_FORWARD, &counters->hop, counters, MODE_NAT);
}

/* Whether a packet still fits the next hop's MTU after the flow's tunnel header is added. */
static __always_inline bool fits_with_tunnel(const struct packet *packet, const struct flow *flow,
					     const struct hop *hop)
{
	return packet->bytes + tunnel_overhead(tunnel_of(flow)) <= hop->mtu;
}

__noinline int forward_syn(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct packet packet;
	const struct service *service;
	struct target_counters *counters;
	const struct target *target;
	enum first_insert inserted;
	struct flow_entry *entry;
	__u32 index = 0;

	if (!scratch || !settings || !parse_handshake(context, &packet, DIRECTION_FORWARD, settings))
		return SLOW_PATH;
	entry = &scratch->entry;
	mode_plain_key(entry, packet.family, &packet.key, DIRECTION_FORWARD, settings);
	/*
	 * Prefetch the flow's bucket now, so that the memory read overlaps with the listener lookup. A nonzero
	 * port_sets means that full NAT is in use. The prefetch then depends on the listener's mode, so it must wait
	 * until the listener is known.
	 */
	if (!settings->port_sets)
		prefetch_home_bucket(entry);
	service = listener_find(&packet);
	if (!service || !mode_has_fast_syn(service))
		return SLOW_PATH;
	if (settings->port_sets)
		prefetch_for_insert(entry, service);
	if (is_multicast(context, &packet) || bypasses_listener(context, &packet, service) ||
	    select_target(&packet, service, settings, &scratch->choice, &index))
		return SLOW_PATH;
	target = target_at(index);
	counters = reachable_target(&packet, index, settings);
	if (!counters || !mode_reaches(service->flags, target, packet.family) ||
	    !mode_can_answer(0, target, packet.key.source))
		return SLOW_PATH;
	entry_assign(entry, index, target);
	entry_begin(context, &packet, entry, service, settings);
	if (!mode_choose_fast(context, &packet, entry, service, target) ||
	    !fits_with_tunnel(&packet, &entry->flow, &counters->hop))
		return SLOW_PATH;
	inserted = insert_first(entry);
	if (inserted == FIRST_REFUSED)
		return SLOW_PATH;
	if (is_pooled(service, settings))
		pool_commit(&packet, (struct service *)service, &scratch->choice, index);
	if (service->retries)
		syn_save(context, &packet, entry);
	if (inserted == FIRST_NEEDS_PORT)
		return continue_with_port_search(scratch, &packet, service);
	count_handshake(counters, flow_proxy(&entry->flow), index, HANDSHAKE_STARTED);
	return send_to_target(context, &packet, entry, counters);
}

#endif
