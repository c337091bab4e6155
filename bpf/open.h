/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Handles packets without a confirmed flow: they open a flow, continue a handshake, or do not concern us. The resulting
 * flow is left in the scratch memory, in the packet's direction.
 */
#ifndef WEIR_OPEN_H
#define WEIR_OPEN_H

#include "begin.h"
#include "confirm.h"
#include "origin.h"

/*
 * Confirms the flow in the scratch memory, as the packet has said there. Without room it is a guest, or stays the peer's. It finds the
 * scratch itself: kernels before 6.2 take no map key or value from a global function's argument.
 */
__noinline int confirm(__u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	struct target_counters *counters;
	__u32 handshake;
	int result;
	__u8 state;

	if (!new || !settings)
		return CONFIRM_FULL;
	state = new->entry.flow.state;
	handshake = state == FLOW_SYN_RECEIVED ? new->entry.flow.created : 0;
	result = flow_confirm(&new->entry, new->word, &new->place, settings, now);
	if (result == CONFIRM_TAKEN)
		return result; /* it stays half open and tries again: it can be confirmed once the other flow has ended */
	counters = counters_of(new->entry.flow.target);
	if (counters && state == FLOW_SYN_RECEIVED && result != CONFIRM_ALREADY)
		counters->handshakes++;
	if (result == CONFIRM_FULL) {
		count_reason(REASON_TABLE_FULL);
		if (state != FLOW_SHADOWED && state != FLOW_GUEST)
			half_open_mark(&new->entry, FLOW_GUEST, now);
		return result;
	}
	if (result == CONFIRM_ALREADY)
		return result;
	if (state == FLOW_SHADOWED)
		count_reason(REASON_PROMOTED);
	if (settings->flags & SETTINGS_EVENTS)
		event_emit(EVENT_OPENED, &new->entry.flow,
			   new->entry.flow.family == FAMILY_V6 ? &new->entry.addresses : NULL,
			   new->entry.flow.flags | (state == FLOW_SHADOWED ? FLOW_PROMOTED : 0), now, handshake, NULL);
	return result;
}

/*
 * Whether a target's packet belongs to another connection of this client's port: one that the client has with the target itself.
 * Only a SYN-ACK or an RST answers a SYN.
 */
static __always_inline bool is_of_another(const struct packet *packet, const struct entry *entry)
{
	return entry->flow.state == FLOW_SYN_SENT && packet->key.protocol == IPPROTO_TCP &&
	       !(packet->flags & PACKET_LATER_FRAGMENT) && !(packet->tcp_flags & (TCP_SYN | TCP_RST));
}

/* A packet that may be a target's answer to a flow that is half open. */
static __always_inline bool open_reply(hook_context *context, struct packet *packet, const struct settings *settings,
				       __u32 now, struct scratch *new)
{
	struct entry *entry = &new->entry;

	entry_describe(entry, packet->family, &packet->key, BY_TARGET);
	if (!record_read(entry, BY_TARGET, HALF_OPEN, now))
		return false;
	if (!HOOK_BINDS && is_binding(&entry->flow))
		return true;
	if (is_of_another(packet, entry)) {
		if (!(entry->flow.answered & ANSWERED_ANOTHER)) {
			entry->flow.answered |= ANSWERED_ANOTHER;
			half_open_mark(entry, FLOW_SYN_SENT, now);
		}
		return false;
	}
	rewrite_entry(&new->rewrite, entry, DIRECTION_REPLY);
	if (!packet->egress) {
		route(context, packet, &new->rewrite, &entry->flow, settings, now);
		entry->flow.hop = new->rewrite.hop;
	}
	if (hook_leaves(packet, &new->rewrite.hop) || !concerns_handshake(packet, entry, settings, now))
		return true;
	if (!is_from_target(context, packet, entry->flow.target))
		half_open_answered(packet, entry, now);
	else if (target_confirms(context, packet, entry, settings, now))
		new->word = word_confirmed(entry, true, packet->tcp_flags, takes_fin(context, packet, &entry->flow));
	return true;
}

/*
 * Whether the packet is a broadcast or multicast, by its Ethernet or IP address; or for a loopback address, and from outside. Not used
 * for listeners with an address: they accept all packets to it, however they were delivered.
 */
static __always_inline bool is_for_many(hook_context *context, const struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	__u32 first = bpf_ntohl(packet->key.destination[0]) >> 24;

	return !ethernet || ethernet->h_dest[0] & 1 || (packet->family == FAMILY_V4 ? first >= 224 : first == 0xff) ||
	       (packet->interface != LOOPBACK_INTERFACE &&
		address_is_loopback(packet->family, packet->key.destination));
}

/* Whether an operator has ended the connection that the scratch memory describes. */
static __always_inline bool is_ended(struct scratch *new, __u32 now)
{
	int place = flow_find(&new->entry, BY_VIP, REPLACED, now);
	const struct flow *flow = place < 0 ? NULL : flow_at(place);

	return flow && was_ended(flow_word(flow));
}

/* A packet to a listener's port: a reason, or an enum open_step. */
static __always_inline int open_forward(hook_context *context, struct packet *packet, const struct settings *settings,
					__u32 now, struct scratch *new)
{
	struct service *service = service_find(packet);
	bool opens = packet->key.protocol == IPPROTO_UDP || is_opening(packet);
	int step;

	if (service && !(service->flags & SERVICE_PICK_UP) && is_for_many(context, packet))
		return REASON_NOT_UNICAST;
	if (!HOOK_BINDS && service && service->flags & SERVICE_SNI)
		return OPEN_HELLO;
	entry_describe(&new->entry, packet->family, &packet->key, BY_VIP);
	if ((!opens || !service) && record_read(&new->entry, BY_VIP, HALF_OPEN, now))
		return OPEN_ON;
	if (!service)
		return REASON_NOT_SERVICE;
	if (!opens && is_ended(new, now))
		return REASON_ENDED;
	if (!opens && !(service->flags & SERVICE_PICK_UP))
		return REASON_NO_FLOW;
	if (HOOK_BINDS && !opens && service->flags & SERVICE_SNI)
		return REASON_CONNECTION_UNKNOWN;
	step = half_open_begin(context, packet, service, settings, now, new);
	/* Datagrams that have their target keep it, whatever has become of the others. */
	return step < OPEN_ON && step != REASON_REPLY_TAKEN && !is_opening(packet) &&
			       record_read(&new->entry, BY_VIP, HALF_OPEN, now) ?
		       OPEN_ON :
		       step;
}

/* The same packet, with its flow in the scratch memory: its way, and whether it confirms the flow. */
__noinline int open_on(hook_context *context, struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	struct entry *entry;
	int reason;

	if (!packet || !settings || !new)
		return REASON_NOT_SERVICE;
	entry = &new->entry;
	if (!HOOK_BINDS && entry->flow.scales && (is_binding(&entry->flow) || is_opening(packet)))
		return OPEN_HELLO; /* its listener has lost the last SNI route since */
	rewrite_entry(&new->rewrite, entry, DIRECTION_FORWARD);
	route(context, packet, &new->rewrite, NULL, settings, now);
	if (packet->flags & PACKET_LATER_FRAGMENT || hook_leaves(packet, &new->rewrite.hop))
		return REASON_NONE;
	if ((packet->tcp_flags & (TCP_FIN | TCP_RST)) == TCP_FIN)
		note_early_fin(context, packet, entry, now);
	if (entry->flow.state == FLOW_NONE || !client_confirms(context, packet, entry, settings, now))
		return REASON_NONE;
	if (settings->flags & (SETTINGS_PROVEN_SOURCES | SETTINGS_PROVEN_TARGETS) &&
	    entry->flow.state == FLOW_SYN_RECEIVED) {
		reason = limit_refuses_handshake(entry);
		if (reason)
			return reason;
	}
	note_fin(context, packet, &entry->flow);
	new->word = word_confirmed(entry, false, packet->tcp_flags, false);
	return REASON_NONE;
}

#endif
