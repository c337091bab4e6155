/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The mode-dependent functions that open, confirm and close flows. See mode.h for an overview. */
#ifndef WEIR_MODE_MODE_LIFECYCLE_H
#define WEIR_MODE_MODE_LIFECYCLE_H

#include "flow/retry.h"
#include "mode/dsr.h"
#include "mode/full_nat.h"
#include "mode/mode_lookup.h"
#include "mode/nat.h"
#include "mode/proxy_guard.h"
#include "mode/proxy_protocol.h"
#include "mode/splice.h"

/*
 * Whether this flow's handshake is simple enough for the fast path. The fast path rewrites only addresses and ports. It
 * cannot handle the special cases that flow->answered records, such as a refused SYN.
 */
static __always_inline bool mode_has_plain_handshake(const struct flow *flow)
{
	return !(flow->mode & (MODE_CROSS_FAMILY | MODE_PROXY | MODE_SPLICED)) &&
	       flow->answered == (is_dsr(flow) ? ANSWERED_UNPROVEN : 0);
}

/* Whether a listener uses only plain NAT, without SNI routing, hairpin or the PROXY protocol. */
static __always_inline bool mode_is_plain_listener(const struct service *service)
{
	return !(service->flags & (SERVICE_SNI | SERVICE_DSR | SERVICE_FULL_NAT | SERVICE_HAIRPIN | SERVICE_PROXY_V1 |
				   SERVICE_PROXY_V2));
}

/*
 * Whether the fast path can handle this listener's SYNs. The fast path can only choose a target and a source port, and
 * create a flow record.
 *
 * The mask is an allowlist of listener flags. So any flag that is added in the future uses the slow path by default.
 */
static __always_inline bool mode_has_fast_syn(const struct service *service)
{
	return !(service->flags & ~(SERVICE_ROUTES | SERVICE_PERSISTENT | SERVICE_HAS_VIP | SERVICE_SAME_PORT |
				    SERVICE_REJECT | SERVICE_REJECT_UNNAMED | SERVICE_FULL_NAT | SERVICE_DSR |
				    SERVICE_TUNNEL | SERVICE_LOCAL | SERVICE_ROUND_ROBIN | SERVICE_LEAST |
				    SERVICE_STORED | SERVICE_ACCESS | SERVICE_PER_DATAGRAM | SERVICE_LOCAL_CLIENTS));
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
 * Initializes a new flow as MODE_NAT; mode_choose() may change the mode later. Also records a FIN in the first packet.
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
 * The fast path's version of mode_choose(): sets a new flow's forwarding mode. Returns false on failure.
 *
 * The caller must have checked mode_has_fast_syn(), and that the target is on another host.
 */
static __always_inline bool mode_choose_fast(hook_context *context, const struct packet *packet,
					     struct flow_entry *entry, const struct service *service,
					     const struct target *target)
{
	if (service->flags & SERVICE_FULL_NAT)
		return !full_nat_begin(entry, service, target, false);
	if (service->flags & SERVICE_DSR)
		dsr_begin(&entry->flow, service, target, tcp_header(context, packet));
	return true;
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
	if (tcp && flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)) {
		flow->mode |= flags & SERVICE_PROXY_V1 ? MODE_PROXY_V1 : MODE_PROXY_V2;
		set_first_sequence(flow, bpf_ntohl(tcp->seq) + 1);
	}
	/*
	 * A connection that was adopted mid-stream (this node never saw its SYN) cannot use full NAT or the PROXY
	 * protocol. This node does not know which source NAT port the connection had, or whether the target got the
	 * PROXY header.
	 */
	if (is_in(PICKED_UP, flow->state) && (is_full_nat(flow) || flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)))
		return is_expiry_paused(settings, jiffies()) ? REASON_FLOW_PENDING : REASON_CONNECTION_UNKNOWN;
	return reason;
}

/*
 * Whether a packet proves that the client's address is not forged. If so, marks the address as verified.
 *
 * To ask for proof, Weir answers a SYN with an ACK that carries a secret number (flow/syn_challenge.h). A real client
 * returns the number in an RST.
 */
__noinline bool mode_accepts_proof(hook_context *context, struct packet *packet)
{
	const struct service *service = packet && packet->tcp_flags & TCP_RST ? listener_find(packet) : NULL;
	const struct tcphdr *tcp = service ? tcp_header(context, packet) : NULL;

	return tcp && service->flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN) &&
	       challenge_accept(&packet->key, bpf_ntohl(tcp->seq));
}

/*
 * Whether this flow's SYN is resent to another target if the first target refuses it. Always false for an SNI-routed
 * (spliced) flow, because the SNI handshake proxy does its own retries.
 */
static __always_inline bool mode_may_repeat_syn(const struct flow *flow)
{
	return retries_of(flow) && !is_spliced(flow);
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

/* Gives a full NAT flow a source port, without checking that the port is free. The port is 0 if none was found. */
static __always_inline void mode_guess_source(struct flow_entry *entry, const struct settings *settings)
{
	entry->flow.source_port = bpf_htons(first_source_port(&entry->flow, settings));
	if (is_own_vip(entry))
		entry->flow.source = SOURCE_VIP;
}

/* Returns false if the flow in scratch->entry needs a NAT source port and none is free. Reserves no port. */
static __always_inline bool mode_finds_source(struct scratch *scratch)
{
	return !is_full_nat(&scratch->entry.flow) || port_is_available(scratch);
}

/*
 * Whether the target has not yet acknowledged the flow's PROXY header. Until it has, hook_track_header() handles the
 * flow's packets.
 */
static __always_inline bool mode_header_is_pending(const struct flow *flow)
{
	return header_is_pending(flow);
}

/*
 * Whether the client's packets must pass the checks in mode/proxy_guard.h. This is the case once the flow's PROXY
 * header has been delivered.
 *
 * Weir sends only one header per flow. Without the checks, a client could open a second connection through the same
 * flow, and supply a forged header of its own.
 */
static __always_inline bool mode_is_guarded(const struct flow *flow)
{
	return flow->mode & MODE_PROXY && !header_is_pending(flow);
}

/*
 * Whether to block a client's packet and probe the target first. This applies to confirmed flows that use the PROXY
 * protocol, including closing ones.
 *
 * Weir sends a PROXY header only once per flow. If the target has since closed its socket, it could mistake the packet
 * for the final ACK of a SYN cookie handshake, and open a new connection. That connection would get no header from
 * Weir, so the client could forge one. The probe therefore checks that the original socket is still open. See
 * mode/proxy_guard.h.
 */
static __always_inline bool mode_confirmed_needs_probe(hook_context *context, struct packet *packet, struct flow *flow)
{
	return mode_is_guarded(flow) && may_open_connection(context, packet, flow);
}

/*
 * Whether to send the target a probe in place of the client's packet. Call this only for half-open or replicated flows.
 *
 * A probe is needed if the flow uses the PROXY protocol and the target may have closed its socket. The client's packet
 * could then open a new connection there, with a forged PROXY header. The probe safely tests whether the socket still
 * exists; see mode/proxy_guard.h.
 */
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

/*
 * Whether a new connection from the same client port must get a new flow record instead of reusing this one. This is
 * the case if the flow has a translated source port (full NAT) or a PROXY header.
 */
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

/*
 * Whether a packet that would open a flow is only a retransmission. "opened" is the existing half-open flow, and "flow"
 * is the flow that the packet would open.
 */
static __always_inline bool mode_repeats(const struct flow *opened, const struct flow *flow)
{
	if (flow->protocol == IPPROTO_UDP)
		return true;
	return is_in(IN_HANDSHAKE, opened->state) && !((opened->mode ^ flow->mode) & MODE_PROXY) &&
	       (!(flow->mode & MODE_PROXY) || first_sequence(opened) == first_sequence(flow));
}

/*
 * Whether to drop a client's packet because it could end up in another client's connection.
 *
 * Full NAT reuses source ports. Until the target has sent its SYN-ACK, it may still have an old connection open for
 * this flow's source port. The target could then accept the packet as part of that old connection.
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
static __always_inline bool mode_request_confirms(hook_context *context, const struct packet *packet,
						  struct flow_entry *entry, const struct settings *settings)
{
	if (is_dsr(&entry->flow) && !is_udp(packet))
		return dsr_request_confirms(context, packet, entry, settings);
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
 * Updates a half-open flow for a packet from its target, and returns whether the flow is now established. The packet
 * must have passed the reverse path check.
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
 * Whether a target's packet acknowledges the client's FIN. Weir uses this to detect that a connection has closed, so
 * that a new SYN may replace its flow.
 *
 * Always returns false for an SNI-routed (spliced) flow, because a SYN alone must never replace such a flow. The client
 * must complete a new handshake first.
 */
static __always_inline bool mode_acknowledges_fin(hook_context *context, const struct packet *packet,
						  const struct flow *flow)
{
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
