/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Prevents forged PROXY headers.
 *
 * The attack: Weir sends only one PROXY header for each flow. If a client can open a second connection to the target
 * through the same flow, the target accepts the client's first bytes as the PROXY header. SYN cookies make this
 * possible:
 *
 * 1. The client connects, and the target answers with a SYN cookie.
 * 2. The connection ends, and the target closes its socket.
 * 3. The client resends the ACK of the handshake. Linux accepts the cookie in that ACK for two minutes, and opens a new
 *    connection.
 *
 * Checking sequence numbers would not help, because the client can shift them without invalidating the cookie.
 *
 * The defense: Weir blocks a client's packets, except RSTs, whenever the target's socket may be gone. That is the case:
 *
 * - After an RST. If the target still sends packets a second or more after the RST, Weir stops blocking.
 * - After the client has sent a FIN and the target has followed with its own FIN. The target then closes its socket
 *   without TIME-WAIT. Weir blocks only packets with data.
 * - About a minute after the target's FIN, when the target's FIN-WAIT-2 state times out. Weir blocks packets until the
 *   cookie expires, but lets FINs without data pass.
 * - For a moment after this node takes a flow over from a peer. The peer may not have reported that the flow closed.
 *
 * In place of each blocked packet, Weir sends the target a "guard probe": an empty SYN-ACK (proxy/segment.h). If the
 * target still has the socket, it answers with an ACK, and the connection continues. Otherwise it answers with an RST,
 * which tells the client that the connection is closed. (The keepalive probes in flow/probe.h are unrelated.)
 *
 * If the target uses SYN cookies, the attack may still succeed in these cases:
 *
 * - The target aborts the connection while a forwarded packet is still on its way.
 * - The last IP fragment of a forwarded packet is delayed.
 * - The target's net.ipv4.tcp_fin_timeout is below 60 s.
 * - The two directions of the connection pass through different nodes.
 */
#ifndef WEIR_MODE_PROXY_GUARD_H
#define WEIR_MODE_PROXY_GUARD_H

#include "flow/record.h"
#include "mode/proxy_protocol.h"

#define TARGET_COOKIE_SECONDS 125 /* Linux's maximum SYN cookie lifetime (120 s), plus a margin */
#define FIN_WAIT_SECONDS 55 /* a target keeps its socket at least this long after its FIN (Linux's default is 60 s) */

/*
 * After a failover, Weir waits at most 1/10 s for a target to confirm that a connection is still open. The answer may
 * never come, because it can be routed to another node.
 */
#define GUARD_TIMEOUT_DIVISOR 10

/*
 * After the handshake, a PROXY protocol flow stores two values in flow.answered:
 *
 * - GUARD_FIN_AGE: the flow's age in seconds when the target sent its FIN, plus 1. Zero means unknown.
 * - GUARD_FIN_TRUSTED: set if the client may safely retransmit data after its FIN; see guard_note_client_fin().
 */
#define GUARD_FIN_AGE 0x7f
#define GUARD_FIN_TRUSTED 0x80
/*
 * The value of flow.answered while a replicated flow waits for its target's confirmation. Keep it low, because
 * may_be_closed() also reads it as a GUARD_FIN_AGE.
 */
#define GUARD_WAITING 1

static __always_inline __u32 age_seconds(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) / settings->hz;
}

/* Whether the target may already have closed its socket for this connection, judging by the FINs seen so far. */
static __always_inline bool may_be_closed(const struct flow *flow, bool has_data, bool has_fin, __u32 age)
{
	/*
	 * This state does not record when the target sent its FIN. Assume the worst case: that the target's FIN-WAIT
	 * timer has been running since the flow began.
	 */
	if (flow->state == FLOW_GUEST_CLOSING)
		return has_data && (flow->flags & FLOW_FIN_CLIENT || age >= FIN_WAIT_SECONDS);
	if (!(flow->flags & FLOW_FIN_TARGET))
		return false;
	/*
	 * Once both ends have sent a FIN, assume that the target's socket is gone in any of these cases:
	 * - GUARD_FIN_TRUSTED is clear: Weir has no way to see when the socket closes.
	 * - FLOW_CLOSED_BY_TARGET: Weir has seen the target finish closing.
	 * - FLOW_REOPENING: the client has sent a new SYN, which can end the socket's TIME-WAIT state early.
	 */
	if (has_data && flow->flags & FLOW_FIN_CLIENT &&
	    (!(flow->answered & GUARD_FIN_TRUSTED) || flow->flags & (FLOW_CLOSED_BY_TARGET | FLOW_REOPENING)))
		return true;
	return (has_data || !has_fin) && age >= (__u32)(flow->answered & GUARD_FIN_AGE) + FIN_WAIT_SECONDS &&
	       age < TARGET_COOKIE_SECONDS;
}

/*
 * Whether a client's packet could open a new connection at the target.
 *
 * Keep this function free of side effects, because it can run twice for one packet: first in XDP, then in TC.
 */
__noinline bool may_open_connection(hook_context *context, struct packet *packet, struct flow *flow)
{
	const struct settings *settings = settings_find();
	const struct tcphdr *tcp;

	if (!packet || !flow || packet->tcp_flags & TCP_RST)
		return false;
	if (flow->flags & FLOW_RESET || (packet->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN)
		return true;
	tcp = tcp_header(context, packet);
	return may_be_closed(flow, !tcp || may_have_data(packet, tcp), packet->tcp_flags & TCP_FIN,
			     age_seconds(flow, settings));
}

/* Handles a client's FIN. Call this before setting FLOW_FIN_CLIENT, or the FIN will look like a retransmission. */
static __always_inline void guard_note_client_fin(hook_context *context, const struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);
	const bool is_known = tcp && !is_spliced(flow) && !(packet->flags & PACKET_FIRST_FRAGMENT);

	if (!(flow->flags & FLOW_FIN_CLIENT)) {
		/*
		 * Decide whether the client may retransmit data after this FIN. The data must never reach a target that
		 * has forgotten the connection. Retransmission is safe in two cases:
		 * - Weir knows the FIN's sequence number, so it will notice the target's final ACK.
		 * - The target closed first, so it keeps the connection in TIME-WAIT.
		 */
		if (is_known || flow->flags & FLOW_FIN_TARGET)
			flow->answered |= GUARD_FIN_TRUSTED;
	} else if (!is_spliced(flow) && (!is_known || bpf_ntohl(tcp->seq) + tcp_payload_length(packet, tcp) + 1 !=
							      flow->fin_acknowledgment)) {
		/*
		 * The client has sent another FIN, perhaps with a different sequence number. Weir no longer knows which
		 * FIN the target will acknowledge, and so cannot detect the end of the connection.
		 */
		flow->answered &= ~GUARD_FIN_TRUSTED;
	}
}

/*
 * Records a FIN from the client or the target of a confirmed flow. may_be_closed() uses this information to decide
 * whether the target may have closed its socket.
 */
__noinline int guard_note_fin(hook_context *context, struct packet *packet, struct flow *flow, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (!packet || !flow)
		return 0;
	if (direction == DIRECTION_FORWARD)
		guard_note_client_fin(context, packet, flow);
	else if (!(flow->answered & GUARD_FIN_AGE))
		flow->answered |= min_u32(age_seconds(flow, settings) + 1, GUARD_FIN_AGE);
	return 0;
}

/*
 * Whether to block the client briefly after a failover. The replicated flow may be stale, so the target first gets time
 * to confirm that the connection is still open. The first call starts the wait.
 */
static __always_inline bool shadow_awaits_reply(struct flow_entry *entry, const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	/* Skip the wait if the target's SYN cookie has expired, because the attack needs a valid cookie. */
	if (age_seconds(flow, settings) >= TARGET_COOKIE_SECONDS)
		return false;
	if (flow->answered)
		return elapsed(flow->seen, jiffies()) <= settings->hz / GUARD_TIMEOUT_DIVISOR;
	flow->answered = GUARD_WAITING;
	flow->seen = jiffies();
	record_write(entry, SHADOWED);
	return true;
}

/*
 * Guards replicated and half-open flows against forged PROXY headers. Returns true if the client's packet must be
 * blocked.
 */
__noinline bool guard_unconfirmed(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct flow_entry *entry;
	__u8 flags;

	if (!scratch)
		return false;
	entry = &scratch->entry;
	flags = scratch->packet.tcp_flags;
	if (may_open_connection(context, &scratch->packet, &entry->flow))
		return true;
	if (entry->flow.state == FLOW_SHADOWED)
		return !(flags & TCP_RST) && shadow_awaits_reply(entry, settings);
	/*
	 * Flows that were admitted while the table was full have no normal TCP state tracking. Record the client's FIN
	 * or RST here instead.
	 */
	if (flags & (TCP_FIN | TCP_RST)) {
		entry_apply(entry, ON_FLAGS, flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT);
		record_write(entry, GUESTS);
	}
	return false;
}

#endif
