/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The steps of balance() that look up a packet's half-open flow or shadow. A shadow is a replica of a peer's flow. The
 * flow that was found is in scratch->entry.
 *
 * A SYN never matches a shadow, because the SYN may be forged. Instead, the SYN opens a separate half-open flow for the
 * new connection.
 */
#ifndef WEIR_FIND_UNCONFIRMED_H
#define WEIR_FIND_UNCONFIRMED_H

#include "announced_address.h"
#include "deleted.h"
#include "endpoint.h"
#include "flow/direct.h"
#include "flow/shadow.h"
#include "mode/mode.h"
#include "select/members.h"
#include "select/pool.h"

/* Builds the packet's lookup key for this direction in scratch->entry, unless an earlier step has already built it. */
static __always_inline struct flow_entry *packet_key(struct scratch *scratch, enum direction direction)
{
	struct flow_entry *entry = &scratch->entry;

	if (entry->flow.state != FLOW_NONE || entry->direction != direction)
		entry_from_key(entry, scratch->packet.family, &scratch->packet.key, direction);
	return entry;
}

/*
 * Whether the client already has a direct connection to this target (bypassing the VIP) from the same source port. The
 * target cannot tell that connection from the new one. So this function also sets ANSWERED_DIRECT, which sends the
 * client's retransmitted SYN to another target.
 *
 * A flow stays in FLOW_SYN_SENT after an unproven SYN-ACK (flow/unproven.h). The target's data then belongs to the flow.
 */
static __always_inline bool collides_with_direct(hook_context *context, struct packet *packet, struct flow_entry *entry)
{
	if (entry->flow.state != FLOW_SYN_SENT || entry->flow.answered & ANSWERED_UNPROVEN ||
	    packet->flags & PACKET_LATER_FRAGMENT || packet->tcp_flags & (TCP_SYN | TCP_RST) ||
	    !is_direct_reply(context, packet))
		return false;
	if (!(entry->flow.answered & ANSWERED_DIRECT)) {
		entry->flow.answered |= ANSWERED_DIRECT;
		record_write(entry, HALF_OPEN);
	}
	return true;
}

/*
 * Whether another CPU has marked the flow as established since our first lookup.
 *
 * Weir searches the established flows first, and then the half-open flows. If a flow becomes established in between,
 * both searches miss it.
 */
static __always_inline bool was_just_confirmed(struct flow_entry *entry)
{
	return flow_find(entry, entry->direction, CONFIRMED) >= 0;
}

/*
 * Whether to drop a target's reply, so that an upgrade does not break its connection.
 *
 * An upgrade copies all flows to a new table. Weir cannot translate a reply until its flow has been copied. If the
 * reply continued untranslated, its receiver would find no matching socket and answer with an RST.
 */
static __always_inline bool may_await_upgrade(hook_context *context, struct scratch *scratch,
					      const struct settings *settings)
{
	struct packet *packet = &scratch->packet;
	const struct flow_key *key = &packet->key;

	if (!is_expiry_paused(settings, jiffies()))
		return false;
	/* Drop a full NAT reply. It is addressed to this host, so the kernel would answer it with an RST. */
	if (may_be_for_source(settings, key) && is_source_port(bpf_ntohs(key->destination_port), settings) &&
	    !to_listener_port(key) && is_target_host(packet->family, key->source))
		return true;
	/*
	 * At ingress, let a reply to a remote client pass. The egress program will translate it: that program is
	 * upgraded last, and still uses the old flow table.
	 */
	if (!hook_is_egress(packet) && !is_own_address(packet->family, key->destination))
		return false;
	/*
	 * Drop any other TCP reply from a target, because its flow may not have been copied yet. Let RSTs and direct
	 * connections pass.
	 */
	return !is_udp(packet) && !(packet->flags & PACKET_LATER_FRAGMENT) && !(packet->tcp_flags & TCP_RST) &&
	       is_target(packet->family, key->source, key->source_port) && !is_known_direct_reply(context, packet);
}

__noinline enum step find_unconfirmed_reply(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	bool is_direct = false;

	if (!scratch)
		return STEP_DEFER;
	entry = packet_key(scratch, DIRECTION_REPLY);
	if (record_read(entry, DIRECTION_REPLY, HALF_OPEN)) {
		if (mode_hands_over_flow(&scratch->packet, &entry->flow, DIRECTION_REPLY))
			return STEP_HAND_OVER;
		if (!collides_with_direct(context, &scratch->packet, entry))
			return STEP_TRACK_UNCONFIRMED_REPLY;
		is_direct = true;
	}
	if (!is_syn(&scratch->packet) && shadow_read(entry, DIRECTION_REPLY))
		return STEP_TRACK_UNCONFIRMED_REPLY;
	if (!is_direct && was_just_confirmed(entry))
		return STEP_FIND_CONFIRMED;
	if (!is_direct && entry->states & REPLACED && find_deleted(context, scratch))
		return STEP_TRACK_DELETED;
	if (record_read_per_datagram(entry, DIRECTION_REPLY))
		return STEP_TRACK_UNCONFIRMED_REPLY;
	if (may_await_upgrade(context, scratch, settings))
		return refuse(scratch, REASON_FLOW_PENDING);
	return scratch->may_be_request ? STEP_FIND_UNCONFIRMED_REQUEST : refuse(scratch, REASON_NOT_SERVICE);
}

/*
 * Chooses between two flows that match a client's packet, for example because the client has reused its port. Returns
 * true for the half-open flow, and false for the established or replicated flow.
 */
static __always_inline bool belongs_to_half_open_flow(hook_context *context, const struct packet *packet,
						      const struct flow *flow)
{
	if (mode_proxies_handshake(flow) || (packet->tcp_flags & TCP_RST && is_in(IN_HANDSHAKE, flow->state)))
		return true;
	if (flow->state == FLOW_SYN_SENT || flow->state == FLOW_SYN_RECEIVED)
		return mode_completes_handshake(context, packet, flow);
	/*
	 * If the half-open flow was picked up mid-stream, its target is only a guess. The established flow wins then.
	 */
	return !is_in(PICKED_UP, flow->state);
}

/* Looks for a peer's replicated flow that matches a client's packet. Returns STEP_OPEN_FLOW if no such flow applies. */
__noinline enum step find_shadow_of_request(hook_context *context, struct scratch *scratch)
{
	struct flow_entry *shadow;
	struct packet *packet;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	shadow = &scratch->shadow;
	*shadow = scratch->entry;
	if (!record_peek(shadow, DIRECTION_FORWARD, SHADOWED) ||
	    (record_peek(&scratch->entry, DIRECTION_FORWARD, HALF_OPEN) &&
	     belongs_to_half_open_flow(context, packet, &scratch->entry.flow)))
		return STEP_OPEN_FLOW;
	/* If the replica's target is not configured on this node, refuse a TCP packet. For UDP, choose a new target. */
	if (!shadow_resolve_target(shadow))
		return is_udp(packet) ? STEP_OPEN_FLOW : refuse(scratch, REASON_NO_TARGET);
	if (is_udp(packet) && !may_serve(packet, shadow->flow.target, SERVES_DATAGRAMS))
		return STEP_OPEN_FLOW;
	scratch->entry = *shadow;
	return STEP_TRACK_UNCONFIRMED_REQUEST;
}

/*
 * Whether a packet is an RST that answers one of Weir's probes. Probes have the acknowledgment number 0, so that RST has
 * the sequence number 0. So does an RST that refuses a SYN, but that one also has the ACK flag.
 */
static __always_inline bool is_probe_reset(hook_context *context, const struct packet *packet)
{
	const bool is_bare_reset = (packet->tcp_flags & (TCP_RST | TCP_ACK)) == TCP_RST;
	const struct tcphdr *tcp = is_bare_reset ? tcp_header(context, packet) : NULL;

	return tcp && !tcp->seq;
}

/*
 * Handles a non-SYN TCP packet that has no flow. The listener may adopt the connection mid-stream, for example because
 * the connection began on a node that has died.
 */
static __always_inline enum step pick_up(hook_context *context, struct scratch *scratch, const struct service *service)
{
	const struct settings *settings = settings_find();

	if (was_just_confirmed(&scratch->entry))
		return STEP_FIND_CONFIRMED;
	if (find_deleted(context, scratch))
		return STEP_TRACK_DELETED;
	if (!(service->flags & SERVICE_HAS_VIP)) {
		/*
		 * A packet without a flow normally goes to the kernel, which answers with an RST if no socket matches.
		 * During an upgrade, that could reset a live connection whose flow has not been copied to the new table
		 * yet. So drop the packet during an upgrade, unless a local socket matches.
		 */
		bool must_wait = is_expiry_paused(settings, jiffies()) && !has_local_socket(context, &scratch->packet);

		return refuse(scratch, must_wait ? REASON_FLOW_PENDING : REASON_NO_FLOW);
	}
	/* A flow for this RST would capture the replies of a direct connection from the same port (unknown_reply.h). */
	if (is_probe_reset(context, &scratch->packet))
		return refuse(scratch, REASON_FLOW_PENDING);
	/*
	 * During an upgrade, drop the packet rather than guess its target: its flow may not have been copied to the new
	 * table yet, and a wrong target would reset the connection. Listeners that use plain hashing without retries
	 * need no drop, because the hash finds the same target again.
	 */
	if ((is_pooled(service, settings) || service->retries) && is_expiry_paused(settings, jiffies()))
		return refuse(scratch, REASON_FLOW_PENDING);
	return mode_proxies_listener(service) ? refuse(scratch, REASON_CONNECTION_UNKNOWN) : STEP_OPEN_FLOW;
}

/*
 * Handles a client's packet that matches no established flow. The packet may belong to a half-open flow or a peer's
 * flow, or it may start a new one.
 */
__noinline enum step find_unconfirmed_request(hook_context *context, struct scratch *scratch)
{
	const struct service *service;
	const struct packet *packet;
	struct flow_entry *entry;
	bool opens;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	if (packet->tcp_flags & TCP_RST && mode_accepts_proof(context, &scratch->packet))
		return refuse(scratch, REASON_SYN_CHALLENGED);
	service = listener_match(packet);
	if (excludes_destination(service, packet) && !learn_announced_address(context, &scratch->packet))
		service = NULL;
	if (bypasses_listener(context, &scratch->packet, service))
		return refuse(scratch, REASON_LOCAL_TARGET);
	entry = packet_key(scratch, DIRECTION_FORWARD);
	if (!is_syn(packet) && !mode_hands_over_listener(service) && may_have_shadow(entry)) {
		enum step step = find_shadow_of_request(context, scratch);

		if (step != STEP_OPEN_FLOW)
			return step;
		packet_key(scratch, DIRECTION_FORWARD);
	}
	/* A listener without a VIP matches any destination address, so it must exclude broadcast and multicast. */
	if (service && !(service->flags & SERVICE_HAS_VIP) && is_multicast(context, packet))
		return refuse(scratch, REASON_NOT_UNICAST);
	if (mode_hands_over_listener(service))
		return STEP_HAND_OVER;
	opens = is_udp(packet) || is_syn(packet);
	if ((!opens || !service) && record_read(entry, DIRECTION_FORWARD, HALF_OPEN))
		return STEP_TRACK_UNCONFIRMED_REQUEST;
	if (!service)
		return !is_syn(packet) && was_just_confirmed(entry) ? STEP_FIND_CONFIRMED :
								      refuse(scratch, REASON_NOT_SERVICE);
	scratch->service = *service;
	if (service->flags & SERVICE_PER_DATAGRAM)
		return STEP_OPEN_DATAGRAM;
	return opens ? STEP_OPEN_FLOW : pick_up(context, scratch, service);
}

#endif
