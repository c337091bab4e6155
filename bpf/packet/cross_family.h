/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates a TCP or UDP packet between IPv4 and IPv6 (RFC 7915). output/cross_family_icmp.h translates ICMP errors.
 *
 * XDP translates most packets. It leaves three kinds to TC: fragments, packets with IP options, and UDP datagrams that
 * have no checksum.
 *
 * Translation changes the size of the IP header, but the TCP MSS option needs no adjustment. Each endpoint announces an
 * MSS that suits its own IP version. TCP uses the smaller of the two values, so segments fit on both sides.
 */
#ifndef WEIR_PACKET_CROSS_FAMILY_H
#define WEIR_PACKET_CROSS_FAMILY_H

#include "packet/ip_header.h"

#define IP_HEADER_DIFFERENCE ((int)(sizeof(struct ipv6hdr) - sizeof(struct iphdr)))
#define IPV4_PAYLOAD_MAX (0xffff - sizeof(struct iphdr))

/* Returns the largest packet size that fits "mtu" after translation between IPv4 and IPv6 (RFC 7915 section 4). */
static __always_inline __u16 mtu_before_translation(const struct packet *packet, __u32 mtu)
{
	if (packet->family == FAMILY_V6)
		return min_u32(mtu + IP_HEADER_DIFFERENCE, 0xffff);
	/*
	 * Without DF, an IPv4 sender expects routers to fragment its packets as needed. IPv6 routers never fragment. So
	 * Weir must make the fragments small enough for any IPv6 link.
	 */
	if (allows_fragmentation(packet))
		mtu = min_u32(mtu, IPV6_MINIMUM_MTU);
	return mtu - IP_HEADER_DIFFERENCE - (is_fragment(packet) ? sizeof(struct ipv6_fragment) : 0);
}

/* Whether an IPv4 UDP packet has no checksum. Always false for fragments after the first. */
static __always_inline bool lacks_udp_checksum(hook_context *context, const struct packet *packet)
{
	const struct udphdr *udp;

	if (packet->family != FAMILY_V4 || !is_udp(packet) || packet->flags & PACKET_LATER_FRAGMENT)
		return false;
	udp = packet_at(context, at_most(packet->transport, HEADERS_MAX), sizeof(*udp));
	return udp && !udp->check;
}

/* Rewrites the ports and updates the TCP or UDP checksum. */
static __always_inline bool translate_transport(hook_context *context, const struct packet *packet,
						const struct rewrite *rewrite, __u32 mode_delta)
{
	if (packet->flags & PACKET_LATER_FRAGMENT)
		return true;
	/*
	 * Update the checksum as for ordinary NAT. The pseudo header's layout changes with the IP version, but its
	 * length and protocol fields add up to the same sum in both layouts.
	 */
	if (!rewrite_ports(context, packet->transport, &rewrite->source, &rewrite->destination) ||
	    !hook_fix_checksum(context, packet, rewrite_address_delta(rewrite),
			       rewrite_port_delta(rewrite) + mode_delta))
		return false;
	/*
	 * hook_fix_checksum() has added the address change to skb->csum. Undo that, because replacing the IP header
	 * will add the change again.
	 */
	if (packet->family == FAMILY_V6)
		hook_update_checksum(context, (__u16)~checksum_fold(rewrite_address_delta(rewrite)));
	return true;
}

/*
 * Returns the IPv6 fragment header, or NULL if another extension header follows it.
 *
 * Such a packet cannot be translated to IPv4. Headers after the fragment header are part of the fragmented data, so
 * removing them would make the other fragments' offsets wrong.
 */
static __always_inline const struct ipv6_fragment *final_fragment_header(hook_context *context,
									 const struct packet *packet)
{
	const struct ipv6_fragment *header =
		packet_at(context, at_most(packet->transport - sizeof(*header), HEADERS_MAX), sizeof(*header));

	return header && header->identification == packet->identification ? header : NULL;
}

/*
 * Returns a random value for the IPv4 Identification field. The kernel's random generator would cost a tenth of a
 * packet's processing time. This function therefore uses a linear congruential generator (Knuth's MMIX), and reseeds it
 * from the kernel's generator every 256 steps.
 */
static __always_inline __u16 random_identification(void)
{
	__u32 zero = 0;
	__u64 *state = bpf_map_lookup_elem(&id_generator, &zero);

	if (!state)
		return 0;
	if (!(__u8)*state)
		*state ^= (__u64)bpf_get_prandom_u32() << 32 | (__u64)bpf_get_prandom_u32() << 8;
	*state = *state * 6364136223846793005ULL + 1442695040888963407ULL;
	return *state >> 48;
}

/* Fills in the fragmentation fields of an IPv4 header from an IPv6 packet (RFC 7915 sections 5.1 and 5.1.1). */
static __always_inline bool fragment_fields_from_ipv6(hook_context *context, const struct packet *packet,
						      struct ip_fields *fields)
{
	const struct ipv6_fragment *header;

	if (!is_fragment(packet)) {
		/*
		 * Let IPv4 routers fragment the packet if it had at most 1,280 bytes as IPv6. A "packet too big" error
		 * would not help, because an IPv6 sender never lowers its path MTU below 1,280.
		 */
		fields->may_fragment = !exceeds_mtu(packet, IPV6_MINIMUM_MTU);
		fields->identification = fields->may_fragment ? random_identification() : 0;
		return true;
	}
	header = final_fragment_header(context, packet);
	if (!header)
		return false;
	fields->may_fragment = true;
	fields->identification = header->identification >> 16;
	fields->fragment = bpf_htons(bpf_ntohs(header->offset) >> 3) |
			   (header->offset & IPV6_MORE_FRAGMENTS ? IPV4_MORE_FRAGMENTS : 0);
	return true;
}

/* Writes the IPv6 fragment header for an IPv4 fragment. "fragment" is the IPv4 header's flags and offset field. */
static __always_inline bool fragment_header_append(hook_context *context, const struct packet *packet, __be16 fragment)
{
	struct ipv6_fragment *header = packet_at(context, ETH_HLEN + sizeof(struct ipv6hdr), sizeof(*header));

	if (!header)
		return false;
	*header = (struct ipv6_fragment){
		.next = packet->key.protocol,
		.offset = bpf_htons(bpf_ntohs(fragment) << 3) |
			  (fragment & IPV4_MORE_FRAGMENTS ? IPV6_MORE_FRAGMENTS : 0),
		.identification = packet->identification << 16,
	};
	hook_update_checksum(context, checksum_fold((__u64) * (const __u32 *)header + header->identification));
	return true;
}

/* Translates a packet between IPv4 and IPv6. The frame must have no VLAN tag. The struct "packet" is not updated. */
static __always_inline bool rewrite_to_other_family(hook_context *context, const struct packet *packet,
						    const struct rewrite *rewrite, const struct hop *hop,
						    __u32 mode_delta)
{
	const struct iphdr *ip = packet_at(context, ETH_HLEN, sizeof(*ip));
	const bool adds_fragment_header = packet->family == FAMILY_V4 && is_fragment(packet);
	const __u32 extension_bytes = adds_fragment_header ? sizeof(struct ipv6_fragment) : 0;
	struct ip_fields fields = {
		.payload_length = ETH_HLEN + packet->bytes - packet->transport + extension_bytes,
		.protocol = adds_fragment_header ? IPPROTO_FRAGMENT : packet->key.protocol,
		.ttl = packet->ttl - !!hop,
	};

	if (!ip)
		return false;
	fields.traffic_class = traffic_class_of(ip, packet->family);
	if (packet->family == FAMILY_V4)
		fields.fragment = ip->frag_off;
	else if (!fragment_fields_from_ipv6(context, packet, &fields))
		return false;
	return translate_transport(context, packet, rewrite, mode_delta) &&
	       hook_replace_ip_header(context, packet, extension_bytes) &&
	       ip_write(context, other_family(packet->family), &fields, rewrite->source.address,
			rewrite->destination.address) &&
	       (!adds_fragment_header || fragment_header_append(context, packet, fields.fragment)) &&
	       (!hop || rewrite_macs(context, hop));
}

#endif
