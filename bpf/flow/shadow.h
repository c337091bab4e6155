/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A shadow is this node's copy of a peer's flow. It lets this node forward the flow's packets if the peer dies or the
 * route changes.
 *
 * A shadow identifies its target by address, because target indices differ between nodes and change over time.
 */
#ifndef WEIR_FLOW_SHADOW_H
#define WEIR_FLOW_SHADOW_H

#include "flow/record.h"
#include "select/listener.h"

/*
 * Returns the flags of a flow's listener, or 0 if the flow has no listener.
 *
 * A listener without an address belongs to an interface, but a replica does not record its interface. So this function
 * tries every interface, and combines the flags if several of them listen on the flow's port.
 */
static __always_inline __u32 flow_listener_flags(const struct flow_entry *entry)
{
	const struct service *service =
		listener_at(entry->addresses.vip, entry->flow.vip_port, entry->flow.protocol, entry->flow.family);

	return service ? service->flags : interface_listener_flags(entry->flow.vip_port, entry->flow.protocol);
}

/*
 * Sets a replicated flow's PROXY protocol flag from its listener's flags. Peers do not replicate this flag, but the
 * checks in mode/proxy_guard.h need it.
 */
static __always_inline void shadow_infer_header(struct flow_entry *entry, __u32 listener_flags)
{
	if (listener_flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2) && entry->flow.protocol == IPPROTO_TCP)
		entry->flow.mode |= listener_flags & SERVICE_PROXY_V1 ? MODE_PROXY_V1 : MODE_PROXY_V2;
}

/* Looks up this node's index for the target of a replicated flow. Returns false if the target is unknown. */
__noinline bool shadow_resolve_target(struct flow_entry *entry)
{
	const __u32 *index, *portless;
	struct target_key key = {};
	__u32 listener_flags;

	if (!entry)
		return false;
	listener_flags = flow_listener_flags(entry);
	key.port = entry->flow.port;
	key.family = target_family(&entry->flow);
	__builtin_memcpy(key.address, entry->addresses.target, sizeof(key.address));
	index = bpf_map_lookup_elem(&target_indices, &key);
	/*
	 * A target can be configured without a port, and then uses the port that the client connected to. So if the
	 * flow's target port equals its VIP port, also look for such a target. It is stored with port 0.
	 */
	if (key.port == entry->flow.vip_port && may_be_in_range(key.port)) {
		key.port = 0;
		portless = bpf_map_lookup_elem(&target_indices, &key);
		/*
		 * Two targets can match, for example 10.0.0.1:80 and 10.0.0.1 without a port. Prefer the exact match,
		 * unless the listener passes its destination ports through unchanged.
		 */
		if (portless && (!index || listener_flags & SERVICE_SAME_PORT))
			index = portless;
	}
	if (!index)
		return false;
	entry->flow.target = *index;
	shadow_infer_header(entry, listener_flags);
	return true;
}

/* A cheap test before looking up a shadow (a replica of a peer's flow). False means that the lookup can be skipped. */
static __always_inline bool may_have_shadow(const struct flow_entry *entry)
{
	const struct shadow_state *state = entry->states & SHADOWED ? shadow_state_find() : NULL;

	return state && READ_ONCE(state->all) > 0;
}

/*
 * Looks up a replica of a peer's flow and copies it into *entry. Returns false if the replica or its target is not
 * found.
 */
static __always_inline bool shadow_read(struct flow_entry *entry, enum direction direction)
{
	return may_have_shadow(entry) && record_peek(entry, direction, SHADOWED) && shadow_resolve_target(entry);
}

#endif
