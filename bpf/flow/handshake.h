/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Records the sequence numbers of TCP handshakes and FINs, and measures how long handshakes take. This needs a
 * forwarding mode in which both directions of a flow pass through this host.
 */
#ifndef WEIR_FLOW_HANDSHAKE_H
#define WEIR_FLOW_HANDSHAKE_H

#include "flow/record.h"

/* Returns the time in microseconds, never 0. Handshakes are timed with this clock, as jiffies are too coarse. */
static __always_inline __u32 microseconds(void)
{
	return (__u32)(bpf_ktime_get_ns() / 1000) | 1;
}

/* Moves the entry to FLOW_SYN_RECEIVED, and records the time from the SYN to the SYN-ACK. */
static __always_inline void entry_note_syn_ack(struct flow_entry *entry)
{
	if (entry->flow.state == FLOW_SYN_SENT && entry->flow.syn_time)
		entry->flow.handshake = microseconds() - entry->flow.syn_time;
	entry_apply(entry, ON_SYN_ACK, 0);
}

/*
 * Whether a client's packet acknowledges the target's SYN-ACK. With TCP Fast Open, the target may already have sent
 * data, so the packet may also acknowledge up to 64 KiB after the SYN-ACK.
 */
static __always_inline bool acknowledges_syn_ack(hook_context *context, const struct packet *packet,
						 const struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	/* An attacker who guesses the ACK number has only a 1 in 65536 chance of passing this check. */
	return tcp && (packet->tcp_flags & (TCP_ACK | TCP_SYN | TCP_RST)) == TCP_ACK &&
	       bpf_ntohl(tcp->ack_seq) - flow->acknowledgment < 65536;
}

/* If the client's packet has a FIN, stores the ACK number that will acknowledge it. */
static __always_inline void note_client_fin(hook_context *context, const struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	if (tcp && packet->tcp_flags & TCP_FIN)
		flow->fin_acknowledgment = bpf_ntohl(tcp->seq) + tcp_payload_length(packet, tcp) + 1;
}

/*
 * Whether a target's packet acknowledges the client's FIN. Compares only the low 24 bits, for compatibility with flows
 * created by Weir's first release.
 */
static __always_inline bool acknowledges_client_fin(hook_context *context, const struct packet *packet,
						    const struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	return tcp && packet->tcp_flags & TCP_ACK && flow->flags & FLOW_FIN_CLIENT &&
	       !((flow->fin_acknowledgment ^ bpf_ntohl(tcp->ack_seq)) & 0xffffff);
}

/* Whether a flow began at least a second ago. */
static __always_inline bool is_a_second_old(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) >= settings->hz;
}

#endif
