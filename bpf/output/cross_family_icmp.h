/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates an ICMP error between ICMP and ICMPv6 (RFC 7915 sections 4.2, 4.3, 5.2 and 5.3). Both the outer IP header
 * and the quoted IP header change their length. So the translated error is built in a per-CPU output buffer (struct
 * answer) rather than in place.
 */
#ifndef WEIR_OUTPUT_CROSS_FAMILY_ICMP_H
#define WEIR_OUTPUT_CROSS_FAMILY_ICMP_H

#include "mode/mode.h"
#include "output/valid_checksum.h"

#define ICMP_PROTOCOL_UNREACHABLE 2
#define ICMP_HOST_PROHIBITED 10
#define ICMP_PRECEDENCE_VIOLATION 14
#define ICMP_LAST_UNREACHABLE 15
#define ICMP_PROHIBITED_CODES (1 << 9 | 1 << 10 | 1 << 13 | 1 << 15)
#define ICMP_BAD_LENGTH 2
#define ICMPV6_PROHIBITED 1
#define ICMPV6_PARAMETER_PROBLEM 4
#define ICMPV6_UNKNOWN_NEXT_HEADER 1
#define NO_FIELD -1
/*
 * An ICMP error quotes at most this many payload bytes of the original packet. This keeps an IPv4 ICMP error within its
 * maximum size.
 */
#define QUOTED_MAX_BYTES (ICMP_ERROR_MAX_BYTES - 2 * sizeof(struct iphdr) - sizeof(struct icmp_header))

/*
 * Converts the offset of an IPv4 header field to the offset of the matching IPv6 field (RFC 7915 figure 3). An ICMP
 * "parameter problem" error uses such an offset to point at the faulty field.
 */
static __always_inline int pointer_to_ipv6(__u32 pointer)
{
	if (pointer >= offsetof(struct iphdr, saddr) && pointer < sizeof(struct iphdr))
		return pointer < offsetof(struct iphdr, daddr) ? offsetof(struct ipv6hdr, saddr) :
								 offsetof(struct ipv6hdr, daddr);
	if (pointer == offsetof(struct iphdr, ttl))
		return offsetof(struct ipv6hdr, hop_limit);
	if (pointer == offsetof(struct iphdr, protocol))
		return offsetof(struct ipv6hdr, nexthdr);
	if (pointer < offsetof(struct iphdr, tot_len))
		return pointer;
	return pointer < offsetof(struct iphdr, id) ? (int)offsetof(struct ipv6hdr, payload_len) : NO_FIELD;
}

/* Converts the pointer of an ICMP "parameter problem" error from IPv6 to IPv4 (RFC 7915 figure 6). */
static __always_inline int pointer_to_ipv4(__u32 pointer)
{
	if (pointer >= offsetof(struct ipv6hdr, saddr) && pointer < sizeof(struct ipv6hdr))
		return pointer < offsetof(struct ipv6hdr, daddr) ? offsetof(struct iphdr, saddr) :
								   offsetof(struct iphdr, daddr);
	if (pointer == offsetof(struct ipv6hdr, hop_limit))
		return offsetof(struct iphdr, ttl);
	if (pointer == offsetof(struct ipv6hdr, nexthdr))
		return offsetof(struct iphdr, protocol);
	if (pointer < offsetof(struct iphdr, tot_len))
		return pointer;
	return pointer / 2 == offsetof(struct ipv6hdr, payload_len) / 2 ? (int)offsetof(struct iphdr, tot_len) :
									  NO_FIELD;
}

static __always_inline bool icmp_set(struct icmp_header *icmp, __u8 type, __u8 code, __u32 rest)
{
	*icmp = (struct icmp_header){ .type = type, .code = code, .rest = bpf_htonl(rest) };
	return true;
}

/* Converts the header of an ICMP error to ICMPv6. Returns false if ICMPv6 has no such error. */
__noinline bool icmp_header_to_ipv6(struct icmp_header *icmp)
{
	__u32 rest, mtu;
	int pointer;

	if (!icmp)
		return false;
	rest = bpf_ntohl(icmp->rest);
	pointer = pointer_to_ipv6(rest >> 24);
	mtu = (rest & 0xffff) + IP_HEADER_DIFFERENCE;
	if (icmp->type == ICMP_TIME_EXCEEDED)
		return icmp_set(icmp, ICMPV6_TIME_EXCEEDED, icmp->code, 0);
	if (icmp->type == ICMP_PARAMETER_PROBLEM)
		return (!icmp->code || icmp->code == ICMP_BAD_LENGTH) && pointer != NO_FIELD &&
		       icmp_set(icmp, ICMPV6_PARAMETER_PROBLEM, 0, pointer);
	switch (icmp->code) {
	case ICMP_PROTOCOL_UNREACHABLE:
		return icmp_set(icmp, ICMPV6_PARAMETER_PROBLEM, ICMPV6_UNKNOWN_NEXT_HEADER,
				offsetof(struct ipv6hdr, nexthdr));
	case ICMP_PORT_UNREACHABLE:
		return icmp_set(icmp, ICMPV6_DESTINATION_UNREACHABLE, ICMPV6_PORT_UNREACHABLE, 0);
	case ICMP_FRAGMENTATION_NEEDED:
		return icmp_set(icmp, ICMPV6_PACKET_TOO_BIG, 0, mtu < IPV6_MINIMUM_MTU ? IPV6_MINIMUM_MTU : mtu);
	default:
		return icmp->code != ICMP_PRECEDENCE_VIOLATION && icmp->code <= ICMP_LAST_UNREACHABLE &&
		       icmp_set(icmp, ICMPV6_DESTINATION_UNREACHABLE,
				ICMP_PROHIBITED_CODES >> icmp->code & 1 ? ICMPV6_PROHIBITED : ICMP_NO_ROUTE, 0);
	}
}

/*
 * Converts an ICMPv6 error header to ICMPv4, or returns false if it has no equivalent. Subtracts "overhead" from any
 * reported MTU.
 */
__noinline bool icmp_header_to_ipv4(struct icmp_header *icmp, __u32 overhead)
{
	__u32 rest;
	int pointer;

	if (!icmp)
		return false;
	rest = bpf_ntohl(icmp->rest);
	pointer = pointer_to_ipv4(rest);
	switch (icmp->type) {
	case ICMPV6_PACKET_TOO_BIG:
		return icmp_set(icmp, ICMP_DESTINATION_UNREACHABLE, ICMP_FRAGMENTATION_NEEDED,
				min_u32(rest < IPV6_MINIMUM_MTU ? IPV6_MINIMUM_MTU : rest, 0xffff) - overhead);
	case ICMPV6_TIME_EXCEEDED:
		return icmp_set(icmp, ICMP_TIME_EXCEEDED, icmp->code, 0);
	case ICMPV6_PARAMETER_PROBLEM:
		if (icmp->code == ICMPV6_UNKNOWN_NEXT_HEADER)
			return icmp_set(icmp, ICMP_DESTINATION_UNREACHABLE, ICMP_PROTOCOL_UNREACHABLE, 0);
		return !icmp->code && pointer != NO_FIELD && icmp_set(icmp, ICMP_PARAMETER_PROBLEM, 0, pointer << 24);
	default:
		if (icmp->code == ICMPV6_PORT_UNREACHABLE)
			return icmp_set(icmp, ICMP_DESTINATION_UNREACHABLE, ICMP_PORT_UNREACHABLE, 0);
		return icmp->code < ICMPV6_PORT_UNREACHABLE &&
		       icmp_set(icmp, ICMP_DESTINATION_UNREACHABLE,
				icmp->code == ICMPV6_PROHIBITED ? ICMP_HOST_PROHIBITED : ICMP_HOST_UNREACHABLE, 0);
	}
}

/*
 * Verifies an ICMP error's checksum before translation. Translation computes a new checksum, which would hide any
 * corruption.
 */
static __always_inline bool icmp_has_valid_checksum(hook_context *context, const struct packet *packet)
{
	__u32 length = packet->network + packet->bytes - packet->transport;
	__u32 pseudo = packet->family == FAMILY_V6 ? checksum_pseudo(&packet->key, length) : 0;

	return checksum_fold(pseudo + (__u32)bytes_sum(context, packet->transport, length)) == 0xffff;
}

/*
 * Translates the TCP or UDP header inside an ICMP error. Returns the inner packet's IP payload length, or -1 on
 * failure.
 */
__noinline int quoted_transport_rewrite(hook_context *context, struct scratch *scratch)
{
	const struct rewrite *rewrite;
	const struct quote *quote;
	const __be16 *ip;
	__u32 delta, total;

	if (!scratch)
		return -1;
	rewrite = &scratch->rewrite;
	quote = &scratch->quote;
	delta = rewrite_port_delta(rewrite) + mode_translate_quote(context, quote, rewrite);
	ip = packet_at(context, at_most(quote->network, HEADERS_MAX), sizeof(struct iphdr));
	if (!ip || !rewrite_ports(context, quoted_transport(quote), &rewrite->destination, &rewrite->source))
		return -1;
	total = scratch->packet.family == FAMILY_V4 ? bpf_ntohs(ip[1]) : sizeof(struct ipv6hdr) + bpf_ntohs(ip[2]);
	if (quote_fix_transport(context, &scratch->packet, quote, rewrite_address_delta(rewrite) + delta))
		delta += (__u16)~checksum_fold(rewrite_address_delta(rewrite) + delta);
	hook_update_checksum(context, delta);
	return (__u16)(total - (quote->transport - quote->network));
}

/*
 * Builds the translated ICMP error in a per-CPU buffer. Returns its length, or 0 on failure. "payload" is the inner
 * packet's IP payload length.
 */
__noinline int icmp_build(hook_context *context, struct scratch *scratch, struct icmp_header *icmp, __u32 payload)
{
	struct answer *answer = answer_find();
	struct packet quoted = {}; /* the original packet that caused the ICMP error */
	__u32 header, bytes, protocol;
	__u8 *body;

	if (!scratch || !icmp || !answer)
		return 0;
	quoted.family = other_family(scratch->packet.family);
	header = answer_header_length(&quoted);
	protocol = quoted.family == FAMILY_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6;
	body = answer->packet + header + sizeof(*icmp);
	bytes = at_most(scratch->packet.network + scratch->packet.bytes - scratch->quote.transport - 1,
			QUOTED_MAX_BYTES - 1) +
		1;

	/* An ICMP error quotes the packet that caused it. Rebuild that packet's IP header first. */
	__builtin_memcpy(quoted.key.source, scratch->rewrite.source.address, sizeof(quoted.key.source));
	__builtin_memcpy(quoted.key.destination, scratch->rewrite.destination.address, sizeof(quoted.key.destination));
	answer_ip_header(answer, &quoted, scratch->quote.key.protocol, payload);
	__builtin_memmove((__u32 *)body, (const __u32 *)answer->packet, sizeof(struct ipv6hdr));
	if (bpf_skb_load_bytes(context, scratch->quote.transport, body + header, bytes))
		return 0;
	__builtin_memset(body + header + bytes, 0, sizeof(__u32));
	bytes += sizeof(*icmp) + header;

	__builtin_memcpy(quoted.key.source, scratch->rewrite.destination.address, sizeof(quoted.key.source));
	__builtin_memcpy(quoted.key.destination, scratch->rewrite.source.address, sizeof(quoted.key.destination));
	answer_ip_header(answer, &quoted, protocol, bytes);
	*(struct icmp_header *)(answer->packet + header) = *icmp;
	((struct icmp_header *)(answer->packet + header))->checksum = answer_checksum(&quoted, protocol, bytes);
	return header + bytes;
}

/* Replaces an ICMP error with its counterpart in the other address family. Returns false if there is none. */
__noinline bool icmp_change_family(hook_context *context, struct scratch *scratch)
{
	struct icmp_header icmp = {};
	const struct packet *packet;
	int payload, length;

	if (!scratch)
		return false;
	packet = &scratch->packet;
	if (packet->egress || !icmp_has_valid_checksum(context, packet) ||
	    bpf_skb_load_bytes(context, packet->transport, &icmp, sizeof(icmp)))
		return false;
	if (!(packet->family == FAMILY_V4 ?
		      icmp_header_to_ipv6(&icmp) :
		      icmp_header_to_ipv4(&icmp,
					  IP_HEADER_DIFFERENCE + (scratch->quote.transport - scratch->quote.network >
										  (int)sizeof(struct ipv6hdr) ?
									  sizeof(struct ipv6_fragment) :
									  0))))
		return false;
	payload = quoted_transport_rewrite(context, scratch);
	length = payload < 0 ? 0 : icmp_build(context, scratch, &icmp, payload);
	return length > 0 && answer_change_family(context, other_family(packet->family)) &&
	       answer_store(context, length);
}

#endif
