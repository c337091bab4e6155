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
 * Whether a flow has a plain handshake: its SYN, SYN-ACK and ACK all pass through this host, and only their addresses
 * and ports are rewritten.
 */
static __always_inline bool mode_has_plain_handshake(const struct flow *flow)
{
	return flow->mode == MODE_NAT;
}

/* Whether all flows of a listener have a plain handshake, see mode_has_plain_handshake(). */
static __always_inline bool mode_is_plain_listener(const struct service *service)
{
	return !(service->flags & (SERVICE_SNI | SERVICE_DSR | SERVICE_FULL_NAT | SERVICE_HAIRPIN | SERVICE_PROXY_V1 |
				   SERVICE_PROXY_V2));
}

/* Whether the fast path can handle a listener's SYNs, because they need only a target and a flow record. */
static __always_inline bool mode_has_fast_syn(const struct service *service)
{
	return mode_is_plain_listener(service) || service->flags & SERVICE_DSR;
}

/* Whether a listener with these flags can reach a target. The address families must match, unless a tunnel is used. */
static __always_inline bool mode_reaches(__u32 flags, const struct target *target, __u8 family)
{
	return target && (target->family == family || (flags & SERVICE_TUNNEL && target->family));
}

/* Whether a target's replies can reach this client. "flags" are the listener's flags. */
static __always_inline bool mode_can_answer(__u32 flags, const struct target *target, const __be32 *client)
{
	return nat_can_answer(target, client) || flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN);
}

/*
 * Initializes a new flow's mode to MODE_NAT, which mode_choose() may change later. Records a FIN in the first packet.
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

/* Gives a new flow its listener's mode in the fast path, which supports only NAT and direct server return. */
static __always_inline void mode_choose_fast(hook_context *context, const struct packet *packet, struct flow *flow,
					     const struct service *service, const struct target *target)
{
	if (service->flags & SERVICE_DSR)
		dsr_begin(flow, service, target, tcp_header(context, packet));
}

/*
 * Gives the new flow in scratch->entry its listener's mode. Returns REASON_NONE, or the reason why that is impossible.
 */
__noinline enum reason mode_choose(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	__u32 index = scratch ? scratch->entry.flow.target : 0, flags;
	const struct target *target = bpf_map_lookup_elem(&targets, &index);
	enum reason reason = REASON_NONE;
	const struct tcphdr *tcp;
	struct flow *flow;

	if (!scratch || !settings || !target)
		return REASON_NO_TARGET;
	flow = &scratch->entry.flow;
	flags = scratch->service.flags;
	if (translates_source(flags, target, scratch->entry.addresses.client))
		reason = full_nat_begin(&scratch->entry, &scratch->service, target);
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
	 * A connection that was adopted mid-stream cannot use full NAT or the PROXY protocol. This node does not know
	 * which source port the connection had, or whether its target got the PROXY header.
	 */
	if (is_in(PICKED_UP, flow->state) && (is_full_nat(flow) || flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)))
		return is_expiry_paused(settings, jiffies()) ? REASON_FLOW_PENDING : REASON_CONNECTION_UNKNOWN;
	return reason;
}

/*
 * Whether a client's packet is the RST that answers a SYN challenge (flow/syn_challenge.h). If so, the client's address
 * counts as verified from now on.
 */
__noinline bool mode_accepts_proof(hook_context *context, struct packet *packet)
{
	const struct service *service = packet && packet->tcp_flags & TCP_RST ? listener_find(packet) : NULL;
	const struct tcphdr *tcp = service ? tcp_header(context, packet) : NULL;

	return tcp && service->flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN) &&
	       challenge_accept(&packet->key, bpf_ntohl(tcp->seq));
}

/*
 * Whether a refused SYN of this flow is retried on another target. SNI-routed (spliced) flows are excluded, because the
 * SYN proxy does its own retries.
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
 * Chooses and reserves a source address and port for the new flow in scratch->entry. Returns the reserved slot's
 * position, to be passed to port_publish(), or a negative number on failure.
 */
static __always_inline int mode_reserve_source(hook_context *context, struct scratch *scratch,
					       const struct settings *settings)
{
	const struct tcphdr *tcp = is_udp(&scratch->packet) ? NULL : tcp_header(context, &scratch->packet);

	return port_allocate(scratch, tcp ? bpf_ntohl(tcp->seq) : 0, settings);
}

/* Whether a source port is available for the flow in scratch->entry, or the flow needs none. Reserves nothing. */
static __always_inline bool mode_finds_source(struct scratch *scratch)
{
	return !is_full_nat(&scratch->entry.flow) || port_is_available(scratch);
}

/* Whether the target has yet to acknowledge the flow's PROXY header. If so, hook_track_header() handles the packets. */
static __always_inline bool mode_header_is_pending(const struct flow *flow)
{
	return header_is_pending(flow);
}

/*
 * Whether the flow has delivered its PROXY header. The client must then be kept from opening a second connection, which
 * would have no header; see mode/proxy_guard.h.
 */
static __always_inline bool mode_is_guarded(const struct flow *flow)
{
	return flow->mode & MODE_PROXY && !header_is_pending(flow);
}

/*
 * Whether a client's packet on this confirmed flow could open a connection without a PROXY header. If so, a probe is
 * sent instead of the packet.
 */
static __always_inline bool mode_confirmed_needs_probe(hook_context *context, struct packet *packet, struct flow *flow)
{
	return mode_is_guarded(flow) && may_open_connection(context, packet, flow);
}

/* Like mode_confirmed_needs_probe(), but for the half-open or replicated flow in scratch->entry. */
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
 * Whether a flow can serve only one connection, because it has a translated source port or a PROXY header. The next
 * connection from the same client port then needs a new flow.
 */
static __always_inline bool mode_is_single_use(const struct flow *flow)
{
	return flow->mode & (MODE_FULL_NAT | MODE_PROXY);
}

/* Whether a client's SYN must open a new flow even though it matches this confirmed flow. */
static __always_inline bool mode_reopens(const struct flow *flow, const struct service *service)
{
	return mode_proxies_handshake(flow) || mode_is_single_use(flow) ||
	       (is_dsr(flow) && flow->flags & FLOW_FIN_CLIENT) ||
	       (service && service->flags & (SERVICE_FULL_NAT | SERVICE_PROXY_V1 | SERVICE_PROXY_V2));
}

/*
 * Whether a packet is only a retransmission. "flow" is the flow that the packet would open, and "opened" is the
 * existing half-open flow.
 */
static __always_inline bool mode_repeats(const struct flow *opened, const struct flow *flow)
{
	if (flow->protocol == IPPROTO_UDP)
		return true;
	return is_in(IN_HANDSHAKE, opened->state) && !((opened->mode ^ flow->mode) & MODE_PROXY) &&
	       (!(flow->mode & MODE_PROXY) || first_sequence(opened) == first_sequence(flow));
}

/*
 * Whether a client's packet on a half-open flow must be dropped, because it could reach another client's earlier
 * connection at the target.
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

/* Applies a client's packet to its half-open flow, and returns whether it confirms the flow. */
static __always_inline bool mode_request_confirms(hook_context *context, const struct packet *packet,
						  struct flow_entry *entry, const struct settings *settings)
{
	if (is_dsr(&entry->flow) && !is_udp(packet))
		return dsr_request_confirms(context, packet, entry, settings);
	return !splice_ignores(packet, &entry->flow, DIRECTION_FORWARD) && !full_nat_outlives_reset(packet, entry) &&
	       nat_request_confirms(context, packet, entry, settings);
}

/* Whether a target's packet would change its half-open flow. */
static __always_inline bool mode_reply_matters(const struct packet *packet, const struct flow *flow,
					       const struct settings *settings)
{
	return nat_reply_matters(packet, flow, settings);
}

/* Applies a reply that has passed the reverse path check to its half-open flow, and returns whether it confirms the flow. */
static __always_inline bool mode_reply_confirms(hook_context *context, const struct packet *packet,
						struct flow_entry *entry, const struct settings *settings)
{
	if (entry->flow.state == FLOW_GUEST)
		full_nat_note_fin(context, packet, &entry->flow, DIRECTION_REPLY, false);
	return !splice_ignores(packet, &entry->flow, DIRECTION_REPLY) &&
	       nat_reply_confirms(context, packet, entry, settings);
}

/*
 * Whether a target's packet acknowledges the client's FIN. This is not tracked for an SNI-routed (spliced) flow,
 * because only a completed handshake can replace such a flow.
 */
static __always_inline bool mode_acknowledges_fin(hook_context *context, const struct packet *packet,
						  const struct flow *flow)
{
	return !is_spliced(flow) && acknowledges_client_fin(context, packet, flow);
}

/* Returns the event and the flags that a FIN or an RST applies to its flow. */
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
