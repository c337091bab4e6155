/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The effect of packets on a half-open flow: what they change, and which of them confirm it. */
#ifndef WEIR_HANDSHAKE_H
#define WEIR_HANDSHAKE_H

#include "flow.h"
#include "half_open.h"
#include "splice.h"

/* What acknowledges the FIN of this packet: the sequence number behind its data, and one more. */
static __always_inline __u32 behind_fin(const struct packet *packet, const struct tcphdr *tcp)
{
	return bpf_ntohl(tcp->seq) + packet->bytes - (packet->transport - packet->network) - tcp->doff * 4 + 1;
}

/* Whether a packet of the target says that it has had the client's FIN. */
static __always_inline bool takes_fin(hook_context *context, const struct packet *packet, const struct flow *flow)
{
	const struct tcphdr *tcp = packet_at(context, packet->transport, sizeof(*tcp));

	/* Earlier versions have noted no more than three bytes. */
	return tcp && !flow->scales && packet->tcp_flags & TCP_ACK && flow->flags & FLOW_FIN_CLIENT &&
	       !((flow->acknowledgment ^ bpf_ntohl(tcp->ack_seq)) & 0xffffff);
}

/*
 * Notes a FIN of the client, to know whether the target has had it. A spliced flow has its offset there, and need not know: only a
 * proven handshake replaces it.
 */
static __always_inline void note_fin(hook_context *context, const struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = packet_at(context, packet->transport, sizeof(*tcp));

	if (tcp && packet->tcp_flags & TCP_FIN && !flow->scales)
		flow->acknowledgment = behind_fin(packet, tcp);
}

/* Jiffies are too coarse for a handshake, of which many a one takes less than one. Never 0. */
static __always_inline __u32 microseconds(void)
{
	return (__u32)(bpf_ktime_get_ns() / 1000) | 1;
}

/* Notes in the table how far a flow is; *entry itself stays in the state that the packet has found. FLOW_NONE: it is gone. */
static __always_inline void half_open_mark(struct entry *entry, __u8 state, __u32 now)
{
	__u8 found = entry->flow.state;

	entry->flow.state = state;
	record_write(entry, HALF_OPEN, now);
	entry->flow.state = found;
}

/*
 * A client that acknowledges the target's sequence number has seen the SYN-ACK, so its address is its own: a spoofed
 * SYN and ACK pass with a chance of one in 65,536. The window is for data sent with the SYN-ACK (TCP Fast Open).
 */
static __always_inline bool completes_handshake(hook_context *context, const struct packet *packet,
						const struct entry *entry)
{
	const struct tcphdr *tcp = packet_at(context, packet->transport, sizeof(*tcp));

	return tcp && packet->tcp_flags & TCP_ACK && !(packet->tcp_flags & (TCP_SYN | TCP_RST)) &&
	       bpf_ntohl(tcp->ack_seq) - entry->flow.acknowledgment < 65536;
}

/*
 * In UDP, nothing proves that a client's address is real. A flow is confirmed by the client's first datagram after an answer,
 * or by a datagram of either side a second after the first one. So a flood of single datagrams confirms no flow, whether they
 * are answered or not; neither does a single question. An attacker who forges more than that gets only a part of the main
 * table, see confirm(). Flows that are not confirmed are served, too.
 */
static __always_inline bool is_lasting(const struct entry *entry, const struct settings *settings, __u32 now)
{
	return elapsed(entry->flow.created, now) >= settings->hz;
}

/*
 * Whether this packet of the client confirms the flow, and its other effects on the half-open entry. A RST may be forged. It
 * ends a handshake, which the client's next SYN starts again, but not a connection that is a guest.
 */
static __always_inline bool client_confirms(hook_context *context, const struct packet *packet, struct entry *entry,
					    const struct settings *settings, __u32 now)
{
	if (packet->key.protocol == IPPROTO_UDP)
		return entry->flow.state != FLOW_UDP_NEW || is_lasting(entry, settings, now);
	if (packet->tcp_flags & TCP_RST) {
		if (entry->flow.state == FLOW_SYN_SENT || entry->flow.state == FLOW_SYN_RECEIVED)
			half_open_mark(entry, FLOW_NONE, now);
		return false;
	}
	return entry->flow.state == FLOW_GUEST || (entry->flow.state == FLOW_SYN_RECEIVED && !entry->flow.scales &&
						   completes_handshake(context, packet, entry));
}

static __always_inline bool is_picked_up(__u8 state)
{
	return state == FLOW_PICKED_UP || state == FLOW_PICKED_UP_FIN;
}

/*
 * Notes the client's FIN on a connection that was picked up and is not confirmed yet. No other packet will show that the client
 * has closed it.
 */
static __always_inline void note_early_fin(hook_context *context, const struct packet *packet, struct entry *entry,
					   __u32 now)
{
	const struct tcphdr *tcp = packet_at(context, packet->transport, sizeof(*tcp));

	/* FLOW_NONE: this packet made it, and no SYN has FIN. */
	if (!tcp || !(entry->flow.state == FLOW_NONE || is_picked_up(entry->flow.state)))
		return;
	entry->flow.acknowledgment = behind_fin(packet, tcp);
	entry->flow.flags = FLOW_FIN_CLIENT;
	half_open_mark(entry, FLOW_PICKED_UP_FIN, now);
}

/* Whether a packet of the target changes anything about a half-open flow: then it must be the target's. */
static __always_inline bool concerns_handshake(const struct packet *packet, const struct entry *entry,
					       const struct settings *settings, __u32 now)
{
	if (packet->flags & PACKET_LATER_FRAGMENT)
		return false;
	if (packet->key.protocol == IPPROTO_UDP)
		return entry->flow.state != FLOW_UDP_ANSWERED || is_lasting(entry, settings, now);
	return packet->tcp_flags & (TCP_SYN | TCP_RST) || is_picked_up(entry->flow.state) ||
	       entry->flow.state == FLOW_GUEST;
}

static __always_inline bool answer_confirms(struct entry *entry, const struct settings *settings, __u32 now)
{
	if (entry->flow.state == FLOW_GUEST || is_lasting(entry, settings, now))
		return true;
	half_open_mark(entry, FLOW_UDP_ANSWERED, now);
	return false;
}

static __always_inline bool target_confirms(hook_context *context, const struct packet *packet, struct entry *entry,
					    const struct settings *settings, __u32 now)
{
	const struct tcphdr *tcp = packet_at(context, packet->transport, sizeof(*tcp));

	if (packet->key.protocol == IPPROTO_UDP)
		return answer_confirms(entry, settings, now);
	if (packet->tcp_flags & TCP_RST) {
		struct target_counters *counters = counters_of(entry->flow.target);

		if (counters && (entry->flow.state == FLOW_SYN_SENT || entry->flow.state == FLOW_SYN_RECEIVED))
			counters->handshake_resets++;
		half_open_mark(entry, FLOW_NONE, now);
		return false;
	}
	if (packet->tcp_flags & TCP_SYN) {
		if (tcp && entry->flow.state != FLOW_GUEST && !entry->flow.scales) {
			if (entry->flow.state == FLOW_SYN_SENT && entry->flow.created)
				entry->flow.created = microseconds() - entry->flow.created;
			entry->flow.acknowledgment = bpf_ntohl(tcp->seq) + 1;
			half_open_mark(entry, FLOW_SYN_RECEIVED, now);
		}
		return false;
	}
	if (packet->tcp_flags & TCP_FIN && entry->flow.state == FLOW_GUEST) {
		half_open_mark(entry, FLOW_GUEST_CLOSING, now);
		return false;
	}
	return is_picked_up(entry->flow.state) || entry->flow.state == FLOW_GUEST;
}

/*
 * A connection whose target answers through another interface stays half-open, but gets the timeout of an established one.
 * Forging this gains nothing, because such an entry is evicted like any other.
 */
static __always_inline void half_open_answered(const struct packet *packet, struct entry *entry, __u32 now)
{
	if (packet->key.protocol != IPPROTO_TCP || packet->tcp_flags & TCP_RST ||
	    entry->flow.answered & ANSWERED_UNPROVEN)
		return;
	entry->flow.answered |= ANSWERED_UNPROVEN;
	half_open_mark(entry, entry->flow.state, now);
}

#endif
