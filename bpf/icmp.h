/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * ICMP errors quote a packet that was translated here. The flow is found by the reversed quote, which is what the answer would
 * have been. Both the error and the quote are translated, so that path MTU discovery and unreachable messages work.
 */
#ifndef WEIR_ICMP_H
#define WEIR_ICMP_H

#include "promote.h"
#include "send.h"

/* RFC 792 and RFC 4443: destination unreachable, time exceeded, parameter problem; ICMPv6 adds packet too big. */
#define ICMP_DESTINATION_UNREACHABLE 3
#define ICMP_TIME_EXCEEDED 11
#define ICMP_PARAMETER_PROBLEM 12
#define ICMPV6_FIRST_ERROR 1
#define ICMPV6_LAST_ERROR 4

static __always_inline bool icmp_is_error(hook_context *context, const struct packet *packet)
{
	const struct icmp_header *icmp = packet_at(context, packet->transport, sizeof(*icmp));

	if (!icmp || packet->flags & PACKET_LATER_FRAGMENT)
		return false;
	if (packet->key.protocol == IPPROTO_ICMP && packet->family == FAMILY_V4)
		return icmp->type == ICMP_DESTINATION_UNREACHABLE || icmp->type == ICMP_TIME_EXCEEDED ||
		       icmp->type == ICMP_PARAMETER_PROBLEM;
	return packet->key.protocol == IPPROTO_ICMPV6 && packet->family == FAMILY_V6 &&
	       icmp->type >= ICMPV6_FIRST_ERROR && icmp->type <= ICMPV6_LAST_ERROR;
}

static __always_inline int quote_ipv4(hook_context *context, struct quote *quote)
{
	struct iphdr *ip = packet_at(context, quote->network, sizeof(*ip));

	if (!ip || ip->version != 4 || ip->ihl < 5)
		return REASON_TRUNCATED;
	if (ip->frag_off & IPV4_FRAGMENT_OFFSET)
		return REASON_ICMP_UNMATCHED;
	quote->key.source[0] = ip->daddr;
	quote->key.destination[0] = ip->saddr;
	quote->key.protocol = ip->protocol;
	quote->transport = quote->network + ip->ihl * 4;
	return REASON_NONE;
}

/* The protocol behind the extension headers of a quoted packet, to which *transport moves, or a negative reason. */
static __always_inline int quote_extensions(hook_context *context, __u16 *transport, int next)
{
	for (int i = 0; i < EXTENSION_HEADERS; i++) {
		const struct ipv6_extension *extension;

		if (next != IPPROTO_HOPOPTS && next != IPPROTO_DSTOPTS && next != IPPROTO_ROUTING &&
		    next != IPPROTO_FRAGMENT)
			break;
		extension = packet_at(context, *transport, sizeof(*extension));
		if (!extension)
			return -REASON_TRUNCATED;
		if (next != IPPROTO_FRAGMENT)
			*transport += ((__u32)extension->length + 1) * 8;
		else if (((const struct ipv6_fragment *)extension)->offset & IPV6_FRAGMENT_OFFSET)
			return -REASON_ICMP_UNMATCHED;
		else
			*transport += sizeof(struct ipv6_fragment);
		next = extension->next;
	}
	return next;
}

static __always_inline int quote_ipv6(hook_context *context, struct quote *quote)
{
	struct ipv6hdr *ip = packet_at(context, quote->network, sizeof(*ip));
	int protocol;

	if (!ip || ip->version != 6)
		return REASON_TRUNCATED;
	__builtin_memcpy(quote->key.source, &ip->daddr, sizeof(quote->key.source));
	__builtin_memcpy(quote->key.destination, &ip->saddr, sizeof(quote->key.destination));
	quote->transport = quote->network + sizeof(*ip);
	protocol = quote_extensions(context, &quote->transport, ip->nexthdr);
	if (protocol < 0)
		return -protocol;
	quote->key.protocol = protocol;
	return REASON_NONE;
}

static __always_inline int quote_parse(hook_context *context, const struct packet *packet, struct quote *quote)
{
	struct udphdr *ports;
	int reason;

	quote->network = packet->transport + sizeof(struct icmp_header);
	reason = packet->family == FAMILY_V4 ? quote_ipv4(context, quote) : quote_ipv6(context, quote);
	if (reason)
		return reason;
	if (quote->key.protocol != IPPROTO_TCP && quote->key.protocol != IPPROTO_UDP)
		return REASON_ICMP_UNMATCHED;
	ports = packet_at(context, quote->transport, sizeof(*ports));
	if (!ports || is_beyond(packet, quote->transport, sizeof(*ports)))
		return REASON_TRUNCATED;
	quote->key.source_port = ports->dest;
	quote->key.destination_port = ports->source;
	/* An error is sent to the source of the quoted packet. Otherwise it is forged. */
	if (!same_address(quote->key.destination, packet->key.destination))
		return REASON_ICMP_UNMATCHED;
	if (!to_listener_port(&quote->key) && !from_target_port(&quote->key))
		return REASON_ICMP_UNMATCHED;
	return REASON_NONE;
}

/* What becomes of the quoted packet's flow's packets, as *rewrite says; nothing about the flow changes. 0: there is no such flow. */
__noinline int quote_find(struct packet *packet, struct flow_key *key, __u32 side, __u32 now)
{
	struct scratch *new = scratch_find();
	const struct flow *flow;
	int place;

	if (!packet || !key || !new)
		return 0;
	entry_describe(&new->entry, packet->family, key, side & BY_TARGET);
	place = flow_find(&new->entry, side, CONFIRMED, now);
	flow = place < 0 ? NULL : flow_at(place);
	if (flow) {
		const struct flow_addresses *addresses = NULL;

		if (packet->family == FAMILY_V6)
			addresses = addresses_at(place);
		rewrite_fill(&new->rewrite, flow, addresses, side);
		return flow_stays(flow, flow_word(&new->entry.flow), new->rewrite.address[0] + new->rewrite.port);
	}
	if (!record_read(&new->entry, side | QUOTED, HALF_OPEN, now) &&
	    (!has_shadows() || shadow_find(&new->entry, key, packet->family, side) != SHADOW_FOUND))
		return 0;
	rewrite_entry(&new->rewrite, &new->entry, side);
	return 1;
}

/* Where the quoted packet's ports stand. Bounded here as well: kernels before 6.2 forget what packet_at() has checked. */
static __always_inline __u32 quoted_transport(const struct quote *quote)
{
	__u32 transport = quote->transport;

	asm volatile("%0 &= 2047" : "+r"(transport));
	return transport;
}

/* The quoted transport checksum, where the quote reaches that far; tells whether it was there. */
static __always_inline bool quote_fix_transport(hook_context *context, const struct packet *packet,
						const struct quote *quote, __u32 delta)
{
	bool udp = quote->key.protocol == IPPROTO_UDP;
	__u32 offset = udp ? offsetof(struct udphdr, check) : offsetof(struct tcphdr, check);
	__sum16 *check = packet_at(context, quoted_transport(quote) + offset, sizeof(*check));

	if (!check || is_beyond(packet, quoted_transport(quote) + offset, sizeof(*check)) || (udp && !*check))
		return false;
	*check = checksum_apply(*check, delta);
	return true;
}

/* The quoted packet travelled in the other direction, so the destination that the flow writes is the source in the quote. */
static __always_inline bool quote_rewrite(hook_context *context, const struct packet *packet, const struct quote *quote,
					  const struct rewrite *rewrite)
{
	bool forward = rewrite->direction == DIRECTION_FORWARD;
	struct packet quoted = { .family = packet->family, .network = quote->network };
	struct udphdr *ports;

	if (!rewrite_network(context, &quoted, !forward, rewrite->address, rewrite->address_delta, false))
		return false;
	ports = packet_at(context, quoted_transport(quote), sizeof(*ports));
	if (!ports)
		return false;
	rewrite_port(ports, !forward, rewrite->port);
	return true;
}

/* A target believes an error only if it quotes a sequence number of its own (RFC 5927 section 4.1). Returns the delta. */
__noinline int quote_splice(hook_context *context, __u32 transport, __u32 offset)
{
	return checksum_fold((__u32)splice_edge(context, transport + offsetof(struct tcphdr, seq), offset));
}

/* pseudo_delta: of what ICMPv6 counts of the outer header. */
static __always_inline bool icmp_fix_checksum(hook_context *context, const struct packet *packet, __u32 delta,
					      __u32 pseudo_delta)
{
	__u32 offset = packet->transport + offsetof(struct icmp_header, checksum);

	if (bpf_l4_csum_replace(context, offset, 0, delta, 0))
		return false;
	if (!pseudo_delta)
		return true;
	if (bpf_l4_csum_replace(context, offset, 0, pseudo_delta, BPF_F_PSEUDO_HDR))
		return false;
	hook_sum_changed(context, pseudo_delta);
	return true;
}

/* Translates the quote and the outer header, and adjusts the ICMP checksum. */
static __always_inline bool icmp_rewrite(hook_context *context, const struct packet *packet, const struct quote *quote,
					 const struct rewrite *rewrite)
{
	bool forward = rewrite->direction == DIRECTION_FORWARD, v6 = packet->family == FAMILY_V6;
	/* An error by a router on the way keeps its own source. */
	bool outer = forward || same_address(packet->key.source, quote->key.source);
	__u32 port_delta = checksum_port_delta(&quote->key, rewrite) +
			   (forward && rewrite->scales ? quote_splice(context, quote->transport, rewrite->offset) : 0);
	__u32 both = rewrite->address_delta + port_delta;
	/* In an IPv4 quote, address and header checksum cancel out. */
	__u32 delta = port_delta + (v6 ? rewrite->address_delta : 0);

	if (!quote_rewrite(context, packet, quote, rewrite))
		return false;
	if (quote_fix_transport(context, packet, quote, both))
		delta += (__u16)~checksum_fold(both);
	if (outer && !rewrite_network(context, packet, forward, rewrite->address, rewrite->address_delta, false))
		return false;
	return icmp_fix_checksum(context, packet, checksum_fold(delta), outer && v6 ? rewrite->address_delta : 0);
}

/* Finds the flow that an ICMP error is about, and the way of the error; or the reason why it goes on untouched. */
__noinline int icmp_find(hook_context *context, struct packet *packet)
{
	struct scratch *new = scratch_find();
	__u32 now = bpf_jiffies64();
	struct quote *quote;
	int reason;

	if (!packet || !new)
		return REASON_PROTOCOL;
	poison(new);
	quote = &new->quote;
	__builtin_memset(quote, 0, sizeof(*quote));
	if (!icmp_is_error(context, packet))
		return REASON_PROTOCOL;
	reason = quote_parse(context, packet, quote);
	if (reason)
		return reason;
	/* The quote is read backwards: what a target would have answered, or a client. */
	return quote_find(packet, &quote->key, BY_TARGET, now) ||
			       (!packet->egress && quote_find(packet, &quote->key, BY_VIP, now)) ?
		       REASON_NONE :
		       REASON_ICMP_UNMATCHED;
}

/* Sends an ICMP error on that is about the flow in the scratch memory. */
__noinline int icmp_send(hook_context *context, struct packet *packet)
{
	struct scratch *new = scratch_find();
	struct rewrite *rewrite;
	int obstacle;

	if (!packet || !new)
		return drop_unwritten();
	rewrite = &new->rewrite;
	if (!packet->egress)
		hop_find(context, packet, rewrite, &rewrite->hop);
	obstacle = obstacle_of(context, packet, rewrite, &rewrite->hop);
	if (is_drop(obstacle) || is_left_alone(obstacle))
		return refuse(obstacle);
	if (is_routed(packet, obstacle)) {
		if (!take_tag_off(context, packet) || !rewrite_macs(context, &rewrite->hop) ||
		    !rewrite_hops(context, packet))
			return drop_unwritten();
	}
	if (!icmp_rewrite(context, packet, &new->quote, rewrite))
		return drop_unwritten();
	return leave(context, packet, rewrite, obstacle);
}

/* An ICMP error about a flow of ours; any other packet that is neither TCP nor UDP. */
static __always_inline int translate_icmp(hook_context *context, struct packet *packet)
{
	int reason = icmp_find(context, packet);

	return reason ? refuse(reason) : icmp_send(context, packet);
}

#endif
