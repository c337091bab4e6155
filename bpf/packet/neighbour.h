/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Parses ARP and IPv6 neighbour discovery (NDP) messages. */
#ifndef WEIR_PACKET_NEIGHBOUR_H
#define WEIR_PACKET_NEIGHBOUR_H

#include "packet/parse.h"

#define ARP_REQUEST bpf_htons(1)
#define NEIGHBOUR_SOLICITATION 135
#define NEIGHBOUR_ADVERTISEMENT 136
#define NEIGHBOUR_HOP_LIMIT 255 /* proves that the message comes from this link (RFC 4861 section 7.1) */
#define NEIGHBOUR_OVERRIDE bpf_htonl(1 << 29) /* without this flag, neighbours keep their cached MAC */

/* An ARP message for IPv4 on Ethernet (RFC 826). */
struct arp_message {
	__be16 hardware;
	__be16 protocol;
	__u8 hardware_length;
	__u8 protocol_length;
	__be16 operation;
	__u8 sender_mac[ETH_ALEN];
	__be32 sender;
	__u8 target_mac[ETH_ALEN];
	__be32 target;
} __attribute__((packed));

/* The start of a neighbour solicitation or advertisement (RFC 4861 section 4). */
struct neighbour_message {
	struct icmp_header icmp;
	__be32 target[4];
};

/* Returns the message in a frame whose EtherType is ARP, or NULL if the message is not about IPv4 on Ethernet. */
static __always_inline const struct arp_message *arp_message_of(hook_context *context)
{
	const struct arp_message *arp = packet_at(context, ETH_HLEN, sizeof(*arp));

	return arp && arp->protocol == bpf_htons(ETH_P_IP) && arp->hardware_length == ETH_ALEN ? arp : NULL;
}

/* Returns the packet's NDP message, or NULL if the packet cannot be one. The caller must check the ICMPv6 type. */
static __always_inline const struct neighbour_message *neighbour_message_of(hook_context *context,
									    const struct packet *packet)
{
	if (packet->family != FAMILY_V6 || packet->key.protocol != IPPROTO_ICMPV6 ||
	    packet->ttl != NEIGHBOUR_HOP_LIMIT || is_fragment(packet))
		return NULL;
	return packet_at(context, packet->transport, sizeof(struct neighbour_message));
}

#endif
