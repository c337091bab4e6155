/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Rewrites a packet's source, destination or both. */
#ifndef WEIR_PACKET_REWRITE_H
#define WEIR_PACKET_REWRITE_H

#include "packet/checksum.h"

/*
 * Sets the new address and port of a packet's source or destination. The parameter "words" is the address length in
 * 32-bit words, and must be a compile-time constant.
 */
static __always_inline void end_rewrite_set(struct end_rewrite *end, int words, const __be32 *old_address,
					    __be16 old_port, const __be32 *address, __be16 port)
{
#pragma unroll
	for (int i = 0; i < words; i++)
		end->address[i] = address[i];
	end->port = port;
	end->changes = true;
	end->address_delta = checksum_address_delta(old_address, end->address, words);
	end->port_delta = (__u16)~old_port + port;
}

/* Sets *result to the packet's source or destination address, as it will be after the rewrite. */
static __always_inline void end_address(__be32 *result, const struct end_rewrite *end, const __be32 *old_address)
{
	if (end->changes)
		__builtin_memcpy(result, end->address, sizeof(end->address));
	else
		__builtin_memcpy(result, old_address, sizeof(end->address));
}

static __always_inline __u32 rewrite_address_delta(const struct rewrite *rewrite)
{
	return rewrite->source.address_delta + rewrite->destination.address_delta;
}

static __always_inline __u32 rewrite_port_delta(const struct rewrite *rewrite)
{
	return rewrite->source.port_delta + rewrite->destination.port_delta;
}

#define TUNNEL_OVERHEAD_MAX (sizeof(struct ipv6hdr) + sizeof(struct udphdr))

/* The number of bytes that a tunnel adds to a packet. */
static __always_inline __u32 tunnel_overhead(struct tunnel tunnel)
{
	return tunnel.family ? ip_header_length(tunnel.family) + (tunnel.port ? sizeof(struct udphdr) : 0) : 0;
}

/* Writes the addresses into an IP header. Also decrements the TTL of a routed packet. */
static __always_inline void addresses_write(hook_context *context, void *header, __u8 family,
					    const struct end_rewrite *source, const struct end_rewrite *destination,
					    bool routed)
{
	if (family == FAMILY_V4) {
		struct iphdr *ip = header;

		if (source->changes)
			ip->saddr = source->address[0];
		if (destination->changes)
			ip->daddr = destination->address[0];
		ip->ttl -= routed;
		ip->check = checksum_apply(ip->check, source->address_delta + destination->address_delta +
							      (routed ? TTL_DELTA : 0));
	} else {
		struct ipv6hdr *ip = header;

		if (source->changes)
			__builtin_memcpy(&ip->saddr, source->address, sizeof(ip->saddr));
		if (destination->changes)
			__builtin_memcpy(&ip->daddr, destination->address, sizeof(ip->daddr));
		ip->hop_limit -= routed;
		if (routed)
			hook_update_checksum(context, HOP_LIMIT_DELTA);
	}
}

static __always_inline void ttl_decrement(hook_context *context, void *header, __u8 family)
{
	const struct end_rewrite unchanged = {};

	addresses_write(context, header, family, &unchanged, &unchanged, true);
}

/* Writes the ports into a TCP or UDP header. Both protocols have their ports at the same position. */
static __always_inline void ports_write(struct udphdr *ports, const struct end_rewrite *source,
					const struct end_rewrite *destination)
{
	if (source->changes)
		ports->source = source->port;
	if (destination->changes)
		ports->dest = destination->port;
}

static __always_inline void macs_write(struct ethhdr *ethernet, const struct hop *hop)
{
	/* Copy both MACs in 32-bit words. Without the casts, the compiler would copy byte by byte. */
	__builtin_memcpy((__u32 *)ethernet, (const __u32 *)hop->destination_mac, 2 * ETH_ALEN);
}

/* The next three functions each rewrite one header. They return false if that header is out of bounds. */

static __always_inline bool rewrite_network(hook_context *context, __u8 family, __u32 offset,
					    const struct end_rewrite *source, const struct end_rewrite *destination,
					    bool routed)
{
	void *header;

	if (family == FAMILY_V4) { /* each branch needs its own bounds check to satisfy the verifier */
		header = packet_at(context, offset, sizeof(struct iphdr));
		if (header)
			addresses_write(context, header, FAMILY_V4, source, destination, routed);
	} else {
		header = packet_at(context, offset, sizeof(struct ipv6hdr));
		if (header)
			addresses_write(context, header, FAMILY_V6, source, destination, routed);
	}
	return header;
}

static __always_inline bool rewrite_ports(hook_context *context, __u32 offset, const struct end_rewrite *source,
					  const struct end_rewrite *destination)
{
	struct udphdr *ports = packet_at(context, offset, sizeof(*ports));

	if (ports)
		ports_write(ports, source, destination);
	return ports;
}

static __always_inline bool rewrite_macs(hook_context *context, const struct hop *hop)
{
	struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));

	if (ethernet)
		macs_write(ethernet, hop);
	return ethernet;
}

/*
 * Applies NAT to a packet. Given a next hop, also sets the MACs and decrements the TTL.
 *
 * If you have edited the transport header, pass the checksum difference in mode_delta.
 *
 * Returns false if the packet must be dropped, which never happens to a packet that the parser has accepted.
 */
static __always_inline bool rewrite_packet(hook_context *context, const struct packet *packet,
					   const struct rewrite *rewrite, const struct hop *hop, __u32 mode_delta)
{
	const bool routed = hop;

	if (routed && !rewrite_macs(context, hop))
		return false;
	if (!rewrite_network(context, packet->family, packet->network, &rewrite->source, &rewrite->destination, routed))
		return false;
	if (packet->flags & PACKET_LATER_FRAGMENT) {
		if (packet->family == FAMILY_V6)
			hook_update_checksum(context, rewrite_address_delta(rewrite));
		return true;
	}
	/* Update the checksum last, because the TC helpers invalidate pointers into the packet. */
	return rewrite_ports(context, packet->transport, &rewrite->source, &rewrite->destination) &&
	       hook_fix_checksum(context, packet, rewrite_address_delta(rewrite),
				 rewrite_port_delta(rewrite) + mode_delta);
}

#endif
