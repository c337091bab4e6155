/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Creates the flow for a SYN or a UDP flow's first datagram in the XDP fast path. Special cases, such as SNI routes,
 * are left to the slow path.
 */
#ifndef WEIR_FAST_NEW_FLOW_H
#define WEIR_FAST_NEW_FLOW_H

#include "fast_insert.h"
#include "open_flow.h"
#include "proxy/xdp.h"

/*
 * Reads the headers of a packet that opens a flow or changes its state, and returns the frame. Returns NULL if the
 * packet needs the slow path. "family" must be a constant.
 */
static __always_inline const void *read_state_changing_packet(hook_context *context, struct packet *packet,
							      enum family family, enum direction direction)
{
	const void *frame = frame_of(context, family);

	*packet = (struct packet){ .interface = context->ingress_ifindex };
	if (!frame)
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
	/* Handshake packets are usually small enough for any tunnel. */
	return likely(packet->bytes + TUNNEL_OVERHEAD_MAX <= hop->mtu) ||
	       packet->bytes + tunnel_overhead(tunnel_of(flow)) <= hop->mtu;
}

/* Fills in scratch->packet and the lookup key in scratch->entry. Returns false if the packet needs the slow path. */
static __always_inline bool read_first_packet(hook_context *context, struct scratch *scratch, enum family family,
					      const struct settings *settings)
{
	const void *frame = read_state_changing_packet(context, &scratch->packet, family, DIRECTION_FORWARD);
	struct packet packet = { .family = family };

	if (!frame)
		return false;
	reread(&packet, frame);
	mode_plain_key(&scratch->entry, family, &packet.key, DIRECTION_FORWARD, settings);
	return true;
}

/* Like insert_first(), but applies the rate limits first. */
static __always_inline enum first_insert insert_within_limits(struct scratch *scratch, const struct settings *settings)
{
	enum first_insert result;
	__u32 inserts;

	if (has_rate_limits(settings)) {
		/* A retransmission takes no token, so first make sure that the flow is new. */
		if (!bucket_for_new_flow(&scratch->entry, &inserts))
			return FIRST_REFUSED;
		scratch->reason = limit_check_new(&scratch->entry, false);
		if (scratch->reason)
			return FIRST_RATE_LIMITED;
	}
	result = insert_first(&scratch->entry, true, settings);
	/* The bucket is full, or another CPU has changed it. The slow path starts over, and takes the tokens again. */
	if (unlikely(result == FIRST_REFUSED) && has_rate_limits(settings))
		limit_refund_new(&scratch->entry);
	return result;
}

/*
 * Creates a flow for a SYN or a datagram. Returns the flow's id, or a negative enum fast_result. SLOW_PATH means that
 * no flow was added.
 */
__noinline int create_flow(hook_context *context, __u32 family)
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

	if (!scratch || strips_vlan_tags(context->ingress_ifindex) ||
	    !(family == FAMILY_V4 ? read_first_packet(context, scratch, FAMILY_V4, settings) :
				    read_first_packet(context, scratch, FAMILY_V6, settings)))
		return SLOW_PATH;
	entry = &scratch->entry;
	packet = &scratch->packet;
	if (!prefetches_late(settings))
		prefetch_home_bucket(entry);
	service = listener_find(packet);
	if (!service || !mode_allows_fast_path(service) || service->flags & SERVICE_PER_DATAGRAM)
		return SLOW_PATH;
	if (is_multicast(context, packet) ||
	    (service->flags & SERVICE_DSR && is_for_own_server_inline(context, packet)) ||
	    admit_and_select_slot(packet, service, settings, &scratch->choice))
		return SLOW_PATH;
	if (can_guess_source_port(packet, service))
		prefetch_before_persistence(scratch, (struct service *)service);
	else if (prefetches_late(settings))
		prefetch_for_insert(entry, service);
	if (select_from_slot(packet, service, settings, &scratch->choice, &index))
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
	if (mode_sends_header(service) && !is_udp(packet) &&
	    !begin_flow_with_header(context, packet, &entry->flow, service))
		return FAST_DEFER;
	inserted = insert_within_limits(scratch, settings);
	if (inserted == FIRST_REFUSED)
		return SLOW_PATH;
	if (pool_needs_commit(service, &scratch->choice, settings))
		pool_commit_inline(packet, service, &scratch->choice, index);
	if (service->retries && !is_udp(packet))
		syn_save(context, packet, entry);
	if (inserted != FIRST_INSERTED)
		return continue_in_slow_path(scratch, service,
					     inserted == FIRST_NEEDS_PORT ? FAST_TAKE_PORT : FAST_REFUSE);
	if (!is_udp(packet))
		count_handshake(counters, flow_proxy(&entry->flow), index, HANDSHAKE_STARTED);
	return entry->id;
}

#endif
