/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Keeps a client from opening a second connection through a flow whose PROXY header was delivered. That connection would begin with
 * the client's own bytes.
 *
 * A target with SYN cookies opens a connection for any ACK with a valid cookie, unless it has a socket for these ports. Linux accepts
 * a cookie for two minutes, and with any sequence number if the acknowledgment number has the same offset. So a check of sequence numbers
 * would not help. Instead, a client's packet passes only while the target must still have its socket:
 *
 *   after                            the socket may be gone          what is held back
 *   an RST                           at once                         all but RSTs, until the target sends again a second later
 *   both FINs, the client's first    at once (LAST-ACK)              data
 *   the target's FIN                 in a minute (FIN-WAIT-2)        all but RSTs and empty FINs, until the cookie has expired
 *   a takeover from a peer           at any time                     all but RSTs, until the target has had time to answer
 *
 * A packet that is held back is replaced with a guard probe: an empty SYN-ACK, which the target answers with an ACK or an RST
 * (proxy/segment.h). So a connection survives a forged RST, and a client whose target has closed still gets its RST. No rule can stop a
 * packet that was forwarded just before the target aborts the connection.
 *
 * Guard probes are unrelated to the endpoint probes of flow/probe.h, which the node's process sends for idle flows.
 */
#ifndef WEIR_MODE_PROXY_GUARD_H
#define WEIR_MODE_PROXY_GUARD_H

#include "flow/record.h"
#include "mode/proxy_protocol.h"

#define TARGET_COOKIE_SECONDS 125 /* Linux: two periods of 60 s */
#define FIN_WAIT_SECONDS 55 /* less than Linux's TIME-WAIT, and than its default of net.ipv4.tcp_fin_timeout */

/* A shadow waits only 1/10 of a second for the answer to a guard probe, because the answer may go to another node. */
#define GUARD_TIMEOUT_DIVISOR 10

/* The bits of flow.answered after a flow with a PROXY header has been confirmed. */
#define GUARD_FIN_AGE 0x7f /* one more than the flow's age in seconds at the target's FIN; 0: not known */
#define GUARD_FIN_TRUSTED 0x80 /* if the target closes last, the flow will get FLOW_CLOSED_BY_TARGET */

static __always_inline __u32 age_seconds(const struct flow *flow, const struct settings *settings)
{
	return elapsed(flow->created, jiffies()) / settings->hz;
}

/*
 * Whether the FINs seen so far mean that the target may already have closed the socket that this client's packet is
 * for.
 */
static __always_inline bool may_be_closed(const struct flow *flow, bool has_data, bool has_fin, __u32 age)
{
	if (flow->state == FLOW_GUEST_CLOSING) /* a guest uses flow.answered for other bits */
		return has_data && (flow->flags & FLOW_FIN_CLIENT || age >= FIN_WAIT_SECONDS);
	if (!(flow->flags & FLOW_FIN_TARGET))
		return false;
	/* With FLOW_REOPENING the socket may be gone too, because a new SYN ends the target's TIME-WAIT. */
	if (has_data && flow->flags & FLOW_FIN_CLIENT &&
	    (!(flow->answered & GUARD_FIN_TRUSTED) || flow->flags & (FLOW_CLOSED_BY_TARGET | FLOW_REOPENING)))
		return true;
	return (has_data || !has_fin) && age >= (__u32)(flow->answered & GUARD_FIN_AGE) + FIN_WAIT_SECONDS &&
	       age < TARGET_COOKIE_SECONDS;
}

/* Whether a client's packet could open a connection at the target. It changes nothing, so XDP can still leave the packet to TC. */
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
 * Records a client's FIN before it changes the confirmed flow. A target that closes last is recognized because its FIN
 * acknowledges the client's FIN. That works only if all of the client's FINs had the same sequence number, and never
 * for a spliced flow. GUARD_FIN_TRUSTED records whether it works for this flow.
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

/* Notes the FIN of either end of a confirmed flow. */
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
 * Whether a shadow is still waiting for the answer to a guard probe. It must wait because the peer may have failed
 * before it could report that the connection closed. The first probe sets flow.answered and flow.seen.
 */
static __always_inline bool shadow_awaits_answer(struct flow_entry *entry, const struct settings *settings)
{
	struct flow *flow = &entry->flow;

	if (age_seconds(flow, settings) >= TARGET_COOKIE_SECONDS)
		return false;
	if (flow->answered)
		return elapsed(flow->seen, jiffies()) <= settings->hz / GUARD_TIMEOUT_DIVISOR;
	flow->answered = 1; /* the lowest GUARD_FIN_AGE, because may_be_closed() reads this too */
	flow->seen = jiffies();
	record_write(entry, SHADOWED);
	return true;
}

/*
 * Like may_open_connection(), for the guest (FLOW_GUEST) or shadow in scratch->entry. Also records the client's FIN or
 * RST on a guest, which only guarded flows need.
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
