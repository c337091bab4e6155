/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Begins the half-open flow of a packet that opens a connection: with the target that the table names, or with another one if that
 * cannot serve this client's port.
 */
#ifndef WEIR_BEGIN_H
#define WEIR_BEGIN_H

#include "fill.h"
#include "forward.h"
#include "handshake.h"
#include "limit.h"
#include "member.h"

/* The first packet of a TCP connection: SYN alone (RFC 9293 section 3.10.7). */
static __always_inline bool is_opening(const struct packet *packet)
{
	return (packet->tcp_flags & (TCP_SYN | TCP_ACK | TCP_RST | TCP_FIN)) == TCP_SYN;
}

/*
 * Whether a target cannot answer a client: because it is that client, and no host takes packets from its own address; or because the
 * client speaks from a loopback address of this host.
 */
static __always_inline bool is_own_client(const struct target *target, const __be32 *client)
{
	return same_address(target->address, client) ||
	       (address_is_loopback(target->family, client) && !address_is_loopback(target->family, target->address));
}

/*
 * Sends the flow in the scratch memory to a target. 1: that one is the client, or already serves this client's port for another VIP,
 * so that it could not answer.
 */
static __always_inline bool aim_at_taken(__u32 number, __u32 now)
{
	__u32 index = number; /* kernels before 6.2 take no map key from a global function's argument */
	struct target *target = bpf_map_lookup_elem(&targets, &index);
	struct scratch *new = scratch_find();
	const struct flow *standing;
	int place;

	if (!target || !new || target->family != new->entry.flow.family ||
	    is_own_client(target, new->entry.addresses.client))
		return 1;
	entry_aim(&new->entry, index, target);
	place = flow_find(&new->entry, BY_TARGET, 1u << FLOW_ESTABLISHED, now);
	standing = place < 0 ? NULL : flow_at(place);
	return standing && !(standing->vip == new->entry.flow.vip && standing->vip_port == new->entry.flow.vip_port);
}

__noinline int is_reply_taken(__u32 target, __u32 now)
{
	return aim_at_taken(target, now);
}

/* The flow in the scratch memory begins in the table; an enum entered. */
static __always_inline int half_open_enter(struct scratch *new, __u8 state, const struct settings *settings, __u32 now)
{
	struct entry *entry = &new->entry;
	struct target_counters *counters;
	int entered;

	entry->flow.state = state;
	entry->flow.scales = hook_calls() ? SCALES_SAME : 0;
	entry->flow.seen = now;
	entry->flow.created = state != FLOW_SYN_SENT ? now : settings->flags & SETTINGS_EVENTS ? microseconds() : 0;
	entered = record_insert(entry, new->room, now);
	if (entered != ENTERED_NEW)
		return entered;
	if (state == FLOW_PICKED_UP)
		count_reason(REASON_PICKED_UP);
	counters = counters_of(entry->flow.target);
	if (counters && state == FLOW_SYN_SENT)
		counters->syns++;
	entry->flow.state = FLOW_NONE; /* in the copy alone: the packet that made it can't confirm it */
	return ENTERED_NEW;
}

/*
 * Whether a target can serve the flow in the scratch memory, which then names it. A function of its own: the verifier looks at it
 * once, not for each target that is tried.
 */
__noinline int half_open_suits(__u32 target, __u32 now)
{
	struct scratch *new = scratch_find();

	return new && !aim_at_taken(target, now) && flow_find(&new->entry, BY_TARGET, HALF_OPEN, now) < 0 &&
	       !limit_refuses_move(&new->entry);
}

#define OTHER_SLOTS 128 /* a target that has one slot in a hundred is found by seven flows in ten, one in ten by all */

/*
 * Starts the half-open flow in the scratch memory, or starts it again, with the first target from its slot on that has no other
 * flow of the same client port. The weights may have changed since the last choice. Returns 0 if there is no such target.
 */
__noinline int half_open_move(struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();
	const struct service *service;
	struct choice choice;
	int tried, found = -1;

	if (!packet || !settings || !new)
		return 0;
	service = service_find(packet);
	if (!service || select_slot(packet, service, settings, &choice))
		return 0;
	tried = new->entry.flow.target;
	for (int i = 0; i < OTHER_SLOTS && found < 0; i++) {
		int target = target_in_turn(choice.slice.offset, choice.slice.size, choice.slot + i);

		if (target < 0)
			return 0;
		if (target != tried && half_open_suits(target, now))
			found = target;
		tried = target;
	}
	if (found < 0)
		return 0;
	half_open_mark(&new->entry, FLOW_NONE, now);
	low24_put(new->entry.flow.proxy, service->proxy);
	new->entry.flow.acknowledgment = 0;
	new->entry.flow.answered = 0;
	new->room = room_find(&new->entry);
	return half_open_enter(new, packet->key.protocol == IPPROTO_UDP ? FLOW_UDP_NEW : FLOW_SYN_SENT, settings, now) <
	       ENTERED_TAKEN;
}

/*
 * Whether a flow can move to another target: only if its client sends a SYN, or a datagram. An existing connection cannot move.
 */
static __always_inline bool may_move(const struct packet *packet, const struct entry *entry)
{
	return !(packet->flags & PACKET_LATER_FRAGMENT) && !is_picked_up(entry->flow.state) &&
	       (entry->flow.state != FLOW_GUEST || packet->key.protocol == IPPROTO_UDP);
}

/* Whether the target of a flow that is half open already still serves it. chosen: the target that a new one would get. */
static __always_inline bool is_served(struct packet *packet, const struct entry *entry, __u32 chosen)
{
	return entry->flow.target == chosen ||
	       may_serve(packet, entry->flow.target,
			 packet->key.protocol == IPPROTO_UDP ? SERVES_DATAGRAMS : SERVES_NEW);
}

#define OTHER_MEMBERS 16 /* more than a host has ports as a target of one group */

#define NOT_THIS_TARGET -2

/* A target, unless it cannot answer this packet's client. A function of its own for the same reason as half_open_suits(). */
__noinline int answering_target(struct packet *packet, __u32 number)
{
	__u32 index = number; /* kernels before 6.2 take no map key from a global function's argument */
	const struct target *target = bpf_map_lookup_elem(&targets, &index);

	return packet && target && !is_own_client(target, packet->key.source) ? (int)index : NOT_THIS_TARGET;
}

/*
 * Another target for a client that is the one it should get: the next in the table, the same on every node. Where the client has
 * nearly all slots, the next in the list. -1: there is none.
 */
__noinline int select_for_target(struct packet *packet)
{
	const struct settings *settings = settings_find();
	const struct service *service;
	struct choice choice;

	if (!packet || !settings)
		return -1;
	service = service_find(packet);
	if (!service || select_slot(packet, service, settings, &choice))
		return -1;
	for (int i = 1; i <= OTHER_SLOTS + OTHER_MEMBERS; i++) {
		int index = i <= OTHER_SLOTS ? target_in_turn(choice.slice.offset, choice.slice.size, choice.slot + i) :
					       member_in_turn(choice.slice.offset, choice.slice.size, i);

		if (index < 0)
			return -1;
		index = answering_target(packet, index);
		if (index != NOT_THIS_TARGET)
			return index;
	}
	return -1;
}

/* The target of a new flow; or the reason why there is none. */
static __always_inline int select_served(struct packet *packet, const struct service *service,
					 const struct settings *settings, __u32 *index)
{
	int reason = select_target(packet, service, settings, index);
	const struct target *target = reason ? NULL : bpf_map_lookup_elem(&targets, index);
	int other;

	if (!target || !is_own_client(target, packet->key.source))
		return reason;
	other = select_for_target(packet);
	if (other < 0)
		return REASON_OWN_CLIENT;
	*index = other;
	return REASON_NONE;
}

/* Whether this hook cannot send packets to the target that a flow would begin with: then it begins where they go on. */
static __always_inline bool leaves_to_target(hook_context *context, struct packet *packet, struct scratch *new,
					     const struct settings *settings, __u32 now)
{
	rewrite_entry(&new->rewrite, &new->entry, DIRECTION_FORWARD);
	route(context, packet, &new->rewrite, NULL, settings, now);
	return hook_leaves(packet, &new->rewrite.hop);
}

/* What has to be done next with a packet that opens a flow, in place of a reason. */
enum open_step {
	OPEN_ON = REASON_COUNT, /* its flow stands in the table, and in the scratch */
	OPEN_LEFT, /* this hook cannot send the packet, and has noted nothing of it */
	OPEN_HELLO, /* it is for weir_hello */
	OPEN_ELSEWHERE, /* another target is needed; without one, this is the reason that was added */
};

/*
 * A packet that begins a flow which is half open already. It goes to the same target, unless that takes no more, answers the client's
 * port for another VIP, or has another connection of that port. The last may have ended by now; so without another target, the
 * same one is asked again.
 */
static __always_inline int half_open_resume(struct packet *packet, struct entry *entry, __u32 chosen, __u32 now)
{
	bool movable = may_move(packet, entry), served = is_served(packet, entry, chosen);
	bool taken = movable && is_reply_taken(entry->flow.target, now);
	int otherwise = taken ? REASON_REPLY_TAKEN : served || !is_opening(packet) ? REASON_NONE : REASON_NO_TARGET;

	if (served && !taken && !(entry->flow.answered & ANSWERED_ANOTHER))
		return OPEN_ON;
	return movable ? OPEN_ELSEWHERE + otherwise : otherwise ? otherwise : OPEN_ON;
}

/*
 * A new half-open entry in the scratch and the table; or the one that was there. That its reply is taken by a confirmed flow is
 * asked with the second packet: with the first it would cost every SYN of a flood one more look there.
 */
static __always_inline int half_open_begin(hook_context *context, struct packet *packet, const struct service *service,
					   const struct settings *settings, __u32 now, struct scratch *new)
{
	struct entry *entry = &new->entry;
	__u8 state = packet->key.protocol == IPPROTO_UDP ? FLOW_UDP_NEW :
		     is_opening(packet)                  ? FLOW_SYN_SENT :
							   FLOW_PICKED_UP;
	const struct target *target;
	__u32 chosen;
	int reason;

	new->room = room_find(entry);
	record_fetch(new->room);
	reason = select_served(packet, service, settings, &chosen);
	if (reason)
		return reason;
	target = bpf_map_lookup_elem(&targets, &chosen);
	if (!target || target->family != packet->family)
		return REASON_NO_TARGET;
	entry_aim(entry, chosen, target);
	if (HOOK_MAY_LEAVE && leaves_to_target(context, packet, new, settings, now))
		return OPEN_LEFT;
	if (settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS) && state != FLOW_PICKED_UP)
		reason = limit_refuses(entry, now);
	if (reason)
		return reason;
	low24_put(entry->flow.proxy, service->proxy);
	switch (half_open_enter(new, state, settings, now)) {
	case ENTERED_NEW:
		return OPEN_ON;
	case ENTERED_KNOWN:
		return half_open_resume(packet, entry, chosen, now);
	case ENTERED_TAKEN:
		return may_move(packet, entry) ? OPEN_ELSEWHERE + REASON_REPLY_TAKEN : REASON_REPLY_TAKEN;
	default:
		return REASON_NO_ROOM;
	}
}

#endif
