/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Destination NAT. A client's packets get the target's address and port as their destination, and replies get the VIP's
 * address and port as their source. Both directions pass through this host, so the data path sees the whole connection
 * and can track its state.
 */
#ifndef WEIR_MODE_NAT_H
#define WEIR_MODE_NAT_H

#include "flow/failure.h"
#include "flow/handshake.h"
#include "flow/unproven.h"
#include "packet/rewrite.h"

/* Whether this target's replies could reach this client without source NAT. */
static __always_inline bool nat_can_answer(const struct target *target, const __be32 *client)
{
	/*
	 * A remote target cannot reply to an address that it considers local. That rules out a client with a loopback
	 * address, and a client with the target's own address.
	 */
	return address_is_loopback(target->family, client) ? address_is_loopback(target->family, target->address) :
							     !same_address(target->address, client);
}

/* Builds the lookup key for a NAT reply, whose source is the target and whose destination is the client. */
static __always_inline void nat_reply_key(struct flow_entry *entry, __u8 family, const struct flow_key *key)
{
	entry_set_client(entry, family, key->protocol, key->destination, key->destination_port);
	entry_set_target(entry, key->source, key->source_port);
}

static __always_inline void nat_rewrite_words(struct rewrite *rewrite, const struct flow *flow, int words,
					      const __be32 *vip, const __be32 *target, enum direction direction)
{
	if (direction == DIRECTION_FORWARD)
		end_rewrite_set(&rewrite->destination, words, vip, flow->vip_port, target, flow->port);
	else
		end_rewrite_set(&rewrite->source, words, target, flow->port, vip, flow->vip_port);
}

static __always_inline void nat_rewrite(struct rewrite *rewrite, const struct flow *flow,
					const struct flow_addresses *addresses, __u8 family, enum direction direction)
{
	if (family == FAMILY_V6)
		nat_rewrite_words(rewrite, flow, 4, addresses->vip, addresses->target, direction);
	else
		nat_rewrite_words(rewrite, flow, 1, &flow->vip, &flow->address, direction);
}

/*
 * Adjusts the NAT rewrite for an ICMP error. An error from the target gets the VIP as its source address. An error from
 * a router keeps the router's address.
 */
static __always_inline void nat_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet,
					     const struct quote *quote)
{
	if (same_address(packet->key.source, quote->key.source))
		return;
	rewrite->source.changes = false;
	rewrite->source.address_delta = 0;
}

/*
 * Remembers a client's FIN on a connection that Weir first saw mid-stream. Such a flow is not established until the
 * target replies, and the FIN must not be lost meanwhile. Returns true if a FIN was recorded.
 */
static __always_inline bool nat_note_early_fin(hook_context *context, const struct packet *packet,
					       struct flow_entry *entry)
{
	if ((packet->tcp_flags & (TCP_FIN | TCP_RST)) != TCP_FIN || !is_in(PICKED_UP, entry->flow.state))
		return false;
	note_client_fin(context, packet, &entry->flow);
	entry_apply(entry, ON_EARLY_FIN, 0);
	return true;
}

/* Handles a client's packet on a half-open flow. Returns true if the flow may now become established. */
static __always_inline bool nat_request_confirms(hook_context *context, const struct packet *packet,
						 struct flow_entry *entry, const struct settings *settings)
{
	const __u8 state = entry->flow.state;

	/* As a defense against floods from random addresses, a UDP client must send at least two packets. */
	if (is_udp(packet))
		return state != FLOW_PER_DATAGRAM && (state != FLOW_UDP_NEW || is_a_second_old(&entry->flow, settings));
	if (nat_note_early_fin(context, packet, entry)) {
		record_write(entry, HALF_OPEN);
		return false;
	}
	if (packet->tcp_flags & TCP_RST) {
		if (state == FLOW_SYN_RECEIVED)
			report_failed_flow(entry, FAILURE_INCOMPLETE, REASON_NONE);
		/* Removing the flow is safe even if the RST is forged: the real client will resend its SYN. */
		if (is_in(IN_HANDSHAKE, state))
			record_remove(entry, HALF_OPEN);
		return false;
	}
	return state == FLOW_GUEST ||
	       (state == FLOW_SYN_RECEIVED && acknowledges_syn_ack(context, packet, &entry->flow));
}

/*
 * Whether a reply would change the state of a half-open flow. The caller must run the reverse path check on such a
 * reply first, because the reply could be forged.
 */
static __always_inline bool nat_reply_changes_state(const struct packet *packet, const struct flow *flow,
						    const struct settings *settings)
{
	if (is_udp(packet))
		return flow->state != FLOW_PER_DATAGRAM &&
		       (flow->state != FLOW_UDP_ANSWERED || is_a_second_old(flow, settings));
	return packet->tcp_flags & (TCP_SYN | TCP_RST) || is_in(PICKED_UP | STATE(FLOW_GUEST), flow->state);
}

static __always_inline void note_refusal(struct flow_entry *entry)
{
	if (is_in(IN_HANDSHAKE, entry->flow.state) && !has_unproven_handshake(&entry->flow)) {
		count_flow_handshake(&entry->flow, HANDSHAKE_REFUSED);
		report_failed_flow(entry, FAILURE_REFUSED, REASON_NONE);
	}
	record_remove(entry, HALF_OPEN);
}

static __always_inline void note_syn_ack(hook_context *context, const struct packet *packet, struct flow_entry *entry)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	if (!tcp || entry->flow.state == FLOW_GUEST)
		return;
	entry->flow.acknowledgment = bpf_ntohl(tcp->seq) + 1;
	entry_note_syn_ack(entry);
	record_write(entry, HALF_OPEN);
}

/* Handles the target's reply on a half-open flow. Returns true if the flow may now become established. */
static __always_inline bool nat_reply_confirms(hook_context *context, const struct packet *packet,
					       struct flow_entry *entry, const struct settings *settings)
{
	const bool is_guest = entry->flow.state == FLOW_GUEST;

	if (is_udp(packet) && (is_guest || is_a_second_old(&entry->flow, settings)))
		return true;
	if (is_udp(packet))
		half_open_change(entry, ON_UDP_REPLY);
	else if (packet->tcp_flags & TCP_RST)
		note_refusal(entry);
	else if (packet->tcp_flags & TCP_SYN)
		note_syn_ack(context, packet, entry);
	else if (packet->tcp_flags & TCP_FIN && is_guest)
		half_open_change(entry, ON_GUEST_FIN);
	else
		/* Data or a plain ACK proves that the target has the connection, even if Weir saw no handshake. */
		return true;
	return false;
}

/*
 * Maps a FIN or an RST to a state machine event and the flow flags to set.
 *
 * acknowledges_fin is true if the target acknowledges the client's FIN in this packet.
 */
static __always_inline struct closing nat_closing(__u8 tcp_flags, enum direction direction, bool acknowledges_fin)
{
	if (direction == DIRECTION_FORWARD)
		return (struct closing){ ON_CLOSE, tcp_flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT };
	if (tcp_flags & TCP_RST)
		return (struct closing){ ON_TARGET_RST, 0 };
	return (struct closing){ ON_CLOSE, FLOW_FIN_TARGET | (acknowledges_fin ? FLOW_CLOSED_BY_TARGET : 0) };
}

#endif
