/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The mode-dependent functions that open, confirm and close flows. See mode.h for an overview. */
#ifndef WEIR_MODE_MODE_LIFECYCLE_H
#define WEIR_MODE_MODE_LIFECYCLE_H

#include "flow/retry.h"
#include "flow/unproven.h"
#include "mode/dsr.h"
#include "mode/full_nat.h"
#include "mode/mode_lookup.h"
#include "mode/nat.h"
#include "mode/proxy_guard.h"
#include "mode/proxy_protocol.h"
#include "mode/splice.h"

/*
 * Whether the fast path can handle this handshake. Anything unusual, such as a refused SYN, needs the slow path.
 * "expected_progress" is the value of flow.answered that the caller expects in NAT and full NAT.
 */
static __always_inline bool mode_has_plain_handshake(const struct flow *flow, __u8 expected_progress)
{
	return !(flow->mode & (MODE_CROSS_FAMILY | MODE_PROXY_V1 | MODE_SPLICED)) &&
	       flow->answered == (is_dsr(flow) ? ANSWERED_UNPROVEN : expected_progress);
}

/* Whether a listener uses only plain NAT, without SNI routing, hairpin or the PROXY protocol. */
static __always_inline bool mode_is_plain_listener(const struct service *service)
{
	return !(service->flags & (SERVICE_SNI | SERVICE_DSR | SERVICE_FULL_NAT | SERVICE_HAIRPIN | SERVICE_PROXY_V1 |
				   SERVICE_PROXY_V2));
}

/* Whether the fast path can select this listener's targets. It supports only the flags listed here. */
static __always_inline bool mode_allows_fast_path(const struct service *service)
{
	return !(service->flags &
		 ~(SERVICE_ROUTES | SERVICE_PERSISTENT | SERVICE_HAS_VIP | SERVICE_SAME_PORT | SERVICE_REJECT |
		   SERVICE_REJECT_UNNAMED | SERVICE_FULL_NAT | SERVICE_DSR | SERVICE_TUNNEL | SERVICE_LOCAL |
		   SERVICE_ROUND_ROBIN | SERVICE_LEAST | SERVICE_STORED | SERVICE_ACCESS | SERVICE_PER_DATAGRAM |
		   SERVICE_LOCAL_CLIENTS | SERVICE_HAIRPIN | SERVICE_PROXY_V1 | SERVICE_PROXY_V2));
}

/* Whether this listener's TCP connections begin with a PROXY header. */
static __always_inline bool mode_sends_header(const struct service *service)
{
	return service->flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2);
}

/*
 * Whether a listener with these flags can send a client's packets to this target. A target of the other address family
 * needs a tunnel or :cross-family.
 */
static __always_inline bool mode_reaches(__u32 flags, const struct target *target, __u8 family)
{
	return target &&
	       (target->family == family || (flags & (SERVICE_TUNNEL | SERVICE_CROSS_FAMILY) && target->family));
}

/* Whether a target's replies can reach this client. "flags" are the listener's flags. */
static __always_inline bool mode_can_answer(__u32 flags, const struct target *target, const __be32 *client)
{
	return nat_can_answer(target, client) || flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN);
}

/*
 * Initializes a new flow as MODE_NAT; mode_choose() may change the mode later. If the flow's first packet is a FIN,
 * records that too.
 */
static __always_inline void mode_begin(hook_context *context, const struct packet *packet, struct flow_entry *entry)
{
	entry->flow.mode = MODE_NAT;
	entry->flow.scales = 0;
	entry->flow.source = SOURCE_NONE;
	entry->flow.source_port = 0;
	if (hook_made_syn())
		splice_begin(&entry->flow);
	nat_note_early_fin(context, packet, entry);
}

/*
 * Sets up full NAT or DSR for a new flow, and returns true on success.
 *
 * Call this only if mode_allows_fast_path() is true and the target is on another host.
 */
static __always_inline bool mode_choose_fast(hook_context *context, const struct packet *packet,
					     struct flow_entry *entry, const struct service *service,
					     const struct target *target)
{
	if (service->flags & SERVICE_FULL_NAT)
		return !full_nat_begin(entry, service, target, false);
	if (service->flags & SERVICE_DSR)
		dsr_begin(&entry->flow, service, target, tcp_header(context, packet));
	/* Leave a client that needs hairpin NAT to the slow path. */
	return !(service->flags & SERVICE_HAIRPIN) || !is_in_network_of(target, entry->addresses.client);
}

/*
 * Sets the forwarding mode of the new flow in scratch->entry from its listener. Returns REASON_NONE, or the reason why
 * the flow cannot use that mode.
 */
__noinline enum reason mode_choose(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	__u32 index = scratch ? scratch->entry.flow.target : 0, flags;
	const struct target *target = bpf_map_lookup_elem(&targets, &index);
	enum reason reason = REASON_NONE;
	const struct tcphdr *tcp;
	struct flow *flow;

	if (!scratch || !target)
		return REASON_NO_TARGET;
	flow = &scratch->entry.flow;
	flags = scratch->service.flags;
	if (translates_source(flags, target, flow->family, scratch->entry.addresses.client))
		reason = full_nat_begin(&scratch->entry, &scratch->service, target, true);
	tcp = is_udp(&scratch->packet) ? NULL : tcp_header(context, &scratch->packet);
	if (flags & SERVICE_DSR) {
		dsr_begin(flow, &scratch->service, target, tcp);
		return REASON_NONE;
	}
	header_begin(flow, flags, tcp);
	/*
	 * Full NAT and the PROXY protocol need state from the handshake, so they cannot pick up a connection
	 * mid-stream.
	 */
	if (is_in(PICKED_UP, flow->state) && (is_full_nat(flow) || flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)))
		return is_expiry_paused(settings, jiffies()) ? REASON_FLOW_PENDING : REASON_CONNECTION_UNKNOWN;
	return reason;
}

/*
 * Whether this packet is a valid answer to a SYN challenge (flow/syn_challenge.h). If so, marks the client's address as
 * verified.
 */
__noinline bool mode_accepts_proof(hook_context *context, struct packet *packet)
{
	const struct service *service = packet && packet->tcp_flags & TCP_RST ? listener_find(packet) : NULL;
	const struct tcphdr *tcp = service ? tcp_header(context, packet) : NULL;

	return tcp && service->flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN) &&
	       challenge_accept(&packet->key, bpf_ntohl(tcp->seq));
}

/*
 * Whether to try another target if the first one refuses the connection. SNI routing does its own retries, so its flows
 * are excluded.
 */
static __always_inline bool mode_may_repeat_syn(const struct flow *flow)
{
	return retries_of(flow) && !is_spliced(flow) && !has_unproven_handshake(flow);
}

/* Whether the flow's client address and port are replaced with an address and port of this host. */
static __always_inline bool mode_translates_source(const struct flow *flow)
{
	return is_full_nat(flow);
}

/*
 * Chooses a NAT source address and port for the new flow in scratch->entry, and reserves them in the port index.
 * Returns the position in the index, which the caller passes to port_publish(), or a negative number on failure.
 */
static __always_inline int mode_reserve_source(hook_context *context, struct scratch *scratch,
					       const struct settings *settings)
{
	const struct tcphdr *tcp = is_udp(&scratch->packet) ? NULL : tcp_header(context, &scratch->packet);

	return port_allocate(scratch, tcp ? bpf_ntohl(tcp->seq) : 0, settings);
}

/* Sets the flow's NAT source port to a candidate, or to 0 on failure. The caller must check that the port is free. */
static __always_inline void mode_guess_source(struct flow_entry *entry, const struct settings *settings)
{
	entry->flow.source_port = bpf_htons(first_source_port(&entry->flow, settings));
	if (is_own_vip(entry))
		entry->flow.source = SOURCE_VIP;
}

/* Sets the NAT source address and port that a new TCP flow would try first in full NAT, without using up the port. */
static __always_inline void mode_peek_source(struct flow_entry *entry, const struct service *service,
					     const struct target *target, const struct settings *settings)
{
	full_nat_begin(entry, service, target, false);
	entry->flow.source_port = bpf_htons(peek_source_port(&entry->flow, settings));
}

/* Returns false if the flow in scratch->entry needs a NAT source port and none is free. Reserves no port. */
static __always_inline bool mode_finds_source(struct scratch *scratch)
{
	return !is_full_nat(&scratch->entry.flow) || port_is_available(scratch);
}

/*
 * Whether the flow is waiting for the target to acknowledge its PROXY header. During this wait, hook_track_header()
 * handles the flow's packets.
 */
static __always_inline bool mode_header_is_pending(const struct flow *flow)
{
	return header_is_pending(flow);
}

/*
 * Whether to guard this flow against forged PROXY headers (mode/proxy_guard.h). Guarding starts once the real header is
 * delivered.
 */
static __always_inline bool mode_is_guarded(const struct flow *flow)
{
	return flow->mode & MODE_PROXY && !header_is_pending(flow);
}

/*
 * Whether Weir must check that the target's socket is still open before it forwards the client's data. This prevents
 * forged PROXY headers; see mode/proxy_guard.h.
 */
static __always_inline bool mode_confirmed_needs_probe(hook_context *context, struct packet *packet, struct flow *flow)
{
	return mode_is_guarded(flow) && may_open_connection(context, packet, flow);
}

/* Whether Weir must check that the target's socket is still open, for a half-open or replicated flow. */
static __always_inline bool mode_unconfirmed_needs_probe(hook_context *context, struct scratch *scratch)
{
	return mode_is_guarded(&scratch->entry.flow) && guard_unconfirmed(context, scratch);
}

/* Records a FIN for the PROXY protocol checks in mode/proxy_guard.h. Call this function before mode_close(). */
static __always_inline void mode_note_fin(hook_context *context, const struct packet *packet, struct flow *flow,
					  enum direction direction)
{
	if (mode_is_guarded(flow) && (packet->tcp_flags & (TCP_FIN | TCP_RST)) == TCP_FIN)
		guard_note_fin(context, (struct packet *)packet, flow, direction);
}

/* Whether the client's segments must be queued until the target acknowledges this flow's PROXY header. */
static __always_inline bool mode_holds_segments(const struct flow *flow)
{
	return header_is_pending(flow) && (flow->answered & (ANSWERED_HEADER | ANSWERED_DELIVERED)) == ANSWERED_HEADER;
}

/* Whether a client that reconnects from the same port needs a new flow record, instead of reusing this one. */
static __always_inline bool mode_is_single_use(const struct flow *flow)
{
	return flow->mode & (MODE_FULL_NAT | MODE_PROXY);
}

/* Whether a client's SYN must open a new flow, although an established flow has the same addresses and ports. */
static __always_inline bool mode_reopens(const struct flow *flow, const struct service *service)
{
	return mode_proxies_handshake(flow) || mode_is_single_use(flow) ||
	       (is_dsr(flow) && flow->flags & FLOW_FIN_CLIENT) ||
	       (service && service->flags & (SERVICE_FULL_NAT | SERVICE_PROXY_V1 | SERVICE_PROXY_V2));
}

/* Whether a new flow duplicates a flow that was already opened, as with a retransmitted SYN. */
static __always_inline bool mode_repeats(const struct flow *opened, const struct flow *flow)
{
	if (flow->protocol == IPPROTO_UDP)
		return true;
	return is_in(IN_HANDSHAKE, opened->state) && !((opened->mode ^ flow->mode) & MODE_PROXY) &&
	       (!(flow->mode & MODE_PROXY) || first_sequence(opened) == first_sequence(flow));
}

/*
 * Whether to drop a client's packet because the target has not yet accepted the new full NAT connection. The target may
 * still have a socket for the NAT port's previous connection, and could deliver the packet to that socket.
 */
static __always_inline bool mode_may_reach_earlier(const struct packet *packet, const struct flow *flow)
{
	return !mode_proxies_handshake(flow) && full_nat_may_reach_earlier(packet, flow);
}

/* Whether a client's packet completes the handshake of this half-open flow. */
static __always_inline bool mode_completes_handshake(hook_context *context, const struct packet *packet,
						     const struct flow *flow)
{
	if (is_dsr(flow))
		return dsr_follows_syn(context, packet, flow);
	return flow->state == FLOW_SYN_RECEIVED && acknowledges_syn_ack(context, packet, flow);
}

/* Updates a half-open flow when a packet from its client arrives. Returns whether the flow is now established. */
__noinline bool mode_request_confirms(hook_context *context, struct packet *packet, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();

	if (!packet || !entry)
		return false;
	if (is_dsr(&entry->flow) && !is_udp(packet))
		return dsr_request_confirms(context, packet, entry, settings);
	track_request_if_unproven(packet, entry);
	return !splice_ignores(packet, &entry->flow, DIRECTION_FORWARD) && !full_nat_outlives_reset(packet, entry) &&
	       nat_request_confirms(context, packet, entry, settings);
}

/* Whether a packet from the target would change the state of its half-open flow. */
static __always_inline bool mode_reply_changes_state(const struct packet *packet, const struct flow *flow,
						     const struct settings *settings)
{
	return nat_reply_changes_state(packet, flow, settings);
}

/*
 * Handles a reply on a half-open flow. Returns true if the flow is now established. The caller must do the reverse path
 * check first.
 */
static __always_inline bool mode_reply_confirms(hook_context *context, const struct packet *packet,
						struct flow_entry *entry, const struct settings *settings)
{
	if (entry->flow.state == FLOW_GUEST)
		full_nat_note_fin(context, packet, &entry->flow, DIRECTION_REPLY, false);
	return !splice_ignores(packet, &entry->flow, DIRECTION_REPLY) &&
	       nat_reply_confirms(context, packet, entry, settings);
}

/*
 * Whether the target's packet acknowledges the client's FIN. Weir uses this to decide when a connection is over, so
 * that the client can reuse its port.
 */
static __always_inline bool mode_acknowledges_fin(hook_context *context, const struct packet *packet,
						  const struct flow *flow)
{
	/* Exclude SNI-routed flows, which only a complete new handshake may replace. */
	return !is_spliced(flow) && acknowledges_client_fin(context, packet, flow);
}

/* Returns the state machine event (such as ON_CLOSE) and the flow flags that result from a FIN or an RST. */
static __always_inline struct closing mode_close(hook_context *context, const struct packet *packet, struct flow *flow,
						 enum direction direction)
{
	bool acknowledges_fin = direction == DIRECTION_REPLY && mode_acknowledges_fin(context, packet, flow);

	if (is_dsr(flow))
		return dsr_closing(packet->tcp_flags);
	if (direction == DIRECTION_FORWARD && !is_spliced(flow))
		note_client_fin(context, packet, flow);
	full_nat_note_fin(context, packet, flow, direction, acknowledges_fin);
	return nat_closing(packet->tcp_flags, direction, acknowledges_fin);
}

#endif
