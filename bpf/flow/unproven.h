/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Tracks TCP flows whose replies fail the reverse path check (output/reverse_path.h). Such a reply may be real, so the
 * flow gets the long established_timeout. The reply may also be forged, so the flow stays half-open and can be evicted.
 * Otherwise forged replies could fill the flow table.
 *
 * The flow's state does not follow the connection, so these functions record whether the handshake is over, and whether
 * the connection is closing. Retries need that, and so do drains (HalfOpenTargets in Java).
 */
#ifndef WEIR_FLOW_UNPROVEN_H
#define WEIR_FLOW_UNPROVEN_H

#include "flow/record.h"

static __always_inline void store_answered(struct flow_entry *entry, __u8 answered)
{
	if (answered == entry->flow.answered)
		return;
	entry->flow.answered = answered;
	record_write(entry, HALF_OPEN);
}

/* A flow in FLOW_GUEST is left out, because mode/proxy_guard.h gives the bits of flow.answered other meanings there. */
static __always_inline bool is_unproven(const struct flow *flow)
{
	return flow->answered & ANSWERED_UNPROVEN && is_in(IN_HANDSHAKE | PICKED_UP, flow->state);
}

/* Whether the flow's handshake is over, although unproven replies keep the flow in FLOW_SYN_SENT. */
static __always_inline bool has_unproven_handshake(const struct flow *flow)
{
	return (flow->answered & (ANSWERED_UNPROVEN | ANSWERED_AWAITS_ACK)) == ANSWERED_UNPROVEN &&
	       !(flow->mode & MODE_DSR);
}

/* Handles a reply that did not arrive on the target's interface. */
static __always_inline void note_unproven_reply(const struct packet *packet, struct flow_entry *entry)
{
	__u8 answered = entry->flow.answered;

	if (is_udp(packet))
		return;
	if (packet->tcp_flags & TCP_RST)
		answered |= is_unproven(&entry->flow) ? ANSWERED_CLOSING : 0;
	else if (!(answered & ANSWERED_UNPROVEN))
		answered |= ANSWERED_UNPROVEN | (is_in(IN_HANDSHAKE, entry->flow.state) ? ANSWERED_AWAITS_ACK : 0);
	store_answered(entry, answered);
}

/* Handles a client's packet on a half-open flow. Do not call this for direct server return, which has no replies. */
static __always_inline void track_request_if_unproven(const struct packet *packet, struct flow_entry *entry)
{
	__u8 answered = entry->flow.answered;

	if (!is_unproven(&entry->flow))
		return;
	if (packet->tcp_flags & TCP_SYN) {
		/* In NAT, a new connection from the same port reuses the flow. */
		if (is_syn(packet) && has_unproven_handshake(&entry->flow))
			count_flow_handshake(&entry->flow, HANDSHAKE_STARTED);
		answered = (answered & ~ANSWERED_CLOSING) | ANSWERED_AWAITS_ACK;
	} else if (packet->tcp_flags & (TCP_FIN | TCP_RST)) {
		answered |= ANSWERED_CLOSING;
	} else {
		answered &= ~ANSWERED_AWAITS_ACK;
	}
	store_answered(entry, answered);
}

#endif
