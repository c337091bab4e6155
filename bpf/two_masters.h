/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Keeps all neighbours with one node while two VRRP masters have the same address (split brain).
 *
 * A neighbour that already knows the address follows the last announcement: a gratuitous ARP or an unsolicited
 * neighbour advertisement. A neighbour that must ask would get an answer from both masters, and could keep either one.
 * A connection's requests and replies would then pass different nodes, which cannot replicate it to each other.
 *
 * So only the master that announced the address last answers. The other master drops the request. If the same
 * neighbour asks again, this host assumes that the other one has failed, and answers until that host's next
 * announcement.
 */
#ifndef WEIR_TWO_MASTERS_H
#define WEIR_TWO_MASTERS_H

#include "packet/interface.h"
#include "packet/parse.h"

#define ARP_REQUEST bpf_htons(1)
#define NEIGHBOUR_SOLICITATION 135
#define NEIGHBOUR_ADVERTISEMENT 136
#define NEIGHBOUR_HOP_LIMIT 255 /* proves that the message comes from this link (RFC 4861 section 7.1) */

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

enum resolution {
	RESOLUTION_NONE,
	RESOLUTION_REQUEST,
	RESOLUTION_ANNOUNCEMENT,
};

static __always_inline enum resolution read_arp(hook_context *context, struct own_address *address)
{
	const struct arp_message *arp = packet_at(context, ETH_HLEN, sizeof(*arp));

	if (!arp || arp->protocol != bpf_htons(ETH_P_IP) || arp->hardware_length != ETH_ALEN)
		return RESOLUTION_NONE;
	address->family = FAMILY_V4;
	address->address[0] = arp->target;
	if (arp->sender == arp->target)
		return RESOLUTION_ANNOUNCEMENT;
	return arp->operation == ARP_REQUEST ? RESOLUTION_REQUEST : RESOLUTION_NONE;
}

static __always_inline enum resolution read_neighbour_discovery(hook_context *context, const struct packet *packet,
								struct own_address *address)
{
	const struct neighbour_message *message = packet_at(context, packet->transport, sizeof(*message));

	if (!message || packet->key.protocol != IPPROTO_ICMPV6 || packet->ttl != NEIGHBOUR_HOP_LIMIT ||
	    is_fragment(packet))
		return RESOLUTION_NONE;
	address->family = FAMILY_V6;
	__builtin_memcpy(address->address, message->target, sizeof(address->address));
	if (message->icmp.type == NEIGHBOUR_ADVERTISEMENT)
		return RESOLUTION_ANNOUNCEMENT;
	return message->icmp.type == NEIGHBOUR_SOLICITATION ? RESOLUTION_REQUEST : RESOLUTION_NONE;
}

/*
 * Whether a frame asks for an address of this host that another host has announced more recently. Also records the
 * announcements of both hosts, so it must see this host's own frames at egress too.
 *
 * Only broadcasts and multicasts count. A unicast request comes from a neighbour that already uses this host.
 */
__noinline bool is_left_to_other_master(hook_context *context, struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	const struct settings *settings = settings_find();
	struct announcement_key key = {};
	const __u32 *announced, *ignored;
	enum resolution resolution;
	__u32 time;

	if (!packet || !ethernet || !settings || !settings->replicates || !(ethernet->h_dest[0] & 1) ||
	    packet->flags & PACKET_VLAN)
		return false;
	resolution = ethernet->h_proto == bpf_htons(ETH_P_ARP) ?
			     read_arp(context, &key.address) :
			     read_neighbour_discovery(context, packet, &key.address);
	key.interface = packet->interface;
	if (resolution == RESOLUTION_ANNOUNCEMENT && packet->egress)
		bpf_map_delete_elem(&announcements, &key);
	if (resolution == RESOLUTION_NONE || packet->egress || !bpf_map_lookup_elem(&own_addresses, &key.address))
		return false;
	if (resolution == RESOLUTION_ANNOUNCEMENT) {
		time = jiffies();
		/* Masters that share a virtual MAC address give the same answer. */
		if (!is_local_mac(local_mac_key(ethernet->h_source, packet->interface)))
			bpf_map_update_elem(&announcements, &key, &time, BPF_ANY);
		return false;
	}
	announced = bpf_map_lookup_elem(&announcements, &key);
	if (!announced)
		return false;
	time = *announced;
	__builtin_memcpy(key.neighbour, ethernet->h_source, ETH_ALEN);
	ignored = bpf_map_lookup_elem(&announcements, &key);
	if (!ignored || *ignored != time)
		return !bpf_map_update_elem(&announcements, &key, &time, BPF_ANY);
	__builtin_memset(key.neighbour, 0, ETH_ALEN);
	bpf_map_delete_elem(&announcements, &key);
	return false;
}

#endif
