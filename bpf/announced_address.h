/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Adds a VIP to the map own_addresses before the first client's packet after a failover.
 *
 * User space updates that map some milliseconds after an address arrives, and not at all while the Weir process is
 * stopped. Until then, listeners with :address :local would refuse the VIP's clients, and wildcard listeners would not
 * use the VIP as a NAT source address. So the data path adds an address itself if both of these hold:
 *
 * - This host has announced the address, as the sender of an ARP message or in a neighbour advertisement. That alone is
 *   not enough, because proxy ARP announces addresses that the host only routes.
 * - A route lookup says that the kernel would not forward packets to the address. That alone is not enough either,
 *   because bpf_fib_lookup() gives the same result for broadcast addresses and for addresses without a route.
 *
 * Linux may add the route of a new IPv6 address only after keepalived has announced the address. So the announcement is
 * recorded, and a :local listener repeats the route lookup for a client's packet.
 *
 * Only user space removes addresses from own_addresses.
 */
#ifndef WEIR_ANNOUNCED_ADDRESS_H
#define WEIR_ANNOUNCED_ADDRESS_H

#include "output/next_hop.h"
#include "packet/neighbour.h"

/* Adds an announced address to own_addresses, unless the kernel would forward its packets. Returns true if added. */
static __always_inline bool learn_if_local(hook_context *context, const struct packet *packet,
					   const struct own_address *address)
{
	struct bpf_fib_lookup fib = {};

	fib_begin(&fib, packet, address->family);
	__builtin_memcpy(fib.ipv6_dst, address->address, sizeof(fib.ipv6_dst));
	return fib_lookup(context, &fib) == BPF_FIB_LKUP_RET_NOT_FWDED &&
	       !bpf_map_update_elem(&own_addresses, address, &(__u32){ 1 }, BPF_ANY);
}

/* Records the address that an outgoing frame announces, if any. */
__noinline int note_announced_address(hook_context *context, struct packet *packet)
{
	const struct ethhdr *ethernet = packet_at(context, 0, sizeof(*ethernet));
	struct announcement_key key = {};
	__u32 now;

	if (!packet || !ethernet)
		return 0;
	if (ethernet->h_proto == bpf_htons(ETH_P_ARP)) {
		const struct arp_message *arp = arp_message_of(context);

		if (!arp || !arp->sender) /* an ARP probe has no sender address */
			return 0;
		key.address.family = FAMILY_V4;
		key.address.address[0] = arp->sender;
	} else {
		const struct neighbour_message *message = neighbour_message_of(context, packet);

		if (!message || message->icmp.type != NEIGHBOUR_ADVERTISEMENT)
			return 0;
		key.address.family = FAMILY_V6;
		__builtin_memcpy(key.address.address, message->target, sizeof(key.address.address));
	}
	/* Ignore the frames of other hosts, which this host may bridge. */
	if (!is_local_mac(local_mac_key(ethernet->h_source, ANY_INTERFACE)))
		return 0;
	now = jiffies();
	bpf_map_update_elem(&announcements, &key, &now, BPF_ANY);
	if (!bpf_map_lookup_elem(&own_addresses, &key.address))
		learn_if_local(context, packet, &key.address);
	return 0;
}

/* If the packet's destination is a new address of this host, adds the address to own_addresses and returns true. */
__noinline bool learn_announced_address(hook_context *context, struct packet *packet)
{
	struct announcement_key key = {};

	if (!packet)
		return false;
	key.address.family = packet->family;
	__builtin_memcpy(key.address.address, packet->key.destination, sizeof(key.address.address));
	return bpf_map_lookup_elem(&announcements, &key) && learn_if_local(context, packet, &key.address);
}

#endif
