/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates ICMP errors about flows, so that path MTU discovery and "unreachable" messages work.
 *
 * An ICMP error contains ("quotes") the start of the packet that caused it, and travels in the opposite direction. So
 * its flow is looked up with the quote's source and destination swapped. An error about a client's packet goes to the
 * client, so it is rewritten like a reply. An error about a reply goes to the target, so it is rewritten like a
 * client's packet.
 *
 * An error never changes its flow's state. With direct server return, the error is forwarded to the target unchanged.
 */
#ifndef WEIR_ICMP_ERROR_H
#define WEIR_ICMP_ERROR_H

#include "confirmed.h"
#include "open_flow.h"
#include "output/cross_family_icmp.h"
#include "output/reject.h"
#include "packet/icmp.h"

/* Finds the flow that an ICMP error refers to, and fills in scratch->rewrite. Returns false if no flow matches. */
__noinline bool quote_find_flow(struct scratch *scratch, enum direction direction)
{
	struct flow_entry *entry;
	int id;

	if (!scratch)
		return false;
	entry = &scratch->entry;
	entry_from_key(entry, scratch->packet.family, &scratch->quote.key, direction);
	id = flow_find(entry, direction, CONFIRMED);
	if (id >= 0)
		return confirmed_read(scratch, id, direction);
	if (!record_peek(entry, direction, HALF_OPEN) && !shadow_read(entry, direction) &&
	    !(direction == DIRECTION_REPLY && record_read_per_datagram(entry, direction)))
		return false;
	mode_rewrite_quoted(scratch, direction);
	return true;
}

static __always_inline bool is_too_big(const struct icmp_header *icmp, __u8 family)
{
	return family == FAMILY_V4 ?
		       icmp->type == ICMP_DESTINATION_UNREACHABLE && icmp->code == ICMP_FRAGMENTATION_NEEDED :
		       icmp->type == ICMPV6_PACKET_TOO_BIG;
}

/*
 * Whether an ICMP error may be about one of Weir's tunnel packets, which use IP in IP or UDP. A UDP tunnel packet is
 * recognized by its zero checksum, because all other UDP from this host has a checksum.
 */
static __always_inline bool quotes_tunnel(hook_context *context, const struct quote *quote)
{
	const struct udphdr *udp = packet_at(context, quoted_transport(quote), sizeof(*udp));

	return quote->key.protocol == IPPROTO_IPIP || quote->key.protocol == IPPROTO_IPV6 ||
	       (quote->key.protocol == IPPROTO_UDP && udp && !udp->check);
}

/*
 * Makes the kernel learn a tunnel's path MTU from an ICMP "too big" error.
 *
 * The kernel does not know Weir's tunnels, and would ignore the error. But it accepts errors about ping replies, so
 * make the quoted packet look like a ping reply.
 */
__noinline int learn_tunnel_mtu(hook_context *context, struct packet *packet, struct quote *quote)
{
	const struct icmp_header *icmp = packet ? packet_at(context, packet->transport, sizeof(*icmp)) : NULL;
	__u32 protocol_at, delta;
	__be16 *protocol, *type;
	bool v4;

	if (!icmp || !quote || packet->egress || !is_own_address(packet->family, packet->key.destination))
		return 0;
	v4 = packet->family == FAMILY_V4;
	if (!quotes_tunnel(context, quote) || !is_target_host(packet->family, quote->key.source) ||
	    !is_too_big(icmp, packet->family))
		return 0;
	protocol_at = quote->network + (v4 ? offsetof(struct iphdr, ttl) : offsetof(struct ipv6hdr, nexthdr));
	protocol = packet_at(context, protocol_at, sizeof(*protocol));
	type = packet_at(context, quoted_transport(quote), sizeof(*type));
	if (!protocol || !type)
		return 0;
	delta = (__u16) ~*protocol + (__u16) ~*type;
	*protocol = v4 ? bpf_htons(FRESH_TTL << 8 | IPPROTO_ICMP) : bpf_htons(IPPROTO_ICMPV6 << 8 | FRESH_TTL);
	*type = 0;
	return icmp_fix_checksum(context, packet, delta + *protocol, 0);
}

/*
 * Selects a target for an ICMP error that matches no flow, and fills in scratch->rewrite. This works only for direct
 * server return and :per-datagram listeners, which need no flow to find a target.
 */
static __always_inline bool quote_select_target(hook_context *context, struct scratch *scratch)
{
	const struct service *service;
	struct flow_key error;
	bool is_found = false;

	error = scratch->packet.key;
	scratch->packet.key = scratch->quote.key;
	service = listener_find(&scratch->packet);
	/*
	 * Direct server return can route an ICMP error without a flow record. Hashing the addresses and ports of the
	 * quoted packet gives the connection's target, on any node.
	 */
	if (service && (mode_needs_no_record(service) || service->flags & SERVICE_PER_DATAGRAM)) {
		scratch->service = *service;
		/*
		 * With :per-datagram, we cannot tell which target this ICMP error is for, so load-balance it like a
		 * client's datagram. If the error keeps occurring, it eventually reaches the right target.
		 */
		is_found =
			!assign_target(scratch) &&
			(mode_needs_no_record(service) ? !mode_choose(context, scratch) :
							 record_read_per_datagram(&scratch->entry, DIRECTION_FORWARD));
		mode_rewrite_entry(scratch, DIRECTION_FORWARD);
	}
	scratch->packet.key = error;
	return is_found;
}

/* Whether the ICMP error is a "destination unreachable" for the first packet of a flow. */
static __always_inline bool refuses_opening(hook_context *context, const struct scratch *scratch)
{
	const struct icmp_header *icmp = packet_at(context, scratch->packet.transport, sizeof(*icmp));

	if (!icmp || scratch->rewrite.direction != DIRECTION_REPLY ||
	    !is_in(STATE(FLOW_SYN_SENT) | STATE(FLOW_UDP_NEW) | PER_DATAGRAM, scratch->entry.flow.state) ||
	    has_unproven_handshake(&scratch->entry.flow))
		return false;
	return scratch->packet.family == FAMILY_V4 ?
		       icmp->type == ICMP_DESTINATION_UNREACHABLE && icmp->code != ICMP_FRAGMENTATION_NEEDED :
		       icmp->type == ICMPV6_DESTINATION_UNREACHABLE;
}

/*
 * Reports that a connection failed with ICMP "destination unreachable". The ICMP code determines the kind of failure.
 */
static __always_inline void report_unreachable(hook_context *context, struct scratch *scratch)
{
	const struct icmp_header *icmp = packet_at(context, scratch->packet.transport, sizeof(*icmp));
	__u8 no_neighbour = scratch->packet.family == FAMILY_V4 ? ICMP_HOST_UNREACHABLE : ICMPV6_ADDRESS_UNREACHABLE;
	__u8 code = icmp ? icmp->code : ICMP_PORT_UNREACHABLE;

	/* Do not count "no route" or "host unreachable" as a refusal, because the packet never reached the target. */
	if (code == ICMP_NO_ROUTE)
		report_failed_flow(&scratch->entry, FAILURE_NO_TARGET, REASON_NO_ROUTE);
	else
		report_failed_flow(&scratch->entry, code == no_neighbour ? FAILURE_UNANSWERED : FAILURE_REFUSED,
				   REASON_NONE);
}

/*
 * Whether this ICMP error reports a harmfully small MTU. With full NAT, many clients share one source address, so the
 * target would apply that MTU to all of them.
 */
static __always_inline bool reports_harmful_mtu(hook_context *context, const struct scratch *scratch)
{
	const struct icmp_header *icmp = packet_at(context, scratch->packet.transport, sizeof(*icmp));
	const __u8 family = scratch->packet.family;

	/* The MTU is in icmp->rest. IPv4 uses only the low 16 bits (RFC 1191 section 4). */
	return icmp && is_too_big(icmp, family) &&
	       !mode_may_report_mtu(&scratch->rewrite, scratch->rewrite.direction == DIRECTION_FORWARD,
				    bpf_ntohl(icmp->rest) & (family == FAMILY_V4 ? 0xffff : ~0u));
}

/* Returns the next step for an ICMP error whose flow has been found. */
static __always_inline enum step icmp_apply(hook_context *context, struct scratch *scratch)
{
	if (reports_harmful_mtu(context, scratch))
		return refuse(scratch, REASON_TOO_BIG);
	if (is_translated_elsewhere(context, scratch))
		return refuse(scratch, REASON_ICMP_UNMATCHED);
	if (mode_keeps_addresses(scratch->rewrite.mode) && is_for_own_server(context, &scratch->packet))
		return refuse(scratch, REASON_LOCAL_TARGET);
	if (!refuses_opening(context, scratch))
		return STEP_TRANSLATE;
	if (mode_may_repeat_syn(&scratch->entry.flow))
		return STEP_RETRY;
	report_unreachable(context, scratch);
	return STEP_TRANSLATE;
}

/* Finds the flow that an ICMP error is about. */
static __always_inline enum step icmp_find_flow(hook_context *context, struct scratch *scratch, bool egress)
{
	struct quote *quote;
	enum reason reason;

	if (!scratch)
		return STEP_DEFER;
	quote = &scratch->quote;
	__builtin_memset(quote, 0, sizeof(*quote));
	reason = icmp_is_error(context, &scratch->packet) ? parse_quote(context, &scratch->packet, quote) :
							    REASON_PROTOCOL;
	if (reason && reason != REASON_ICMP_UNMATCHED)
		return refuse(scratch, reason);
	if (!reason && (to_listener_port(&quote->key) || from_target_port(&quote->key)) &&
	    (quote_find_flow(scratch, DIRECTION_REPLY) ||
	     (!egress && (quote_find_flow(scratch, DIRECTION_FORWARD) || quote_select_target(context, scratch)))))
		return icmp_apply(context, scratch);
	learn_tunnel_mtu(context, &scratch->packet, quote);
	return refuse(scratch, REASON_ICMP_UNMATCHED);
}

/* Finds the flow of an ICMP error. Ingress and egress have separate functions to save work for the BPF verifier. */
__noinline enum step icmp_find_at_ingress(hook_context *context, struct scratch *scratch)
{
	return icmp_find_flow(context, scratch, false);
}

__noinline enum step icmp_find_at_egress(hook_context *context, struct scratch *scratch)
{
	return icmp_find_flow(context, scratch, true);
}

/* Rewrites an ICMP error: the quoted packet, the outer IP header and the ICMP checksum. */
static __always_inline bool icmp_rewrite(hook_context *context, struct scratch *scratch, bool routed)
{
	const struct packet *packet = &scratch->packet;
	struct rewrite *rewrite = &scratch->rewrite;
	int delta = quote_rewrite(context, packet, &scratch->quote, rewrite,
				  mode_translate_quote(context, &scratch->quote, rewrite));

	mode_icmp_rewrite(rewrite, packet, &scratch->quote);
	return delta >= 0 &&
	       rewrite_network(context, packet->family, packet->network, &rewrite->source, &rewrite->destination,
			       routed) &&
	       icmp_fix_checksum(context, packet, delta,
				 packet->family == FAMILY_V6 ? rewrite_address_delta(rewrite) : 0);
}

/* Translates an ICMP error. Returns STEP_SEND if the error can be sent. */
__noinline enum step icmp_translate(hook_context *context, struct scratch *scratch)
{
	struct packet *packet;
	enum reason obstacle;
	bool routed;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	if (!packet->egress)
		hop_lookup(context, scratch);
	hop_leave_room(context, scratch);
	obstacle = obstacle_of(context, packet, &scratch->rewrite);
	scratch->obstacle = obstacle;
	if (is_drop(obstacle) || stays_untranslated(obstacle))
		return refuse(scratch, obstacle);
	routed = is_routed(packet, obstacle);
	if (routed && (!pop_vlan_tag(context, packet) || !rewrite_macs(context, &scratch->rewrite.hop)))
		return refuse(scratch, REASON_REWRITE_FAILED);
	if (scratch->rewrite.mode & MODE_CROSS_FAMILY)
		return icmp_change_family(context, scratch) ? STEP_SEND : refuse(scratch, REASON_UNTRANSLATABLE);
	if (mode_keeps_addresses(scratch->rewrite.mode) ? routed && !mode_forward(context, scratch) :
							  !icmp_rewrite(context, scratch, routed))
		return refuse(scratch, REASON_REWRITE_FAILED);
	return STEP_SEND;
}

#endif
