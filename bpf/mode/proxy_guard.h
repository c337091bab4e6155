/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Prevents forged PROXY headers. Weir sends only one PROXY header for each flow. If a client could open a second
 * connection to the target through the same flow, the target would accept the client's first bytes as the PROXY header.
 *
 * SYN cookies make such a second connection possible. Once the target has closed its socket, the client can resend the
 * ACK of the first handshake. Linux accepts the cookie in that ACK for two minutes, and opens a new connection.
 * Checking sequence numbers would not help, because the client can shift them without invalidating the cookie.
 *
 * So Weir blocks a client's packets whenever the target's socket may be gone:
 *
 * - After an RST. Blocking ends if the target still sends packets a second or more after the RST.
 * - After the target's FIN, if the client sent its FIN first (LAST-ACK). Packets without data still pass.
 * - From a minute after the target's FIN (the FIN-WAIT-2 timeout) until the cookie expires. FINs without data still
 *   pass.
 * - After this node takes over a flow from a peer, until the target has had time to answer a guard probe.
 *
 * Each blocked packet is replaced with a guard probe, which is an empty SYN-ACK (proxy/segment.h). If the target still
 * has the socket, it answers with an ACK, and the connection continues. Otherwise it answers with an RST, which tells
 * the client that the connection is closed. Guard probes are unrelated to the probes for idle flows in flow/probe.h.
 *
 * A client's RST is never blocked. Some gaps remain. The target may abort the connection while a forwarded packet is
 * still on its way.
 *
 * The guard also cannot stop a packet whose last IP fragment is delayed. It assumes that the target's
 * net.ipv4.tcp_fin_timeout is at least 60 s, and that both directions pass through one node. Turning SYN cookies off on
 * the target closes all of these gaps.
 */
#ifndef WEIR_MODE_PROXY_GUARD_H
#define WEIR_MODE_PROXY_GUARD_H

#include "flow/record.h"
#include "mode/proxy_protocol.h"

#define TARGET_COOKIE_SECONDS 125 /* Linux accepts a SYN cookie for up to 120 s; this adds a margin */
#define FIN_WAIT_SECONDS 55 /* shorter than both Linux's TIME-WAIT and its default net.ipv4.tcp_fin_timeout */

/*
 * When this node takes over a peer's flow, it probes whether the target still has the connection. It waits at most 1/10
 * of a second for the answer, because the answer may be routed to another node and never arrive here.
 */
#define GUARD_TIMEOUT_DIVISOR 10

/* The bits of the field flow.answered, for a flow that has a PROXY header and has completed its handshake. */
#define GUARD_FIN_AGE 0x7f /* 1 + the flow's age in seconds when the target sent its FIN; 0 if unknown */
#define GUARD_FIN_TRUSTED 0x80 /* FLOW_CLOSED_BY_TARGET can be relied on; see guard_note_client_fin() */

static __always_inline __u32 age_seconds(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) / settings->hz;
}

/* Whether the target may already have closed its socket for this connection, judging by the FINs seen so far. */
static __always_inline bool may_be_closed(const struct flow *flow, bool has_data, bool has_fin, __u32 age)
{
	/*
	 * In FLOW_GUEST_CLOSING, the target has sent a FIN. The flow is still stored as half open because the table was
	 * full, so the flow has no GUARD_* bits.
	 */
	if (flow->state == FLOW_GUEST_CLOSING)
		return has_data && (flow->flags & FLOW_FIN_CLIENT || age >= FIN_WAIT_SECONDS);
	if (!(flow->flags & FLOW_FIN_TARGET))
		return false;
	/*
	 * After both FINs, the target's socket may be gone in three cases:
	 * - FLOW_CLOSED_BY_TARGET is set: the target has acknowledged the client's FIN.
	 * - GUARD_FIN_TRUSTED is clear: the data path may have missed that acknowledgment.
	 * - FLOW_REOPENING is set: the client has sent a new SYN from the same port, which ends TIME-WAIT.
	 */
	if (has_data && flow->flags & FLOW_FIN_CLIENT &&
	    (!(flow->answered & GUARD_FIN_TRUSTED) || flow->flags & (FLOW_CLOSED_BY_TARGET | FLOW_REOPENING)))
		return true;
	return (has_data || !has_fin) && age >= (__u32)(flow->answered & GUARD_FIN_AGE) + FIN_WAIT_SECONDS &&
	       age < TARGET_COOKIE_SECONDS;
}

/*
 * Whether a client's packet could open a new connection at the target. This function has no side effects, so the XDP
 * program may call it even for a packet that the TC program will process again.
 */
__noinline bool may_open_connection(hook_context *context, struct packet *packet, struct flow *flow)
{
	const struct settings *settings = settings_find();
	const struct tcphdr *tcp;

	if (!packet || !flow || !settings || packet->tcp_flags & TCP_RST)
		return false;
	if (flow->flags & FLOW_RESET || (packet->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN)
		return true;
	tcp = tcp_header(context, packet);
	return may_be_closed(flow, !tcp || may_have_data(packet, tcp), packet->tcp_flags & TCP_FIN,
			     age_seconds(flow, settings));
}

/*
 * Updates GUARD_FIN_TRUSTED for a client's FIN. Call this function before the FIN is applied to the flow.
 *
 * The bit means that the data path will notice when the target acknowledges this FIN and closes its socket.
 * - The client's first FIN sets the bit if its sequence number is known, or if the target has already sent a FIN.
 * - A repeated FIN clears the bit if its sequence number differs or is unknown. SYN-proxied flows keep the bit.
 */
static __always_inline void guard_note_client_fin(hook_context *context, const struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);
	const bool is_known = tcp && !is_spliced(flow) && !(packet->flags & PACKET_FIRST_FRAGMENT);

	if (!(flow->flags & FLOW_FIN_CLIENT)) {
		if (is_known || flow->flags & FLOW_FIN_TARGET)
			flow->answered |= GUARD_FIN_TRUSTED;
	} else if (!is_spliced(flow) && (!is_known || bpf_ntohl(tcp->seq) + tcp_payload_length(packet, tcp) + 1 !=
							      flow->fin_acknowledgment)) {
		flow->answered &= ~GUARD_FIN_TRUSTED;
	}
}

/* Records a FIN from either end of a confirmed flow in the flow's GUARD_* bits. */
__noinline int guard_note_fin(hook_context *context, struct packet *packet, struct flow *flow, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (!packet || !flow || !settings)
		return 0;
	if (direction == DIRECTION_FORWARD)
		guard_note_client_fin(context, packet, flow);
	else if (!(flow->answered & GUARD_FIN_AGE))
		flow->answered |= min_u32(age_seconds(flow, settings) + 1, GUARD_FIN_AGE);
	return 0;
}

/*
 * Whether to keep blocking the client's packets on a flow that was replicated from a peer. The peer may have died
 * before it could report that the connection had closed. So this node first probes whether the target still has the
 * connection, and blocks the packets briefly while it waits for the answer. The first call starts the wait.
 */
static __always_inline bool shadow_awaits_answer(struct flow_entry *entry, const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	if (age_seconds(flow, settings) >= TARGET_COOKIE_SECONDS)
		return false;
	if (flow->answered)
		return elapsed(flow->seen, jiffies()) <= settings->hz / GUARD_TIMEOUT_DIVISOR;
	/*
	 * Mark the probe as sent by making flow->answered nonzero. Use the lowest value, because may_be_closed() also
	 * reads this field as an age (GUARD_FIN_AGE), and would start blocking later for a higher age.
	 */
	flow->answered = 1;
	flow->seen = jiffies();
	record_write(entry, SHADOWED);
	return true;
}

/*
 * Whether a client's packet must be blocked because it could open a new connection at the target. This function handles
 * two kinds of flow in scratch->entry:
 * - FLOW_SHADOWED: a replica of a peer's flow.
 * - FLOW_GUEST: an established flow that is still stored as half open, because the table was full.
 *
 * For FLOW_GUEST, it also records the client's FIN or RST, which no other code does.
 */
__noinline bool guard_unconfirmed(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	__u8 flags;

	if (!scratch || !settings)
		return false;
	entry = &scratch->entry;
	flags = scratch->packet.tcp_flags;
	if (may_open_connection(context, &scratch->packet, &entry->flow))
		return true;
	if (entry->flow.state == FLOW_SHADOWED)
		return !(flags & TCP_RST) && shadow_awaits_answer(entry, settings);
	if (flags & (TCP_FIN | TCP_RST)) {
		entry_apply(entry, ON_FLAGS, flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT);
		record_write(entry, GUESTS);
	}
	return false;
}

#endif
