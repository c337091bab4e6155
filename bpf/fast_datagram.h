/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Balances UDP datagrams one by one in XDP, for the :per-datagram option.
 *
 * Only the common case is handled here. Features such as rate limits need the slow path, open_datagram.h.
 */
#ifndef WEIR_FAST_DATAGRAM_H
#define WEIR_FAST_DATAGRAM_H

#include "fast_new_flow.h"

/*
 * How often the slow path handles a datagram of each :per-datagram flow. The slow path has two jobs:
 * - It refreshes the flow's record, so that the record does not expire.
 * - It ends any ordinary flow that the client opened before :per-datagram was enabled. In plain NAT, the target's
 *   replies still match such a flow, and could keep it alive forever.
 */
#define RENEWALS_PER_SECOND 4

/* Packs a flow's forwarding fields into one word for comparison. This saves BPF stack space. */
static __always_inline __u64 record_summary(const struct flow *flow)
{
	__u64 summary = (__u64)flow_proxy(flow) << 32 | (__u32)flow->target << 16 | flow->mode << 8 |
			(flow->mode & MODE_HOST_SOURCE ? flow->source : 0);

	barrier_var(summary);
	return summary;
}

/*
 * Whether a datagram can reuse an existing flow record. The record must be recent, and must have the same proxy, target
 * and mode as "entry". On success, the record is copied to "entry".
 */
static __always_inline bool read_datagram_record(struct flow_entry *entry, const struct settings *settings)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);
	const __u64 ways = bucket ? tagged_ways(bucket, entry->home.tag) : 0;
	__u64 fresh;

	if (!ways)
		return false;
	fresh = record_summary(&entry->flow);
	entry->id = flow_id(entry->home.bucket, first_way(ways));
	return record_copy(entry, DIRECTION_FORWARD, PER_DATAGRAM, false) && record_summary(&entry->flow) == fresh &&
	       elapsed(entry->flow.seen, jiffies()) < settings->hz / RENEWALS_PER_SECOND;
}

/*
 * Selects a datagram's target by round robin, and returns the target's index. Sets *turn to the round robin counter.
 *
 * Returns -1 if the slow path must select the target. For example, the slow path selects by hash if the packet is a
 * fragment or if session persistence applies.
 */
static __always_inline int select_datagram_target(const struct packet *packet, const struct service *service,
						  __u64 **turn)
{
	struct choice choice;

	if (select_group(packet, service, &choice))
		return -1;
	*turn = datagram_counter(packet, service, &choice);
	return *turn ? datagram_target(packet, service, &choice, *turn) : -1;
}

static __always_inline void entry_from_datagram(struct flow_entry *entry, const struct packet *packet)
{
	entry_set_client(entry, packet->family, IPPROTO_UDP, packet->key.source, packet->key.source_port);
	entry_set_vip(entry, packet->key.destination, packet->key.destination_port);
}

/*
 * Computes entry->home, the flow's position in the table, from the client and the target. Call this early, so that the
 * bucket can be prefetched while the caller fills in the other fields.
 */
static __always_inline void locate_datagram_record(struct flow_entry *entry, const struct packet *packet,
						   const struct target *target, const struct settings *settings)
{
	const __u64 salt =
		target_salt(settings, address_word(target->address), target->port ?: packet->key.destination_port);

	entry->home =
		flow_home(settings, salt, packet->family, packet->key.source, packet->key.source_port, IPPROTO_UDP);
	entry->id = NO_FLOW;
	entry->states = ANY_STATE;
	entry->flow.family = packet->family;
}

/* "mode" must be a constant, so that the compiler leaves out the code for the other modes. */
static __always_inline bool rewrite_datagram(hook_context *context, const struct packet *packet,
					     const struct flow_entry *entry, const struct hop *hop, enum flow_mode mode)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, mode);
	return mode_keeps_addresses(mode) ? mode_forward_fast(context, packet, &rewrite, hop) :
					    rewrite_packet(context, packet, &rewrite, hop, 0);
}

/* Sends a datagram to the target of the flow in "entry", and returns the verdict. */
static __always_inline int send_to_target(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	bool is_rewritten;

	count_traffic(counters, flow_proxy(&entry->flow), entry->flow.target, DIRECTION_FORWARD, packet->bytes);
	if (mode_keeps_addresses(entry->flow.mode))
		is_rewritten = rewrite_datagram(context, packet, entry, &counters->hop, MODE_DSR);
	else if (mode_translates_source(&entry->flow))
		is_rewritten = rewrite_datagram(context, packet, entry, &counters->hop, MODE_FULL_NAT);
	else
		is_rewritten = rewrite_datagram(context, packet, entry, &counters->hop, MODE_NAT);
	return send_rewritten(is_rewritten, context, &counters->hop);
}

/* Forwards a datagram on the fast path. Returns an XDP verdict, or an enum fast_result such as SLOW_PATH. */
static __always_inline int send_datagram(hook_context *context, const struct packet *packet, struct scratch *scratch,
					 const struct service *service, const struct settings *settings)
{
	__u64 *turn = NULL;
	const int index = select_datagram_target(packet, service, &turn);
	const struct target *target = target_at(index);
	struct flow_entry *entry = &scratch->entry;
	enum first_insert inserted = FIRST_INSERTED;
	struct target_counters *counters;

	if (!turn || !mode_reaches(service->flags, target, packet->family))
		return SLOW_PATH;
	if (!(service->flags & SERVICE_DSR)) {
		locate_datagram_record(entry, packet, target, settings);
		prefetch_for_insert(entry, service);
	}
	counters = reachable_target(packet, index, settings);
	if (!counters || !mode_can_answer(0, target, packet->key.source) || is_multicast(context, packet))
		return SLOW_PATH;
	entry_from_datagram(entry, packet);
	entry_assign(entry, index, target);
	entry_begin(context, packet, entry, service, settings);
	if (!mode_choose_fast(context, packet, entry, service, target) ||
	    !fits_with_tunnel(packet, &entry->flow, &counters->hop))
		return SLOW_PATH;
	if (!mode_keeps_addresses(entry->flow.mode))
		inserted = insert_first(entry, false, settings);
	if (inserted == FIRST_REFUSED && !read_datagram_record(entry, settings))
		return SLOW_PATH;
	/* Advance the round robin. Not atomic: at worst, two CPUs pick the same target. */
	++*turn;
	if (inserted == FIRST_NEEDS_PORT)
		return continue_in_slow_path(scratch, service, FAST_TAKE_PORT);
	return send_to_target(context, packet, entry, counters);
}

/* Forwards a datagram if its listener has :per-datagram. Returns an XDP verdict or an enum fast_result. */
__noinline int forward_datagram(hook_context *context, __u32 family)
{
	const struct settings *settings = settings_find();
	struct scratch *scratch = scratch_find();
	const struct service *service;
	struct packet *packet;

	if (!scratch || has_rate_limits(settings) || strips_vlan_tags(context->ingress_ifindex))
		return FAST_FLOW;
	packet = &scratch->packet;
	if (family == FAMILY_V4 ? !read_state_changing_packet(context, packet, FAMILY_V4, DIRECTION_FORWARD) :
				  !read_state_changing_packet(context, packet, FAMILY_V6, DIRECTION_FORWARD))
		return FAST_FLOW;
	service = listener_find(packet);
	if (!service || !(service->flags & SERVICE_PER_DATAGRAM) || !mode_allows_fast_path(service))
		return FAST_FLOW;
	if ((service->flags & SERVICE_MAY_DENY && is_denied(packet, (struct service *)service)) ||
	    bypasses_listener(context, packet, service))
		return SLOW_PATH;
	/*
	 * Balance the datagram even if the client still has a flow from before :per-datagram was enabled. Looking for
	 * such a flow would cost cache misses.
	 */
	return send_datagram(context, packet, scratch, service, settings);
}

#endif
