/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Accessors and predicates for a parsed packet and its addresses. */
#ifndef WEIR_PACKET_PACKET_H
#define WEIR_PACKET_PACKET_H

#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/tcp.h>
#include <linux/udp.h>
#include "hook/hook.h"
#include "packet/compiler.h"
#include <bpf/bpf_endian.h>

enum tcp_flag {
	TCP_FIN = 1,
	TCP_SYN = 2,
	TCP_RST = 4,
	TCP_PSH = 8,
	TCP_ACK = 16,
	TCP_SYN_FIN_RST = TCP_FIN | TCP_SYN | TCP_RST, /* any of these flags may change a flow's state */
};

enum packet_flag {
	PACKET_VLAN = 1,
	PACKET_OPTIONS = 2,
	PACKET_FIRST_FRAGMENT = 4,
	PACKET_LATER_FRAGMENT = 8, /* not the first fragment, so it has no transport header */
	PACKET_DONT_FRAGMENT = 32, /* must not be fragmented in transit: IPv6, or IPv4 with DF */
	PACKET_GSO = 16, /* will be cut into segments with packet.gso_size bytes of payload */
	PACKET_MULTI_BUFFER = 128, /* the packet spans several XDP buffers */
};

/*
 * Loads context->data or context->data_end. These fields are declared as 32-bit integers, but the kernel turns them
 * into 64-bit pointers. The load is written in assembly, because the compiler might otherwise truncate the pointer with
 * a 32-bit move.
 */
#define packet_pointer(context, field)                                                          \
	({                                                                                      \
		void *pointer;                                                                  \
		asm("%0 = *(u32 *)(%1 + %2)"                                                    \
		    : "=r"(pointer)                                                             \
		    : "r"(context), "i"(offsetof(hook_context, field)), "m"((context)->field)); \
		pointer;                                                                        \
	})

/* Packets whose headers are longer than this are not parsed. */
#define HEADERS_MAX 1024

/* A pointer to size bytes at an offset in the packet; NULL if they are out of bounds. */
static __always_inline void *packet_at(const hook_context *context, __u32 offset, __u32 size)
{
	void *at = packet_pointer(context, data);
	void *end = packet_pointer(context, data_end);

	if (offset > HEADERS_MAX)
		return NULL;
	at += offset;
	__builtin_assume(at != NULL); /* lets the compiler merge the caller's test for NULL with the bounds check */
	return at + size > end ? NULL : at;
}

static __always_inline bool same_address(const __be32 *left, const __be32 *right)
{
	return left[0] == right[0] && left[1] == right[1] && left[2] == right[2] && left[3] == right[3];
}

/*
 * Whether an address is in fe80::/10. That prefix exists on every link, so such an address cannot be routed without an
 * interface (RFC 4291 section 2.5.6).
 */
static __always_inline bool address_is_link_local(__u8 family, const __be32 *address)
{
	return family == FAMILY_V6 && (bpf_ntohl(address[0]) & 0xffc00000) == 0xfe800000;
}

#define LOOPBACK_INTERFACE 1 /* the index of "lo" is the same in every network namespace */

/* 127.0.0.0/8 */
static __always_inline bool is_loopback_net(__be32 address)
{
	return (bpf_ntohl(address) >> 24) == 127;
}

static __always_inline bool address_is_loopback(__u8 family, const __be32 *address)
{
	if (family == FAMILY_V4)
		return is_loopback_net(address[0]);
	return !address[0] && !address[1] && !address[2] && address[3] == bpf_htonl(1);
}

/* Returns the XOR of an address's four words. For IPv4 the result is the address itself. */
static __always_inline __be32 address_word(const __be32 *address)
{
	return address[0] ^ address[1] ^ address[2] ^ address[3];
}

static __always_inline void key_reverse(struct flow_key *to, const struct flow_key *from)
{
	__builtin_memcpy(to->source, from->destination, sizeof(to->source));
	__builtin_memcpy(to->destination, from->source, sizeof(to->destination));
	to->source_port = from->destination_port;
	to->destination_port = from->source_port;
}

/*
 * Reads the EtherType with one load. Without the cast, the compiler would read it byte by byte, because struct ethhdr
 * is packed.
 */
static __always_inline __be16 ethertype(const struct ethhdr *ethernet)
{
	return *(const __be16 *)((const void *)ethernet + offsetof(struct ethhdr, h_proto));
}

static __always_inline bool is_udp(const struct packet *packet)
{
	return packet->key.protocol == IPPROTO_UDP;
}

static __always_inline bool is_fragment(const struct packet *packet)
{
	return packet->flags & (PACKET_FIRST_FRAGMENT | PACKET_LATER_FRAGMENT);
}

/*
 * Whether we may fragment the packet. DF is ignored for local IPv4 UDP clients, because path MTU discovery does not
 * work over loopback.
 */
static __always_inline bool allows_fragmentation(const struct packet *packet)
{
	return !(packet->flags & PACKET_DONT_FRAGMENT) ||
	       (packet->interface == LOOPBACK_INTERFACE && packet->family == FAMILY_V4 && is_udp(packet));
}

/* Whether the packet exceeds the MTU. For a GSO packet, checks the size of one segment. */
static __always_inline bool exceeds_mtu(const struct packet *packet, __u32 mtu)
{
	__u32 segment = packet->transport - packet->network + packet->transport_length + packet->gso_size;

	return (packet->flags & PACKET_GSO ? segment : packet->bytes) > mtu;
}

static __always_inline __u32 ip_header_length(__u8 family)
{
	return family == FAMILY_V4 ? sizeof(struct iphdr) : sizeof(struct ipv6hdr);
}

static __always_inline __u8 other_family(__u8 family)
{
	return family == FAMILY_V4 ? FAMILY_V6 : FAMILY_V4;
}

/* Whether this is the first packet of a TCP connection: SYN without ACK, RST or FIN (RFC 9293 section 3.10.7). */
static __always_inline bool is_syn(const struct packet *packet)
{
	return (packet->tcp_flags & (TCP_SYN | TCP_ACK | TCP_RST | TCP_FIN)) == TCP_SYN;
}

static __always_inline struct tcphdr *tcp_header(const hook_context *context, const struct packet *packet)
{
	__u32 offset = packet->transport;

	/* Keep "offset" in a register. Old BPF verifiers forget a value's bounds when it is spilled to the stack. */
	barrier_var(offset);
	return packet_at(context, offset, sizeof(struct tcphdr));
}

static __always_inline __u32 tcp_payload_length(const struct packet *packet, const struct tcphdr *tcp)
{
	return packet->bytes - (packet->transport - packet->network) - tcp->doff * 4;
}

/*
 * Whether Weir must ignore the packet because of its destination, which is one of these:
 * - a broadcast or multicast address (MAC or IP);
 * - a loopback address, in a packet that came from the network.
 */
static __always_inline bool is_multicast(hook_context *context, const struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	__u32 first = bpf_ntohl(packet->key.destination[0]) >> 24;

	return !ethernet || ethernet->h_dest[0] & 1 || (packet->family == FAMILY_V4 ? first >= 224 : first == 0xff) ||
	       (packet->interface != LOOPBACK_INTERFACE &&
		address_is_loopback(packet->family, packet->key.destination));
}

#endif
