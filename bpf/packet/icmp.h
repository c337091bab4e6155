/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Parses and rewrites ICMP errors, including the packet that each error quotes. */
#ifndef WEIR_PACKET_ICMP_H
#define WEIR_PACKET_ICMP_H

#include "packet/parse.h"
#include "packet/rewrite.h"

/* The error types of ICMP (RFC 792) and ICMPv6 (RFC 4443). */
#define ICMP_DESTINATION_UNREACHABLE 3
#define ICMP_TIME_EXCEEDED 11
#define ICMP_PARAMETER_PROBLEM 12
#define ICMPV6_FIRST_ERROR 1
#define ICMPV6_LAST_ERROR 4
#define ICMP_NO_ROUTE 0 /* this code of "destination unreachable" is the same in ICMP and ICMPv6 */
#define ICMP_HOST_UNREACHABLE 1
#define ICMPV6_ADDRESS_UNREACHABLE 3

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

static __always_inline enum reason parse_quoted_ipv4(hook_context *context, struct quote *quote)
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

/*
 * Advances *transport past the IPv6 extension headers of the packet that an ICMP error quotes. Returns the next
 * protocol, or a negated enum reason on failure.
 */
static __always_inline int skip_quoted_extensions(hook_context *context, __u16 *transport, int next)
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

static __always_inline enum reason parse_quoted_ipv6(hook_context *context, struct quote *quote)
{
	struct ipv6hdr *ip = packet_at(context, quote->network, sizeof(*ip));
	int protocol;

	if (!ip || ip->version != 6)
		return REASON_TRUNCATED;
	__builtin_memcpy(quote->key.source, &ip->daddr, sizeof(quote->key.source));
	__builtin_memcpy(quote->key.destination, &ip->saddr, sizeof(quote->key.destination));
	quote->transport = quote->network + sizeof(*ip);
	protocol = skip_quoted_extensions(context, &quote->transport, ip->nexthdr);
	if (protocol < 0)
		return -protocol;
	quote->key.protocol = protocol;
	return REASON_NONE;
}

static __always_inline enum reason parse_quote(hook_context *context, const struct packet *packet, struct quote *quote)
{
	struct udphdr *ports;
	enum reason reason;

	quote->network = packet->transport + sizeof(struct icmp_header);
	reason = packet->family == FAMILY_V4 ? parse_quoted_ipv4(context, quote) : parse_quoted_ipv6(context, quote);
	if (reason)
		return reason;
	if (quote->key.protocol != IPPROTO_TCP && quote->key.protocol != IPPROTO_UDP)
		return REASON_ICMP_UNMATCHED;
	ports = packet_at(context, quote->transport, sizeof(*ports));
	if (!ports || exceeds_ip_length(packet, quote->transport, sizeof(*ports)))
		return REASON_TRUNCATED;
	quote->key.source_port = ports->dest;
	quote->key.destination_port = ports->source;
	/*
	 * A genuine ICMP error is addressed to the sender of the packet that it quotes. (The quoted key is stored
	 * reversed, so its "destination" is that sender.)
	 */
	return same_address(quote->key.destination, packet->key.destination) ? REASON_NONE : REASON_ICMP_UNMATCHED;
}

/*
 * Returns the offset of the TCP or UDP header inside an ICMP error. Before Linux 6.2, the BPF verifier needs the mask
 * below to see that the offset is bounded.
 */
static __always_inline __u32 quoted_transport(const struct quote *quote)
{
	__u32 transport = quote->transport;

	asm volatile("%0 &= 2047" : "+r"(transport));
	return transport;
}

/*
 * Updates the TCP or UDP checksum of the packet embedded in an ICMP error. Returns false if there is no checksum, for
 * example because that packet is truncated.
 */
static __always_inline bool quote_fix_transport(hook_context *context, const struct packet *packet,
						const struct quote *quote, __u32 delta)
{
	bool udp = quote->key.protocol == IPPROTO_UDP;
	__u32 offset = checksum_offset(quote->key.protocol);
	__sum16 *check = packet_at(context, quoted_transport(quote) + offset, sizeof(*check));

	if (!check || exceeds_ip_length(packet, quoted_transport(quote) + offset, sizeof(*check)) || (udp && !*check))
		return false;
	*check = checksum_apply(*check, delta);
	return true;
}

/*
 * Updates the ICMP checksum. "delta" covers changes to the ICMP message itself.
 *
 * An ICMPv6 checksum also includes the outer IP addresses. "pseudo_delta" covers changes to those, and is 0 for IPv4.
 */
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
	hook_update_checksum(context, pseudo_delta);
	return true;
}

/*
 * Applies NAT to the packet inside an ICMP error. Returns the delta for the ICMP checksum, or -1 on failure.
 *
 * "mode_delta" is the checksum delta of the caller's own changes.
 */
static __always_inline int quote_rewrite(hook_context *context, const struct packet *packet, const struct quote *quote,
					 const struct rewrite *rewrite, __u32 mode_delta)
{
	__u32 header_delta = rewrite_port_delta(rewrite) + mode_delta;
	__u32 transport_delta = rewrite_address_delta(rewrite) + header_delta;
	/*
	 * The ICMP checksum covers the quoted packet, so it must reflect the new ports and addresses. IPv4 addresses
	 * are the exception: the quoted IP header's own checksum already compensates for them.
	 */
	__u32 delta = packet->family == FAMILY_V6 ? transport_delta : header_delta;

	/* The quoted packet travelled in the opposite direction to the error, so swap source and destination. */
	if (!rewrite_network(context, packet->family, quote->network, &rewrite->destination, &rewrite->source, false) ||
	    !rewrite_ports(context, quoted_transport(quote), &rewrite->destination, &rewrite->source))
		return -1;
	if (quote_fix_transport(context, packet, quote, transport_delta))
		delta += (__u16)~checksum_fold(transport_delta);
	return checksum_fold(delta);
}

#endif
