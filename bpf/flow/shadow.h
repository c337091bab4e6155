/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Shadows are replicas of the flows that peers own. A packet of such a flow arrives here if its owner is dead or the
 * route has changed. A shadow's target is looked up by its address, because target indices differ between nodes and
 * change over time.
 */
#ifndef WEIR_FLOW_SHADOW_H
#define WEIR_FLOW_SHADOW_H

#include "flow/record.h"
#include "select/listener.h"

/* Whether the flow's listener keeps the client's destination port for some of its targets. */
static __always_inline bool listener_keeps_port(const struct flow_entry *entry)
{
	const struct service *service =
		listener_at(entry->addresses.vip, entry->flow.vip_port, entry->flow.protocol, entry->flow.family);

	return service && service->flags & SERVICE_SAME_PORT;
}

/*
 * Infers from the listener whether a shadow began with a PROXY header. Peers do not report that, but mode/proxy_guard.h
 * must know it.
 */
static __always_inline void shadow_infer_header(struct flow_entry *entry)
{
	const struct service *service =
		listener_at(entry->addresses.vip, entry->flow.vip_port, entry->flow.protocol, entry->flow.family);

	if (service && service->flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2) && entry->flow.protocol == IPPROTO_TCP)
		entry->flow.mode |= service->flags & SERVICE_PROXY_V1 ? MODE_PROXY_V1 : MODE_PROXY_V2;
}

/*
 * Sets a shadow's target index on this node, and returns false if this node has no such target. A target without a port
 * uses the VIP's port. If another target at the same address has exactly that port, the listener decides between them.
 */
__noinline bool shadow_resolve_target(struct flow_entry *entry)
{
	const __u32 *index, *portless;
	struct target_key key = {};

	if (!entry)
		return false;
	key.port = entry->flow.port;
	key.family = target_family(&entry->flow);
	__builtin_memcpy(key.address, entry->addresses.target, sizeof(key.address));
	index = bpf_map_lookup_elem(&target_indices, &key);
	if (key.port == entry->flow.vip_port && may_be_in_range(key.port)) {
		key.port = 0;
		portless = bpf_map_lookup_elem(&target_indices, &key);
		if (portless && (!index || listener_keeps_port(entry)))
			index = portless;
	}
	if (!index)
		return false;
	entry->flow.target = *index;
	shadow_infer_header(entry);
	return true;
}

/* Whether the table may have a shadow of the entry's client. A node without peers never searches. */
static __always_inline bool may_have_shadow(const struct flow_entry *entry)
{
	const struct shadow_state *state = entry->states & SHADOWED ? shadow_state_find() : NULL;

	return state && READ_ONCE(state->all) > 0;
}

/* Reads the shadow with the entry's key, if there is one whose target this node has. */
static __always_inline bool shadow_read(struct flow_entry *entry, enum direction direction)
{
	return may_have_shadow(entry) && record_peek(entry, direction, SHADOWED) && shadow_resolve_target(entry);
}

#endif
