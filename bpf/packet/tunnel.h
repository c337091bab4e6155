/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Wraps an IP packet in an outer IPv4 or IPv6 header. The tunnel is either IP in IP (RFC 2003, RFC 2473, RFC 4213) or
 * GUE variant 1 (draft-ietf-intarea-gue-09 section 4).
 *
 * GUE adds a UDP header. Its checksum is 0, because the inner packet has its own checksum. RFC 6935 allows that over
 * IPv6 too.
 *
 * The UDP source port and the flow label differ per flow, so that routers and the target's NIC can spread the flows
 * over paths and queues.
 */
#ifndef WEIR_PACKET_TUNNEL_H
#define WEIR_PACKET_TUNNEL_H

#include "packet/hash.h"
#include "packet/ip_header.h"

#define DYNAMIC_PORTS 0xc000

/* A 20-bit hash of a client's address and port. */
static __always_inline __u32 tunnel_entropy(__be32 client, __be16 client_port)
{
	return hash_mix(0, (__u64)client << 16 | client_port) >> 44;
}

/* Returns a tunnel's outer source address, or NULL. Index 0 selects the default address for the target. */
static __always_inline const __be32 *tunnel_source(__u32 index, __u32 target_index, __u8 family)
{
	const struct own_address *source;
	const struct target *target;

	if (!index) {
		target = bpf_map_lookup_elem(&targets, &target_index);
		if (!target || !target->source)
			return NULL;
		index = target->source;
	}
	source = bpf_map_lookup_elem(&sources, &(__u32){ index });
	return source && source->family == family ? source->address : NULL;
}

/* Fills in the outer header's fields. The traffic class and the DF bit are copied from the inner header. */
static __always_inline void tunnel_inherit(struct ip_fields *outer, const struct packet *packet,
					   const struct iphdr *inner)
{
	const bool v4 = packet->family == FAMILY_V4;

	outer->protocol = v4 ? IPPROTO_IPIP : IPPROTO_IPV6;
	outer->traffic_class = traffic_class_of(inner, packet->family);
	outer->ttl = FRESH_TTL;
	outer->fragment = 0;
	outer->may_fragment = v4 && !(inner->frag_off & IPV4_DONT_FRAGMENT);
	outer->payload_length = packet->bytes;
	outer->label = tunnel_entropy(address_word(packet->key.source), packet->key.source_port);
	/*
	 * The target reassembles tunnel packets by their outer addresses and IP ID. Clients share the outer addresses,
	 * so add the flow's hash to the ID to keep different clients' fragments apart.
	 */
	outer->identification = outer->label + inner->id + inner->frag_off;
}

static __always_inline bool gue_write(hook_context *context, struct tunnel tunnel, struct ip_fields *outer)
{
	struct udphdr *udp = packet_at(context, ETH_HLEN + ip_header_length(tunnel.family), sizeof(*udp));

	if (!udp)
		return false;
	outer->protocol = IPPROTO_UDP;
	outer->payload_length += sizeof(*udp);
	*udp = (struct udphdr){
		.source = bpf_htons(outer->label | DYNAMIC_PORTS),
		.dest = bpf_htons(tunnel.port),
		.len = bpf_htons(outer->payload_length),
	};
	hook_update_checksum(context, udp->source + udp->dest + udp->len);
	return true;
}

/*
 * Encapsulates a packet. The frame must have no VLAN tag. In an XDP program, the caller must then write the Ethernet
 * addresses. Returns false if the packet must be dropped.
 */
static __always_inline bool tunnel_wrap(hook_context *context, const struct packet *packet, struct tunnel tunnel,
					const __be32 *from, const __be32 *to)
{
	const struct iphdr *inner = packet_at(context, ETH_HLEN, sizeof(*inner));
	struct ip_fields outer;

	if (!inner)
		return false;
	tunnel_inherit(&outer, packet, inner);
	return hook_make_room(context, tunnel) && (!tunnel.port || gue_write(context, tunnel, &outer)) &&
	       ip_write(context, tunnel.family, &outer, from, to);
}

#endif
