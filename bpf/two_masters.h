/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Makes all neighbours send to the same host while two VRRP masters have the same address (split brain). The masters
 * cannot replicate connections to each other, so both directions of a connection must use the same master.
 *
 * A master announces the address with a gratuitous ARP or an unsolicited neighbour advertisement. Neighbours that have
 * the address cached then switch to that master. But any other neighbour has to ask for the address. It would get an
 * answer from both masters, and could keep either MAC.
 *
 * So only the master that announced the address last answers. Suppose that master A announced it after master B:
 *
 * 1. A neighbour asks for the address. A answers, and B drops the request.
 * 2. If the same neighbour asks again at least half a second later, B concludes that A has failed.
 * 3. B then answers all requests, until A announces the address again.
 *
 * Limits: B is not told when A releases the address, so a neighbour may have to ask twice after a brief takeover by A.
 * A master that runs an older Weir version answers every request.
 */
#ifndef WEIR_TWO_MASTERS_H
#define WEIR_TWO_MASTERS_H

#include "packet/interface.h"
#include "packet/neighbour.h"

#define ANNOUNCEMENT_SECONDS 60 /* another host's announcement of an address is ignored after this time */

enum resolution {
	RESOLUTION_NONE,
	RESOLUTION_REQUEST,
	RESOLUTION_ANNOUNCEMENT,
};

static __always_inline enum resolution read_arp(hook_context *context, struct own_address *address)
{
	const struct arp_message *arp = arp_message_of(context);

	if (!arp)
		return RESOLUTION_NONE;
	address->family = FAMILY_V4;
	address->address[0] = arp->target;
	if (arp->sender == arp->target)
		return RESOLUTION_ANNOUNCEMENT;
	return arp->operation == ARP_REQUEST && arp->sender ? RESOLUTION_REQUEST : RESOLUTION_NONE;
}

static __always_inline enum resolution read_neighbour_discovery(hook_context *context, const struct packet *packet,
								struct own_address *address)
{
	const struct neighbour_message *message = neighbour_message_of(context, packet);
	const __be32 unspecified[4] = {};

	if (!message || same_address(packet->key.source, unspecified))
		return RESOLUTION_NONE;
	address->family = FAMILY_V6;
	__builtin_memcpy(address->address, message->target, sizeof(address->address));
	if (message->icmp.type == NEIGHBOUR_ADVERTISEMENT)
		return packet->egress || message->icmp.rest & NEIGHBOUR_OVERRIDE ? RESOLUTION_ANNOUNCEMENT :
										   RESOLUTION_NONE;
	return message->icmp.type == NEIGHBOUR_SOLICITATION ? RESOLUTION_REQUEST : RESOLUTION_NONE;
}

static __always_inline void set_origin(struct announcement_key *key, __u32 interface, const __u8 *mac)
{
	key->interface = interface;
	__builtin_memcpy(key->mac, mac, ETH_ALEN);
}

static __always_inline void note_announcement(const struct packet *packet, const struct ethhdr *ethernet,
					      struct announcement_key *key)
{
	const __u8 no_mac[ETH_ALEN] = {};
	const __u32 now = jiffies();

	set_origin(key, packet->interface, no_mac);
	if (packet->egress) {
		bpf_map_delete_elem(&announcements, key);
		return;
	}
	/*
	 * Record the other master's announcement. Ignore it if it has one of our own MAC addresses: it is then our own
	 * frame, or both masters share a virtual MAC and need no arbitration.
	 */
	if (!is_local_mac(local_mac_key(ethernet->h_source, ANY_INTERFACE)))
		bpf_map_update_elem(&announcements, key, &now, BPF_ANY);
}

/*
 * Whether to ignore an ARP or NDP request because another VRRP master announced the address more recently.
 *
 * We ignore only a neighbour's first attempt. If the other master is down, the neighbour retries one second later
 * (RFC 4861 section 10), and we answer.
 */
static __always_inline bool is_first_attempt(const struct packet *packet, const struct ethhdr *ethernet,
					     struct announcement_key *key, const struct settings *settings)
{
	const __u8 no_mac[ETH_ALEN] = {};
	const __u32 *announced, *dropped;
	__u32 announcement_age, now;

	set_origin(key, packet->interface, no_mac);
	announced = bpf_map_lookup_elem(&announcements, key);
	if (!announced)
		return false;
	now = jiffies();
	announcement_age = now - *announced;
	if (announcement_age > ANNOUNCEMENT_SECONDS * settings->hz)
		return false;
	set_origin(key, packet->interface, ethernet->h_source);
	dropped = bpf_map_lookup_elem(&announcements, key);
	if (!dropped || now - *dropped > announcement_age)
		return !bpf_map_update_elem(&announcements, key, &now, BPF_ANY);
	/*
	 * A request within 0.5 s of the first is a duplicate and not a retry. Linux can send two NDP requests at once
	 * for a gateway; see rt6_probe().
	 */
	if (now - *dropped < settings->hz / 2)
		return true;
	set_origin(key, packet->interface, no_mac);
	bpf_map_delete_elem(&announcements, key);
	return false;
}

/*
 * Whether to drop an ARP or NDP request because another VRRP master should answer it.
 *
 * This function also tracks which master announced an address last, so call it for outgoing frames too.
 */
__noinline bool is_left_to_other_master(hook_context *context, struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	const struct settings *settings = settings_find();
	struct announcement_key key = {};
	enum resolution resolution;

	/*
	 * Handle only broadcast and multicast messages. A unicast request reaches just one master, so it cannot get
	 * conflicting answers.
	 */
	if (!packet || !ethernet || !settings->replicates || !(ethernet->h_dest[0] & 1) || packet->flags & PACKET_VLAN)
		return false;
	resolution = ethernet->h_proto == bpf_htons(ETH_P_ARP) ?
			     read_arp(context, &key.address) :
			     read_neighbour_discovery(context, packet, &key.address);
	/*
	 * Incoming ARP and NDP messages matter only if they are about one of our addresses. Outgoing messages are not
	 * filtered, because this host may announce a new VIP before Weir has added it to own_addresses.
	 */
	if (resolution == RESOLUTION_NONE || (!packet->egress && !bpf_map_lookup_elem(&own_addresses, &key.address)))
		return false;
	if (resolution == RESOLUTION_REQUEST)
		return !packet->egress && is_first_attempt(packet, ethernet, &key, settings);
	note_announcement(packet, ethernet, &key);
	return false;
}

#endif
