/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Converts commands from user space into flow table entries. */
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

/* Whether Weir gave this flow a random source port (full NAT) or a random sequence offset (SYN proxy). */
static __always_inline bool has_random_translation(const struct flow *flow)
{
	/* Only SYN-proxied flows have a nonzero "scales". */
	return flow->source_port || flow->scales;
}

/* The longest time that a peer's report about a flow should take to arrive, even under overload. */
#define MAX_REPORT_DELAY_SECONDS 5

/*
 * Whether to accept a peer's report that this flow has closed, even if the report is several seconds late. Two kinds of
 * flows depend on such reports, because their keepalive probes can go unanswered (with BGP, the answers may reach
 * another node):
 * - Inherited DSR flows. A false report does no harm, because forwarding continues.
 * - Flows with a random NAT port or sequence offset. A false report is unlikely, because that value must match.
 */
static __always_inline bool accepts_late_reports(const struct flow *flow)
{
	return (flow->mode & MODE_DSR && flow->probes & PROBE_INHERITED) || has_random_translation(flow);
}

/*
 * Checks that a FIN or RST reported by a peer belongs to this flow. It could also belong to an earlier connection from
 * the same client port, so the reported connection must not be older than this flow, apart from a small tolerance.
 *
 * A delayed report can fail this check. Keepalive probes then normally detect that the connection has closed.
 */
static __always_inline bool is_peer_current(const struct flow_order *order, const struct flow *flow, __u32 now,
					    const struct settings *settings)
{
	__u32 margin = accepts_late_reports(flow) ? MAX_REPORT_DELAY_SECONDS * settings->hz : settings->hz / 2;

	return order->age <= elapsed(flow->created, now) + margin;
}

#endif
