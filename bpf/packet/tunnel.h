/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Wraps a packet into an outer IP header of its own family (RFC 2003, RFC 2473). */
#ifndef WEIR_PACKET_TUNNEL_H
#define WEIR_PACKET_TUNNEL_H

#include "packet/hash.h"
#include "packet/parse.h"
#include "packet/rewrite.h"

#define TUNNEL_TTL 64
#define FLOW_LABEL 0xfffff

/* The outer header takes the inner one's type of service and "don't fragment". */
static __always_inline bool tunnel_write_ipv4(hook_context *context, const struct packet *packet, __be32 from,
					      __be32 to)
{
	struct iphdr *outer = packet_at(context, ETH_HLEN, 2 * sizeof(*outer));
	const __u32 *words = (const __u32 *)outer;
	__be16 is_whole;

	if (!outer)
		return false;
	is_whole = outer[1].frag_off & IPV4_DONT_FRAGMENT;
	*outer = (struct iphdr){
		.version = 4,
		.ihl = sizeof(*outer) / 4,
		.tos = outer[1].tos,
		.tot_len = bpf_htons(packet->bytes + sizeof(*outer)),
		.id = is_whole ? 0 : bpf_get_prandom_u32(),
		.frag_off = is_whole,
		.ttl = TUNNEL_TTL,
		.protocol = IPPROTO_IPIP,
		.saddr = from,
		.daddr = to,
	};
	outer->check = ~checksum_fold((__u64)words[0] + words[1] + words[2] + words[3] + words[4]);
	return true;
}

/* The flow label differs from flow to flow, so that routers and the target's card can spread them (RFC 6438). */
static __always_inline bool tunnel_write_ipv6(hook_context *context, const struct packet *packet, const __be32 *from,
					      const __be32 *to)
{
	struct ipv6hdr *outer = packet_at(context, ETH_HLEN, 2 * sizeof(*outer));
	__u32 label = hash_mix(address_word(packet->key.source), (__u64)packet->key.source_port << 32) & FLOW_LABEL;
	__be32 *words = (__be32 *)outer;
	__u64 sum = 0;

	if (!outer)
		return false;
	words[0] = (*(__be32 *)(outer + 1) & ~bpf_htonl(FLOW_LABEL)) | bpf_htonl(label);
	outer->payload_len = bpf_htons(packet->bytes);
	outer->nexthdr = IPPROTO_IPV6;
	outer->hop_limit = TUNNEL_TTL;
	__builtin_memcpy(&outer->saddr, from, sizeof(outer->saddr));
	__builtin_memcpy(&outer->daddr, to, sizeof(outer->daddr));
#pragma unroll
	for (__u32 i = 0; i < sizeof(*outer) / 4; i++)
		sum += words[i];
	hook_update_checksum(context, checksum_fold(sum));
	return true;
}

/* The frame must have no VLAN tag. Returns false if the packet must not leave. */
static __always_inline bool tunnel_wrap(hook_context *context, const struct packet *packet, const __be32 *from,
					const __be32 *to)
{
	if (!hook_make_room(context, tunnel_overhead(MODE_IPIP, packet->family)))
		return false;
	return packet->family == FAMILY_V4 ? tunnel_write_ipv4(context, packet, from[0], to[0]) :
					     tunnel_write_ipv6(context, packet, from, to);
}

#endif
