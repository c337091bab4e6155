/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Rewrites a packet's addresses, ports and checksums for NAT and full NAT in the XDP fast path. */
#ifndef WEIR_FAST_TRANSLATE_H
#define WEIR_FAST_TRANSLATE_H

#include "fast_lookup.h"

/* Replaces an address in a frame, and returns the unfolded checksum delta. "family" must be a constant. */
static __always_inline __s64 address_replace(__be32 *address, const __be32 *replacement, enum family family)
{
	__s64 difference = 0;

#pragma unroll
	for (int i = 0; i < (family == FAMILY_V4 ? 1 : 4); i++) {
		const __be32 word = READ_ONCE(replacement[i]);

		difference += (__s64)word - address[i];
		address[i] = word;
		barrier_var(difference); /* keeps the compiler from spilling the address words to the stack */
	}
	return difference;
}

static __always_inline __s64 port_replace(__be16 *port, __be16 replacement)
{
	const __s64 difference = (__s64)replacement - *port;

	*port = replacement;
	return difference;
}

/*
 * Applies NAT or full NAT, like rewrite_packet(). "header_delta" is the checksum delta of earlier changes to the TCP
 * header. Returns the total checksum delta.
 */
static __always_inline __s64 translate_in_place(struct packet *packet, void *frame, const struct flow *flow,
						enum direction direction, __s64 header_delta)
{
	const bool v4 = packet->family == FAMILY_V4;
	const struct flow_addresses *addresses = (const void *)(flow + 1);
	const __be32 *vip = v4 ? &flow->vip : addresses->vip;
	struct iphdr *ip4 = frame + ETH_HLEN;
	struct ipv6hdr *ip6 = frame + ETH_HLEN;
	struct tcphdr *tcp = frame + packet->transport;
	struct udphdr *udp = frame + packet->transport;
	__be32 *source = v4 ? &ip4->saddr : ip6->saddr.in6_u.u6_addr32;
	__be32 *destination = v4 ? &ip4->daddr : ip6->daddr.in6_u.u6_addr32;
	__s64 delta = 0;

	if (direction == DIRECTION_FORWARD) {
		if (mode_translates_source(flow)) {
			delta = address_replace(source, source_address_of(flow, vip), packet->family);
			header_delta += port_replace(&tcp->source, flow->source_port);
		}
		delta += address_replace(destination, v4 ? &flow->address : addresses->target, packet->family);
		header_delta += port_replace(&tcp->dest, flow->port);
	} else {
		if (mode_translates_source(flow)) {
			delta = address_replace(destination, v4 ? &flow->client : addresses->client, packet->family);
			header_delta += port_replace(&tcp->dest, flow->client_port);
		}
		delta += address_replace(source, vip, packet->family);
		header_delta += port_replace(&tcp->source, flow->vip_port);
	}
	if (v4) {
		ip4->ttl--;
		ip4->check = ~checksum_fold_signed(delta + TTL_DELTA - ip4->check);
	} else {
		ip6->hop_limit--;
	}
	delta += header_delta;
	reread(packet, frame);
	if (likely(!is_udp(packet)))
		tcp->check = checksum_fold_signed(tcp->check - delta);
	else if (udp->check) /* 0 means that the datagram has no checksum */
		udp->check = checksum_fold_signed(udp->check - delta);
	return delta;
}

#endif
