/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Helpers for user space commands that act on one flow (struct flow_order). They convert a command to a struct
 * flow_entry, and compare it with stored flows.
 */
#ifndef WEIR_ORDER_ENTRY_H
#define WEIR_ORDER_ENTRY_H

#include "flow/record.h"

/* Fills in "entry" from a user space command. The state is set to FLOW_SHADOWED: a replica of a peer's flow. */
static __always_inline void entry_from_order(struct flow_entry *entry, const struct flow_order *order,
					     const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	entry_set_client(entry, order->family, order->protocol, order->client, order->client_port);
	entry_set_vip(entry, order->vip, order->vip_port);
	entry_set_target(entry, order->target, order->target_port);
	entry_locate(entry, settings);
	flow->state = FLOW_SHADOWED;
	flow->flags = order->flags & FLOW_CLOSE_FLAGS;
	flow->seen = jiffies();
	flow->created = flow->seen - order->age;
	flow->owner = order->owner;
	flow->mode = order->mode | (order->scales ? MODE_SPLICED : 0);
	flow->source = order->source;
	flow->source_port = order->source_port;
	flow->tunnel = order->tunnel;
	flow->scales = order->scales;
	flow->sequence_offset = order->scales ? order->sequence_offset : 0;
	__builtin_memcpy(flow->proxy, order->proxy, sizeof(order->proxy));
}

/*
 * Whether two flows have the same sequence offset, window scales, source port and tunnel. Flows that differ in any of
 * these belong to different connections.
 */
static __always_inline bool has_same_translation(const struct flow *one, const struct flow *other)
{
	return one->source_port == other->source_port && !((one->mode ^ other->mode) & MODE_DSR) &&
	       tunnel_of(one).family == tunnel_of(other).family && tunnel_of(one).port == tunnel_of(other).port &&
	       one->scales == other->scales && (!one->scales || one->sequence_offset == other->sequence_offset);
}

/*
 * Whether the stored flow with this id is the same connection as *entry, rather than a reuse of the same client port.
 */
static __always_inline bool is_same_connection(__u32 id, const struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_of(id);

	return bucket && has_key(bucket, way_of(id), entry, DIRECTION_REPLY, ANY_STATE) &&
	       has_same_translation(&bucket->flows[way_of(id)], &entry->flow) &&
	       (target_family(&entry->flow) == FAMILY_V4 ||
		same_address(addresses_in(bucket, id)->target, entry->addresses.target));
}

/*
 * Whether Weir has given the flow one of these random values:
 * - a NAT source port
 * - a TCP sequence offset, which SYN-proxied flows have (they are recognized by a nonzero flow->scales)
 *
 * Such a value helps to tell apart successive connections from one client port; see is_same_connection().
 */
static __always_inline bool has_random_translation(const struct flow *flow)
{
	return flow->source_port || flow->scales;
}

/*
 * The longest time that a peer's report about a flow is expected to take to arrive, if the peer is overloaded. The
 * report gives the flow's age at the time of sending, so a delay makes the flow look younger than it is.
 */
#define MAX_REPORT_DELAY_SECONDS 5

/*
 * Whether a FIN or RST that a peer reports belongs to this flow, and not to an earlier connection from the same
 * client port. The report is rejected if its connection is older than this flow by more than a margin.
 *
 * The margin allows for replication delays. It is normally small, because rejecting a valid report does little
 * harm: keepalive probes will find out that the connection has closed.
 *
 * Two kinds of flow cannot rely on probes, so they get a larger margin:
 *
 * 1. Direct server return flows taken over from a peer. Weir cannot probe their target. Accepting a wrong report
 *    is harmless, because Weir forwards their packets even after marking them as closed.
 * 2. Flows with a random NAT source port or sequence offset. In full NAT with BGP, the target's answer to a
 *    probe is routed to the peer, not to this node. A wrong report is unlikely to match, because the earlier
 *    connection would need the same random value.
 */
static __always_inline bool is_peer_current(const struct flow_order *order, const struct flow *flow, __u32 now,
					    const struct settings *settings)
{
	bool is_inherited_dsr = flow->mode & MODE_DSR && flow->probes & PROBE_INHERITED;
	__u32 margin = is_inherited_dsr || has_random_translation(flow) ? MAX_REPORT_DELAY_SECONDS * settings->hz :
									  settings->hz / 2;

	return order->age <= elapsed(flow->created, now) + margin;
}

#endif
