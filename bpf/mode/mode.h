/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Everything that depends on a flow's mode. The pipeline calls only these functions; the table, the choice of a target, expiry,
 * replication and the output are the same for all modes. A mode supplies, in one file:
 *
 * - how a reply finds its record,
 * - when a flow is confirmed and when it is closed,
 * - the rewrite of its packets, which may change both ends,
 * - the rewrite of ICMP errors about it.
 *
 * nat.h, full_nat.h and dsr.h are the ways of forwarding. Two layers go on top of the first two: splice.h for flows whose handshake this host has
 * proxied, and proxy_protocol.h for those whose target is told the client's address.
 */
#ifndef WEIR_MODE_MODE_H
#define WEIR_MODE_MODE_H

#include "flow/retry.h"
#include "mode/dsr.h"
#include "mode/full_nat.h"
#include "mode/nat.h"
#include "mode/proxy_guard.h"
#include "mode/proxy_protocol.h"
#include "mode/splice.h"

/* Finding the record. */

/* Makes the key of a lookup from the key of a packet that travels in this direction, and that has the client's address. */
static __always_inline void mode_plain_key(struct flow_entry *entry, __u8 family, const struct flow_key *key,
					   enum direction direction, const struct settings *settings)
{
	if (direction == DIRECTION_FORWARD) {
		entry_set_client(entry, family, key->protocol, key->source, key->source_port);
		entry_set_vip(entry, key->destination, key->destination_port);
	} else {
		nat_reply_key(entry, family, key);
	}
	entry->direction = direction;
	entry_locate(entry, settings);
}

/* The same for any packet, outside the fast paths. */
__noinline int entry_from_key(struct flow_entry *entry, __u32 family, struct flow_key *key, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (!entry || !key || !settings)
		return 0;
	if (direction == DIRECTION_REPLY && may_be_for_source(settings, key) &&
	    full_nat_reply_key(entry, family, key)) {
		entry->direction = direction;
		entry_locate(entry, settings);
	} else {
		mode_plain_key(entry, family, key, direction, settings);
	}
	return 0;
}

/* Proxied handshakes. */

/* Whether the client of this flow made its handshake with this host, so that its SYN never passed. */
static __always_inline bool mode_proxies_handshake(const struct flow *flow)
{
	return is_spliced(flow);
}

/* Whether this host answers the SYNs for a listener. Such a listener cannot pick connections up. */
static __always_inline bool mode_proxies_listener(const struct service *service)
{
	return service && service->flags & SERVICE_SNI;
}

/* Whether a listener's packets without a confirmed flow must be handed over to weir_hello. */
static __always_inline bool mode_hands_over_listener(const struct service *service)
{
	return !hook_proxies_handshakes() && mode_proxies_listener(service);
}

/* Whether a packet of a half-open flow must be handed over to weir_hello. This also holds if the listener has changed since. */
static __always_inline bool mode_hands_over_flow(const struct packet *packet, const struct flow *flow,
						 enum direction direction)
{
	return !hook_proxies_handshakes() &&
	       (is_binding(flow) || (is_spliced(flow) && direction == DIRECTION_FORWARD && is_syn(packet)));
}

/* Opening, confirming and closing. */

/* Whether a flow's handshake is a SYN, a SYN-ACK and an ACK that all pass here, and only get their addresses and ports changed. */
static __always_inline bool mode_has_plain_handshake(const struct flow *flow)
{
	return flow->mode == MODE_NAT;
}

/* Whether all flows of a listener have such a handshake. */
static __always_inline bool mode_is_plain_listener(const struct service *service)
{
	return !(service->flags & (SERVICE_SNI | SERVICE_DSR | SERVICE_FULL_NAT | SERVICE_HAIRPIN | SERVICE_PROXY_V1 |
				   SERVICE_PROXY_V2));
}

/* Whether the SYNs of a listener need no more than a target and a record. */
static __always_inline bool mode_has_fast_syn(const struct service *service)
{
	return mode_is_plain_listener(service) || service->flags & SERVICE_DSR;
}

/* Whether a listener with these flags can send a packet of this family to a target. */
static __always_inline bool mode_reaches(__u32 flags, const struct target *target, __u8 family)
{
	return target && (target->family == family || (flags & SERVICE_TUNNEL && target->family));
}

/* Whether a target's packets can reach a client of a listener with these flags. */
static __always_inline bool mode_can_answer(__u32 flags, const struct target *target, const __be32 *client)
{
	return nat_can_answer(target, client) ||
	       (flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN) &&
		(!address_is_loopback(target->family, client) || !is_on_this_host((struct target *)target)));
}

/* Begins a new flow in MODE_NAT, and applies its first packet to it. */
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

/* mode_choose() for the fast path. */
static __always_inline void mode_choose_fast(hook_context *context, const struct packet *packet, struct flow *flow,
					     const struct service *service, const struct target *target)
{
	if (service->flags & SERVICE_DSR)
		dsr_begin(flow, service, target, tcp_header(context, packet));
}

/* Gives the new flow in scratch->entry the mode of its listener. Returns the reason if it cannot begin in that mode. */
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
	/* Nobody can guess the source port of a connection that began elsewhere, or know that its target has the header. */
	if (is_in(PICKED_UP, flow->state) && (is_full_nat(flow) || flags & (SERVICE_PROXY_V1 | SERVICE_PROXY_V2)))
		return is_expiry_paused(settings, jiffies()) ? REASON_FLOW_PENDING : REASON_CONNECTION_UNKNOWN;
	return reason;
}

/* Whether a client's packet is the RST that answers a challenge of flow/syn_challenge.h. If so, its address is proven from now on. */
__noinline bool mode_accepts_proof(hook_context *context, struct packet *packet)
{
	const struct service *service = packet && packet->tcp_flags & TCP_RST ? listener_find(packet) : NULL;
	const struct tcphdr *tcp = service ? tcp_header(context, packet) : NULL;

	return tcp && service->flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN) &&
	       challenge_accept(&packet->key, bpf_ntohl(tcp->seq));
}

/* Whether a refusal of this flow's SYN is kept from the client. Delayed binding repeats its own SYN. */
static __always_inline bool mode_may_repeat_syn(const struct flow *flow)
{
	return retries_of(flow) && !is_spliced(flow);
}

/* Whether a flow has a source address and port of this host. */
static __always_inline bool mode_translates_source(const struct flow *flow)
{
	return is_full_nat(flow);
}

/* Chooses them for the new flow in scratch->entry. Returns the position for port_publish(), which is negative if there is none. */
static __always_inline int mode_reserve_source(hook_context *context, struct scratch *scratch,
					       const struct settings *settings)
{
	const struct tcphdr *tcp = is_udp(&scratch->packet) ? NULL : tcp_header(context, &scratch->packet);

	return port_allocate(scratch, tcp ? bpf_ntohl(tcp->seq) : 0, settings);
}

/* Whether mode_reserve_source() would find what the flow in scratch->entry needs. */
static __always_inline bool mode_finds_source(struct scratch *scratch)
{
	return !is_full_nat(&scratch->entry.flow) || port_is_available(scratch);
}

/* Whether the packets of a half-open flow belong to hook_track_header(). */
static __always_inline bool mode_owes_header(const struct flow *flow)
{
	return owes_header(flow);
}

/* Whether a second connection through this flow must be prevented, see mode/proxy_guard.h. */
static __always_inline bool mode_is_guarded(const struct flow *flow)
{
	return flow->mode & MODE_PROXY && !owes_header(flow);
}

/* Whether a guard probe must replace a client's packet of this confirmed flow. */
static __always_inline bool mode_probes_confirmed(hook_context *context, struct packet *packet, struct flow *flow)
{
	return mode_is_guarded(flow) && may_open_connection(context, packet, flow);
}

/* The same for the half-open flow or the shadow in scratch->entry. */
static __always_inline bool mode_probes_unconfirmed(hook_context *context, struct scratch *scratch)
{
	return mode_is_guarded(&scratch->entry.flow) && guard_unconfirmed(context, scratch);
}

/* Notes a FIN before mode_close() applies it to a confirmed flow. */
static __always_inline void mode_note_fin(hook_context *context, const struct packet *packet, struct flow *flow,
					  enum direction direction)
{
	if (mode_is_guarded(flow) && (packet->tcp_flags & (TCP_FIN | TCP_RST)) == TCP_FIN)
		guard_note_fin(context, (struct packet *)packet, flow, direction);
}

/* Whether a client's segments of this half-open flow wait in output/fragment_queue.h. */
static __always_inline bool mode_holds_segments(const struct flow *flow)
{
	return owes_header(flow) && (flow->answered & (ANSWERED_HEADER | ANSWERED_DELIVERED)) == ANSWERED_HEADER;
}

/* Whether a flow has a source port or a PROXY header. Either belongs to one connection, so the next one needs a flow of its own. */
static __always_inline bool mode_is_single_use(const struct flow *flow)
{
	return flow->mode & (MODE_FULL_NAT | MODE_PROXY);
}

/* Whether a client's SYN must open a new flow at this listener, although it has the key of a confirmed one. */
static __always_inline bool mode_reopens(const struct flow *flow, const struct service *service)
{
	return mode_proxies_handshake(flow) || mode_is_single_use(flow) ||
	       (is_dsr(flow) && flow->flags & FLOW_FIN_CLIENT) ||
	       (service && service->flags & (SERVICE_FULL_NAT | SERVICE_PROXY_V1 | SERVICE_PROXY_V2));
}

/* Whether the packet that would open a single-use flow only repeats the one that has opened this half-open flow. */
static __always_inline bool mode_repeats(const struct flow *opened, const struct flow *flow)
{
	if (flow->protocol == IPPROTO_UDP)
		return true;
	return is_in(IN_HANDSHAKE, opened->state) && !((opened->mode ^ flow->mode) & MODE_PROXY) &&
	       (!(flow->mode & MODE_PROXY) || first_sequence(opened) == first_sequence(flow));
}

/* Whether a client's packet must not pass its half-open flow, because it may reach an earlier connection of another client. */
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

/* Whether a target's packet acknowledges the client's FIN. A spliced flow need not know: only a proven handshake replaces it. */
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

/* The rewrite. */

/* A flow's mode without its flags. */
static __always_inline enum flow_mode base_mode(const struct flow *flow)
{
	return flow->mode & (MODE_FULL_NAT | MODE_DSR);
}

/* Fills all of a rewrite but its hop. The addresses are read only for an IPv6 client or target. The fast path passes base_mode() as a constant. */
static __always_inline void mode_rewrite(struct rewrite *rewrite, const struct flow *flow,
					 const struct flow_addresses *addresses, __u8 family, enum direction direction,
					 enum flow_mode way)
{
	*rewrite = (struct rewrite){
		.direction = direction,
		.target = flow->target,
		.proxy = flow_proxy(flow),
		.mode = flow->mode,
		.sequence_offset = flow->sequence_offset,
		.scales = flow->scales,
	};
	if (way == MODE_DSR)
		dsr_rewrite(rewrite, flow, addresses, family);
	else
		nat_rewrite(rewrite, flow, addresses, family, direction);
	if (way == MODE_FULL_NAT)
		full_nat_rewrite(rewrite, flow, addresses, family, direction);
}

/* mode_rewrite() for the flow in scratch->entry. */
__noinline int mode_rewrite_entry(struct scratch *scratch, enum direction direction)
{
	const struct flow_entry *entry = scratch ? &scratch->entry : NULL;

	if (entry)
		mode_rewrite(&scratch->rewrite, &entry->flow, &entry->addresses, entry->flow.family, direction,
			     base_mode(&entry->flow));
	return 0;
}

/* A number that depends on everything that mode_rewrite() has read, for flow_is_unchanged(). */
static __always_inline __u32 rewrite_dependency(const struct rewrite *rewrite)
{
	return rewrite_address_delta(rewrite) + rewrite_port_delta(rewrite) + rewrite->target + rewrite->mode +
	       rewrite->sequence_offset + rewrite->scales + address_word(rewrite->destination.address) +
	       rewrite->tunnel.port + rewrite->tunnel.family + rewrite->tunnel.source;
}

/* Erases the options that a SYN must not have. With Fast Open, a client would put data where the PROXY header belongs. */
static __always_inline __u32 mode_translate_syn(hook_context *context, const struct packet *packet, __u8 mode)
{
	__u32 delta = mode & MODE_NO_TIMESTAMPS ? option_erase(context, packet->transport, OPTION_TIMESTAMPS) : 0;

	if (hook_sends_headers() && mode & MODE_PROXY)
		delta += option_erase(context, packet->transport, OPTION_FAST_OPEN) +
			 option_erase(context, packet->transport, OPTION_EXPERIMENT);
	return delta;
}

/* Changes what the mode changes in a packet besides addresses and ports, and returns the checksum's delta. */
__noinline int mode_translate(hook_context *context, struct scratch *scratch)
{
	__u32 delta;

	if (!scratch || scratch->rewrite.mode == MODE_NAT)
		return 0;
	delta = scratch->rewrite.mode & MODE_SPLICED ? splice_packet(context, &scratch->packet, &scratch->rewrite) : 0;
	if (is_syn(&scratch->packet))
		delta += mode_translate_syn(context, &scratch->packet, scratch->rewrite.mode);
	return hook_sends_headers() ? delta + header_shift_packet(context, &scratch->packet, &scratch->rewrite) : delta;
}

/* The same for the fast path. Returns false, and has changed nothing, if the packet needs mode_translate(). */
static __always_inline bool mode_translate_fast(hook_context *context, const struct packet *packet,
						const struct rewrite *rewrite, __u32 *delta)
{
	const bool forward = rewrite->direction == DIRECTION_FORWARD;
	struct tcphdr *tcp;

	if (!(rewrite->mode & MODE_SPLICED))
		return true;
	tcp = tcp_header(context, packet);
	if (!tcp || (forward && tcp->doff * 4 > sizeof(*tcp))) /* the options may have SACK blocks */
		return false;
	*delta = splice_header(tcp, rewrite, forward);
	return true;
}

/* Whether the packets of a flow in this mode keep their addresses. */
static __always_inline bool mode_keeps_addresses(__u8 mode)
{
	return mode & MODE_DSR;
}

/* Makes such a packet ready for a hop. */
static __always_inline bool mode_forward_fast(hook_context *context, const struct packet *packet,
					      const struct rewrite *rewrite, const struct hop *hop)
{
	return dsr_forward(context, packet, rewrite, hop);
}

/* The same for the packet in the scratch memory, and its rewrite's hop. */
__noinline bool mode_forward(hook_context *context, struct scratch *scratch)
{
	return scratch && dsr_forward(context, &scratch->packet, &scratch->rewrite, &scratch->rewrite.hop);
}

/* Applies scratch->rewrite to the packet. If it is routed, it also gets the MACs of the hop. False: it must not leave. */
static __always_inline bool mode_apply(hook_context *context, struct scratch *scratch, bool routed)
{
	if (mode_keeps_addresses(scratch->rewrite.mode))
		return !routed || mode_forward(context, scratch);
	return rewrite_packet(context, &scratch->packet, &scratch->rewrite, routed ? &scratch->rewrite.hop : NULL,
			      mode_translate(context, scratch));
}

/* ICMP errors. */

/* mode_rewrite_entry() for an error about a flow that is not confirmed. Before the SYN-ACK it can only quote the SYN. */
static __always_inline void mode_rewrite_quoted(struct scratch *scratch, enum direction direction)
{
	mode_rewrite_entry(scratch, direction);
	if (scratch->entry.flow.state == FLOW_SYN_SENT)
		scratch->rewrite.header_shift = header_length(&scratch->entry);
}

/* Whether this path MTU may be reported to the flow's target, or else to its client. */
static __always_inline bool mode_may_report_mtu(const struct rewrite *rewrite, bool to_target, __u32 mtu)
{
	return !to_target || !(rewrite->mode & MODE_FULL_NAT) || mtu >= SHARED_MTU_MIN;
}

/* Whether an error about a connection without a record can still be sent to its target, because the hash names that. */
static __always_inline bool mode_needs_no_record(const struct service *service)
{
	return service && service->flags & SERVICE_DSR;
}

/* The same as mode_translate() for the packet that an error quotes. */
static __always_inline __u32 mode_translate_quote(hook_context *context, const struct quote *quote,
						  const struct rewrite *rewrite)
{
	return (rewrite->mode & MODE_SPLICED ? splice_quote(context, quote, rewrite) : 0) +
	       header_shift_quote(context, quote, rewrite);
}

/* Turns the flow's rewrite into that of the error's own IP header. */
static __always_inline void mode_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet,
					      const struct quote *quote)
{
	if (rewrite->mode & MODE_FULL_NAT)
		full_nat_icmp_rewrite(rewrite, packet);
	else
		nat_icmp_rewrite(rewrite, packet, quote);
}

#endif
