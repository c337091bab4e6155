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

#define TARGET_COOKIE_SECONDS 125 /* Linux accepts a SYN cookie for up to 120 s; this adds a margin */
#define FIN_WAIT_SECONDS 55 /* a target keeps its socket at least this long after its FIN (Linux's default is 60 s) */

/*
 * After taking over a peer's flow, this node sends a probe to check that the target still has the connection. The
 * answer may be routed to another node, so this node waits for at most 1/10 s.
 */
#define GUARD_TIMEOUT_DIVISOR 10

/*
 * After the handshake, a flow with a PROXY header stores two values in flow.answered:
 *
 * - GUARD_FIN_AGE: 1 + the flow's age in seconds when the target sent its FIN; 0 if unknown.
 * - GUARD_FIN_TRUSTED: set if Weir can recognize the target's ACK of the client's FIN. That normally requires
 *   the FIN's sequence number; see guard_note_client_fin().
 */
#define GUARD_FIN_AGE 0x7f
#define GUARD_FIN_TRUSTED 0x80

static __always_inline __u32 age_seconds(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) / settings->hz;
}

/* Whether the target may already have closed its socket for this connection, judging by the FINs seen so far. */
static __always_inline bool may_be_closed(const struct flow *flow, bool has_data, bool has_fin, __u32 age)
{
	/*
	 * A "guest" is a flow that was opened while the table was full. A guest does not record when the target sent
	 * its FIN, so measure FIN_WAIT_SECONDS from the start of the flow.
	 */
	if (flow->state == FLOW_GUEST_CLOSING)
		return has_data && (flow->flags & FLOW_FIN_CLIENT || age >= FIN_WAIT_SECONDS);
	if (!(flow->flags & FLOW_FIN_TARGET))
		return false;
	/*
	 * If both ends have sent a FIN, the target's socket may be gone in three cases:
	 * - The target has acknowledged the client's FIN, which completes the close (FLOW_CLOSED_BY_TARGET).
	 * - The data path may have missed the target's ACK of that FIN (GUARD_FIN_TRUSTED is not set).
	 * - The client has sent a new SYN from the same port, which ends the target's TIME-WAIT (FLOW_REOPENING).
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

	if (!packet || !flow || packet->tcp_flags & TCP_RST)
		return false;
	if (flow->flags & FLOW_RESET || (packet->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN)
		return true;
	tcp = tcp_header(context, packet);
	return may_be_closed(flow, !tcp || may_have_data(packet, tcp), packet->tcp_flags & TCP_FIN,
			     age_seconds(flow, settings));
}

/*
 * Updates GUARD_FIN_TRUSTED when the client sends a FIN. The flag means that Weir can recognize the target's ACK of
 * that FIN.
 *
 * Call this function before setting FLOW_FIN_CLIENT on the flow.
 */
static __always_inline void guard_note_client_fin(hook_context *context, const struct packet *packet, struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);
	const bool is_known = tcp && !is_spliced(flow) && !(packet->flags & PACKET_FIRST_FRAGMENT);

	if (!(flow->flags & FLOW_FIN_CLIENT)) {
		/*
		 * This is the client's first FIN. Weir can recognize the target's ACK of this FIN in two cases: the
		 * FIN's sequence number is known, or the target has already sent its own FIN.
		 */
		if (is_known || flow->flags & FLOW_FIN_TARGET)
			flow->answered |= GUARD_FIN_TRUSTED;
	} else if (!is_spliced(flow) && (!is_known || bpf_ntohl(tcp->seq) + tcp_payload_length(packet, tcp) + 1 !=
							      flow->fin_acknowledgment)) {
		/*
		 * The client has sent a second FIN, whose sequence number may differ from the first FIN's. Weir
		 * therefore no longer knows which ACK number to expect from the target.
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
 * Whether this node is still waiting for the target to answer a probe. The first call starts the wait.
 *
 * After taking over a PROXY protocol flow from a dead peer, this node probes the target before it forwards the client's
 * packets. The connection may have closed just before the peer died. A forwarded packet could then open a new
 * connection without a PROXY header.
 */
static __always_inline bool shadow_awaits_answer(struct flow_entry *entry, const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	if (age_seconds(flow, settings) >= TARGET_COOKIE_SECONDS)
		return false;
	if (flow->answered)
		return elapsed(flow->seen, jiffies()) <= settings->hz / GUARD_TIMEOUT_DIVISOR;
	/*
	 * Mark the probe as sent. Use the value 1, because may_be_closed() also reads this field as the time of the
	 * target's FIN (GUARD_FIN_AGE). That time is unknown, and 1 means the earliest possible time, which is the safe
	 * assumption.
	 */
	flow->answered = 1;
	flow->seen = jiffies();
	record_write(entry, SHADOWED);
	return true;
}

/*
 * Whether a client's packet must be blocked because it could open a new connection at the target. That connection would
 * get no PROXY header from Weir, so the client could forge one. The flow in scratch->entry is one of these:
 * - FLOW_SHADOWED: a replica of a peer's flow.
 * - FLOW_GUEST: an established flow that is still stored as half open, because the table was full.
 *
 * For FLOW_GUEST, this function also records the client's FIN or RST, which no other code does.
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
		return !(flags & TCP_RST) && shadow_awaits_answer(entry, settings);
	if (flags & (TCP_FIN | TCP_RST)) {
		entry_apply(entry, ON_FLAGS, flags & TCP_RST ? FLOW_RESET : FLOW_FIN_CLIENT);
		record_write(entry, GUESTS);
	}
	return false;
}

#endif
