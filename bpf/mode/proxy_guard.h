/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Prevents forged PROXY headers. Weir sends only one PROXY header for each flow. If a client could open a second
 * connection to the target through the same flow, the target would accept the client's first bytes as the PROXY header.
 *
 * A target with SYN cookies opens a connection for any ACK with a valid cookie, unless it already has a socket for
 * these ports. So once the target has closed its socket, the client could reuse the first connection's cookie. Linux
 * accepts a cookie for two minutes. Checking sequence numbers would not help, because the cookie stays valid if the
 * client shifts its sequence and acknowledgment numbers by the same amount. Instead, a client's packet is forwarded
 * only while the target is certain to still have its socket:
 *
 * - After an RST, the socket may be gone at once. The client's packets are blocked until the target shows that the
 *   socket still exists, by sending a packet at least a second later.
 * - If the client sent its FIN before the target did, the socket may be gone right after the target's FIN (LAST-ACK).
 *   The client's packets with data are blocked.
 * - A minute after the target's FIN, the socket may have timed out (FIN-WAIT-2). From then until the cookie expires,
 *   the client's packets are blocked. FINs without data still pass.
 * - After this node takes over a flow from a peer, the socket's state is unknown. The client's packets are blocked
 *   until the target has had time to answer a probe.
 *
 * A client's RST is never blocked. A blocked packet is replaced with a guard probe. This is an empty SYN-ACK, which the
 * target answers with an ACK or an RST (proxy/segment.h). So a connection survives a forged RST, and a client whose
 * target has closed still gets its RST. No rule can stop a packet that was forwarded just before the target aborts the
 * connection.
 *
 * Guard probes are unrelated to the endpoint probes of flow/probe.h, which user space sends for idle flows.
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
#define GUARD_FIN_AGE 0x7f /* the flow's age in seconds at the target's FIN, plus 1; 0 if unknown */
#define GUARD_FIN_TRUSTED 0x80 /* FLOW_CLOSED_BY_TARGET can be relied on; see guard_note_client_fin() */

static __always_inline __u32 age_seconds(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) / settings->hz;
}

/* Whether the target may already have closed its socket for this connection, judging by the FINs seen so far. */
static __always_inline bool may_be_closed(const struct flow *flow, bool has_data, bool has_fin, __u32 age)
{
	/*
	 * FLOW_GUEST_CLOSING means that the target has sent a FIN, and that the flow is still stored as half open
	 * because the table was full. A half-open flow has no GUARD_* bits, so it needs this simpler test.
	 */
	if (flow->state == FLOW_GUEST_CLOSING)
		return has_data && (flow->flags & FLOW_FIN_CLIENT || age >= FIN_WAIT_SECONDS);
	if (!(flow->flags & FLOW_FIN_TARGET))
		return false;
	/*
	 * After both FINs, the target's socket may be gone if the target has acknowledged the client's FIN
	 * (FLOW_CLOSED_BY_TARGET), or if that flag is unreliable. The socket may also be gone if the client has sent a
	 * new SYN from the same port (FLOW_REOPENING), because a new SYN ends TIME-WAIT.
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
 * Records a client's FIN. Call this function before the FIN is applied to the flow.
 *
 * The data path sets FLOW_CLOSED_BY_TARGET once the target has both sent its FIN and acknowledged the client's FIN.
 * That flag is not always reliable. This function marks it as reliable (GUARD_FIN_TRUSTED) in either of two cases:
 * - All of the client's FINs had the same sequence number, and the flow is not SYN-proxied (spliced).
 * - The target sent its FIN first.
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
	 * Mark the probe as sent by making flow->answered nonzero. The value must be 1, because may_be_closed() also
	 * reads this field as the flow's age at the target's FIN (GUARD_FIN_AGE), and 1 encodes the lowest age.
	 */
	flow->answered = 1;
	flow->seen = jiffies();
	record_write(entry, SHADOWED);
	return true;
}

/*
 * Whether a client's packet must be blocked because it could open a new connection at the target. The flow in
 * scratch->entry is in one of two states:
 * - FLOW_SHADOWED: the flow is a replica of a peer's flow.
 * - FLOW_GUEST: the flow is kept half open because the table was full. No other code records a client's FIN or RST in
 *   this state, so this function does.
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
