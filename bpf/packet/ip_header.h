/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Writes a whole IP header of either family, behind an Ethernet header without a VLAN tag. */
#ifndef WEIR_PACKET_IP_HEADER_H
#define WEIR_PACKET_IP_HEADER_H

#include "packet/parse.h"
#include "packet/rewrite.h"

#define FRESH_TTL 64
#define FLOW_LABEL 0xfffff

/* The fields of an IP header other than its addresses. */
struct ip_fields {
	__u32 label; /* the flow label; IPv6 only */
	__u16 payload_length;
	__u8 protocol;
	__u8 traffic_class; /* the IPv6 traffic class, or the IPv4 type of service */
	__u8 ttl;
	bool may_fragment; /* IPv4 only */
	__be16 identification; /* this field and the next are used only if may_fragment is set */
	__be16 fragment; /* the MF flag and the fragment offset */
};

static __always_inline __be16 ethertype_of(__u8 family)
{
	return family == FAMILY_V4 ? bpf_htons(ETH_P_IP) : bpf_htons(ETH_P_IPV6);
}

/* Reads the IPv4 type of service or the IPv6 traffic class from the start of an IP header. */
static __always_inline __u8 traffic_class_of(const void *ip, __u8 family)
{
	return family == FAMILY_V4 ? ((const struct iphdr *)ip)->tos : bpf_ntohs(*(const __be16 *)ip) >> 4;
}

static __always_inline void ipv4_write(__be32 *words, const struct ip_fields *fields, __be32 from, __be32 to)
{
	__be32 first = bpf_htonl(0x45 << 24 | fields->traffic_class << 16 |
				 (__u16)(fields->payload_length + sizeof(struct iphdr)));
	__be32 second = fields->may_fragment ? fields->identification | (__u32)fields->fragment << 16 :
					       (__u32)IPV4_DONT_FRAGMENT << 16;
	__be32 third = fields->ttl | fields->protocol << 8;

	((__be16 *)words)[-1] = bpf_htons(ETH_P_IP);
	/*
	 * Write whole words, and compute the checksum from registers. The CPU would stall if it wrote single fields and
	 * then read them back as words.
	 */
	words[0] = first;
	words[1] = second;
	words[2] = third | ~checksum_fold((__u64)first + second + third + from + to) << 16;
	words[3] = from;
	words[4] = to;
	/*
	 * Keep the compiler from merging the stores above with those in ipv6_write(). Merged stores make Linux 7.3
	 * verify the program twice.
	 */
	barrier();
}

static __always_inline void ipv6_write(hook_context *context, struct ipv6hdr *ip, const struct ip_fields *fields,
				       const __be32 *from, const __be32 *to)
{
	__be32 *words = (__be32 *)ip;
	__u64 sum = 0;

	((__be16 *)words)[-1] = bpf_htons(ETH_P_IPV6);
	words[0] = bpf_htonl(6 << 28 | fields->traffic_class << 20 | (fields->label & FLOW_LABEL));
	words[1] = bpf_htonl((__u32)fields->payload_length << 16 | fields->protocol << 8 | fields->ttl);
	__builtin_memcpy(&ip->saddr, from, sizeof(ip->saddr));
	__builtin_memcpy(&ip->daddr, to, sizeof(ip->daddr));
#pragma unroll
	for (__u32 i = 0; i < sizeof(*ip) / 4; i++)
		sum += words[i];
	hook_update_checksum(context, checksum_fold(sum));
}

/*
 * Writes a new IP header and EtherType, and adds the header to skb->csum. Subtracting the old header is the caller's
 * job. Returns false on failure.
 */
static __always_inline bool ip_write(hook_context *context, __u8 family, const struct ip_fields *fields,
				     const __be32 *from, const __be32 *to)
{
	void *header;

	if (family == FAMILY_V4) { /* each branch needs its own bounds check to satisfy the verifier */
		header = packet_at(context, ETH_HLEN, sizeof(struct iphdr));
		if (header)
			ipv4_write(header, fields, from[0], to[0]);
	} else {
		header = packet_at(context, ETH_HLEN, sizeof(struct ipv6hdr));
		if (header)
			ipv6_write(context, header, fields, from, to);
	}
	return header;
}

#endif
