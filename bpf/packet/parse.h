/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Parses headers into a struct packet. Returns REASON_NONE, or the reason for passing the packet to the kernel. */
#ifndef WEIR_PACKET_PARSE_H
#define WEIR_PACKET_PARSE_H

#include "packet/packet.h"

#define IPV4_MORE_FRAGMENTS bpf_htons(0x2000)
#define IPV4_DONT_FRAGMENT bpf_htons(0x4000)
#define IPV4_FRAGMENT_OFFSET bpf_htons(0x1fff)
#define IPV6_MORE_FRAGMENTS bpf_htons(0x0001)
#define IPV6_FRAGMENT_OFFSET bpf_htons(0xfff8)
#define IPV6_MINIMUM_MTU 1280 /* RFC 8200 section 5 */
#define TCP_HEADER_MAX 60
#define VLAN_TAGS 2
#define EXTENSION_HEADERS 6

/* The parser's position in the packet. */
struct cursor {
	void *at;
	void *end;
};

/* The header of ICMP and ICMPv6. Including <linux/icmp.h> would pull in the C library. */
struct icmp_header {
	__u8 type;
	__u8 code;
	__sum16 checksum;
	__be32 rest;
};

struct vlan_header {
	__be16 tag;
	__be16 protocol;
};

struct ipv6_extension {
	__u8 next;
	__u8 length; /* in units of 8 bytes, not counting the header's first 8 bytes */
	__u8 data[6];
};

struct ipv6_fragment {
	__u8 next;
	__u8 reserved;
	__be16 offset;
	__be32 identification;
};

/*
 * Whether the "size" bytes at an offset extend past the end of the IP packet. The frame may be longer than the IP
 * packet, because Ethernet pads it.
 */
static __always_inline bool exceeds_ip_length(const struct packet *packet, __u32 offset, __u32 size)
{
	return offset + size > packet->network + packet->bytes && !(packet->flags & PACKET_GSO);
}

/*
 * Checks the lengths of the IP packet and its headers, and parses the header at the offset packet->transport. This
 * function is global, so that the verifier does not check it again for each sequence of VLAN tags and extension headers.
 */
__noinline enum reason parse_transport(hook_context *context, struct packet *packet)
{
	struct cursor cursor = { packet_pointer(context, data), packet_pointer(context, data_end) };
	struct tcphdr *tcp;
	struct udphdr *udp;

	if (!packet || packet->transport + sizeof(struct tcphdr) > HEADERS_MAX)
		return REASON_EXTENSION_HEADER;
	/* hook_length() may be slow, so call it only if the packet extends beyond the first buffer. */
	if (cursor.at + packet->network + packet->bytes > cursor.end &&
	    packet->network + packet->bytes > hook_length(context))
		return REASON_TRUNCATED;
	if (packet->flags & PACKET_LATER_FRAGMENT)
		return REASON_NONE;
	cursor.at += at_most(packet->transport, HEADERS_MAX);
	tcp = cursor.at;
	udp = cursor.at;
	switch (packet->key.protocol) {
	case IPPROTO_TCP:
		if ((void *)(tcp + 1) > cursor.end || exceeds_ip_length(packet, packet->transport, sizeof(*tcp)) ||
		    tcp->doff < 5)
			return REASON_TRUNCATED;
		packet->key.source_port = tcp->source;
		packet->key.destination_port = tcp->dest;
		packet->tcp_flags = ((__u8 *)tcp)[13];
		packet->transport_length = tcp->doff * 4;
		return REASON_NONE;
	case IPPROTO_UDP:
		if ((void *)(udp + 1) > cursor.end || exceeds_ip_length(packet, packet->transport, sizeof(*udp)) ||
		    bpf_ntohs(udp->len) < sizeof(*udp))
			return REASON_TRUNCATED;
		packet->key.source_port = udp->source;
		packet->key.destination_port = udp->dest;
		packet->transport_length = sizeof(*udp);
		return REASON_NONE;
	case IPPROTO_ICMP:
	case IPPROTO_ICMPV6:
		if (cursor.at + sizeof(struct icmp_header) > cursor.end ||
		    exceeds_ip_length(packet, packet->transport, sizeof(struct icmp_header)))
			return REASON_TRUNCATED;
		return REASON_NONE;
	default:
		return REASON_PROTOCOL;
	}
}

static __always_inline enum reason parse_ipv4(struct packet *packet, struct cursor *cursor)
{
	struct iphdr *ip = cursor->at;
	__u32 header;

	if ((void *)(ip + 1) > cursor->end)
		return REASON_TRUNCATED;
	header = ip->ihl * 4;
	packet->bytes = bpf_ntohs(ip->tot_len);
	if (ip->version != 4 || header < sizeof(*ip))
		return REASON_TRUNCATED;
	/* Skip this check for GSO packets: their tot_len is 0 if they exceed 64 KiB (BIG TCP). */
	if (packet->bytes < header && !(packet->flags & PACKET_GSO))
		return REASON_TRUNCATED;
	packet->family = FAMILY_V4;
	packet->ttl = ip->ttl;
	packet->key.source[0] = ip->saddr;
	packet->key.destination[0] = ip->daddr;
	packet->key.protocol = ip->protocol;
	if (header > sizeof(*ip))
		packet->flags |= PACKET_OPTIONS;
	if (ip->frag_off & IPV4_FRAGMENT_OFFSET)
		packet->flags |= PACKET_LATER_FRAGMENT;
	else if (ip->frag_off & IPV4_MORE_FRAGMENTS)
		packet->flags |= PACKET_FIRST_FRAGMENT;
	if (ip->frag_off & IPV4_DONT_FRAGMENT)
		packet->flags |= PACKET_DONT_FRAGMENT;
	packet->identification = ip->id;
	cursor->at += header;
	return REASON_NONE;
}

static __always_inline void parse_fragment_header(struct packet *packet, const struct ipv6_fragment *fragment)
{
	packet->identification = fragment->identification;
	if (fragment->offset & IPV6_FRAGMENT_OFFSET)
		packet->flags |= PACKET_LATER_FRAGMENT;
	else if (fragment->offset & IPV6_MORE_FRAGMENTS)
		packet->flags |= PACKET_FIRST_FRAGMENT;
}

static __always_inline bool is_transport(__u8 protocol)
{
	return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP || protocol == IPPROTO_ICMPV6;
}

/* Skips one extension header (RFC 8200 section 4). Returns the next protocol, or a negated enum reason. */
static __always_inline int parse_extension(struct packet *packet, struct cursor *cursor, __u8 protocol)
{
	struct ipv6_extension *extension = cursor->at;

	if (protocol != IPPROTO_HOPOPTS && protocol != IPPROTO_DSTOPTS && protocol != IPPROTO_ROUTING &&
	    protocol != IPPROTO_FRAGMENT)
		return protocol == IPPROTO_AH ? -REASON_EXTENSION_HEADER : -REASON_PROTOCOL;
	if ((void *)(extension + 1) > cursor->end)
		return -REASON_TRUNCATED;
	/* If the routing header has segments left, the destination address is not the final one. */
	if (protocol == IPPROTO_ROUTING && extension->data[1] != 0)
		return -REASON_EXTENSION_HEADER;
	if (protocol == IPPROTO_HOPOPTS)
		packet->flags |= PACKET_OPTIONS;
	if (protocol == IPPROTO_FRAGMENT) {
		parse_fragment_header(packet, (void *)extension);
		cursor->at += sizeof(struct ipv6_fragment);
	} else {
		cursor->at += ((__u32)extension->length + 1) * 8;
	}
	return extension->next;
}

static __always_inline enum reason parse_ipv6(struct packet *packet, struct cursor *cursor)
{
	struct ipv6hdr *ip = cursor->at;
	int next;

	if ((void *)(ip + 1) > cursor->end || ip->version != 6)
		return REASON_TRUNCATED;
	packet->family = FAMILY_V6;
	packet->flags |= PACKET_DONT_FRAGMENT;
	packet->bytes = sizeof(*ip) + bpf_ntohs(ip->payload_len);
	packet->ttl = ip->hop_limit;
	__builtin_memcpy(packet->key.source, &ip->saddr, sizeof(packet->key.source));
	__builtin_memcpy(packet->key.destination, &ip->daddr, sizeof(packet->key.destination));
	cursor->at = ip + 1;
	next = ip->nexthdr;
	/* Unrolling this loop keeps the Linux 7.3 verifier from checking the whole program twice. */
#pragma unroll
	for (int i = 0; i < EXTENSION_HEADERS; i++) {
		if (is_transport(next) || packet->flags & PACKET_LATER_FRAGMENT)
			break;
		next = parse_extension(packet, cursor, next);
		if (next < 0)
			return -next;
	}
	if (!is_transport(next))
		return packet->flags & PACKET_LATER_FRAGMENT ? REASON_PROTOCOL : REASON_EXTENSION_HEADER;
	packet->key.protocol = next;
	return REASON_NONE;
}

/*
 * The general parser, for all packets that the fast parser parse_plain() cannot handle. This function is global, so
 * that the verifier checks it only once.
 */
__noinline enum reason parse_any(hook_context *context, struct packet *packet)
{
	struct cursor cursor = { packet_pointer(context, data), packet_pointer(context, data_end) };
	struct ethhdr *ethernet = cursor.at;
	__be16 protocol;
	enum reason reason;

	if (!packet || (void *)(ethernet + 1) > cursor.end)
		return REASON_TRUNCATED;
	protocol = ethernet->h_proto;
	cursor.at = ethernet + 1;
	for (int i = 0; i < VLAN_TAGS; i++) {
		struct vlan_header *vlan = cursor.at;

		if (protocol != bpf_htons(ETH_P_8021Q) && protocol != bpf_htons(ETH_P_8021AD))
			break;
		if ((void *)(vlan + 1) > cursor.end)
			return REASON_TRUNCATED;
		protocol = vlan->protocol;
		packet->flags |= PACKET_VLAN;
		cursor.at = vlan + 1;
	}
	packet->network = cursor.at - (void *)ethernet;
	if (protocol == bpf_htons(ETH_P_IP))
		reason = parse_ipv4(packet, &cursor);
	else if (protocol == bpf_htons(ETH_P_IPV6))
		reason = parse_ipv6(packet, &cursor);
	else
		return REASON_NOT_IP;
	if (reason)
		return reason;
	packet->transport = cursor.at - (void *)ethernet;
	return parse_transport(context, packet);
}

/* The first byte of an IPv4 header without options: version 4, five words. */
#define IPV4_WITHOUT_OPTIONS 0x45

static __always_inline bool is_plain_ipv4(const struct iphdr *ip)
{
	return *(const __u8 *)ip == IPV4_WITHOUT_OPTIONS &&
	       !(ip->frag_off & (IPV4_FRAGMENT_OFFSET | IPV4_MORE_FRAGMENTS)) && !is_loopback_net(ip->saddr) &&
	       !is_loopback_net(ip->daddr);
}

/* Whether the IP version is 6 and neither address is loopback. As a shortcut, all of ::/32 counts as loopback. */
static __always_inline bool is_plain_ipv6(const struct ipv6hdr *ip)
{
	return ip->version == 6 && ip->saddr.in6_u.u6_addr32[0] && ip->daddr.in6_u.u6_addr32[0];
}

/* Whether the packet is TCP or UDP, and its length fields leave room for the TCP or UDP header. */
static __always_inline bool has_plain_transport(const struct packet *packet, const void *transport)
{
	const __u32 header = ip_header_length(packet->family);
	const struct tcphdr *tcp = transport;
	const struct udphdr *udp = transport;

	if (likely(packet->key.protocol == IPPROTO_TCP))
		return packet->bytes >= header + sizeof(*tcp) && tcp->doff >= 5;
	return is_udp(packet) && packet->bytes >= header + sizeof(*udp) && bpf_ntohs(udp->len) >= sizeof(*udp);
}

/*
 * Copies a frame's header fields into *packet. "frame" must come from frame_of(), and "family" must be a compile-time
 * constant. The copied fields are valid only if has_plain_headers() accepts the frame.
 */
static __always_inline void read_plain_headers(struct packet *packet, const void *frame, enum family family)
{
	const struct iphdr *ip4 = frame + ETH_HLEN;
	const struct ipv6hdr *ip6 = frame + ETH_HLEN;
	const struct tcphdr *tcp = frame + ETH_HLEN + ip_header_length(family);

	packet->flags &= ~PACKET_DONT_FRAGMENT;
	if (family == FAMILY_V6 || ip4->frag_off & IPV4_DONT_FRAGMENT)
		packet->flags |= PACKET_DONT_FRAGMENT;
	packet->family = family;
	packet->network = ETH_HLEN;
	packet->transport = ETH_HLEN + ip_header_length(family);
	if (family == FAMILY_V4) {
		packet->bytes = bpf_ntohs(ip4->tot_len);
		packet->ttl = ip4->ttl;
		packet->key.protocol = ip4->protocol;
		packet->key.source[0] = ip4->saddr;
		packet->key.destination[0] = ip4->daddr;
	} else {
		packet->bytes = sizeof(*ip6) + bpf_ntohs(ip6->payload_len);
		packet->ttl = ip6->hop_limit;
		packet->key.protocol = ip6->nexthdr;
#pragma unroll
		for (int i = 0; i < 4; i++) {
			packet->key.source[i] = ip6->saddr.in6_u.u6_addr32[i];
			packet->key.destination[i] = ip6->daddr.in6_u.u6_addr32[i];
		}
	}
	packet->key.source_port = tcp->source;
	packet->key.destination_port = tcp->dest;
	packet->tcp_flags = packet->key.protocol == IPPROTO_TCP ? ((const __u8 *)tcp)[13] : 0;
}

/* Returns the frame, or NULL if it is too short for this family's IP header plus a TCP header. */
static __always_inline void *frame_of(const hook_context *context, enum family family)
{
	return packet_at(context, 0, ETH_HLEN + ip_header_length(family) + sizeof(struct tcphdr));
}

/*
 * Whether this is ordinary TCP or UDP: no fragments, IP options, extension headers or loopback addresses.
 *
 * The caller must get the frame from frame_of(), and check its EtherType and length.
 */
static __always_inline bool has_plain_headers(const void *frame, enum family family)
{
	struct packet packet = {};

	/*
	 * These checks also reject loopback addresses, because such packets must go through the filter in
	 * output/guard.h.
	 */
	if (!(family == FAMILY_V4 ? is_plain_ipv4(frame + ETH_HLEN) : is_plain_ipv6(frame + ETH_HLEN)))
		return false;
	read_plain_headers(&packet, frame, family);
	return has_plain_transport(&packet, frame + packet.transport);
}

static __always_inline bool is_in_first_buffer(const hook_context *context, const struct packet *packet,
					       const void *frame)
{
	/*
	 * Compare lengths instead of pointers. packet->bytes comes from a byte swap, and Linux 6.1's verifier refuses
	 * to add such a value to a pointer.
	 */
	return ETH_HLEN + packet->bytes <= (__u64)(packet_pointer(context, data_end) - frame);
}

/*
 * Parses a packet if has_plain_headers() accepts it, and returns false otherwise. This is 13 ns faster than
 * parse_any(). "family" must be a compile-time constant.
 */
static __always_inline bool parse_plain_family(hook_context *context, struct packet *packet, enum family family)
{
	const void *frame = frame_of(context, family);

	if (!frame || ethertype(frame) != bpf_htons(family == FAMILY_V4 ? ETH_P_IP : ETH_P_IPV6) ||
	    !has_plain_headers(frame, family))
		return false;
	read_plain_headers(packet, frame, family);
	if (likely(is_in_first_buffer(context, packet, frame)))
		return true;
	packet->flags |= PACKET_MULTI_BUFFER;
	return ETH_HLEN + packet->bytes <= hook_length(context);
}

static __always_inline bool parse_plain(hook_context *context, struct packet *packet)
{
	return !packet->flags &&
	       (parse_plain_family(context, packet, FAMILY_V4) || parse_plain_family(context, packet, FAMILY_V6));
}

/*
 * Parses any packet. The caller must have set packet->interface, packet->egress and the hook's flags, and zeroed the
 * other fields.
 */
static __always_inline enum reason parse(hook_context *context, struct packet *packet)
{
	return parse_plain(context, packet) ? REASON_NONE : parse_any(context, packet);
}

#endif
