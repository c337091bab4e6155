/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A reverse path check for packets that have a target's address as their source.
 *
 * An attacker can forge a target's address. By forging whole handshakes (SYN, SYN-ACK and ACK), the attacker could fill
 * the flow table. By forging a FIN or RST, the attacker could end flows. So a target's packet updates its flow's state
 * only if it arrives on the interface of the route to the target. A packet that fails the check is still translated and
 * forwarded. Handshake packets, FINs and RSTs are checked; data packets are not.
 *
 * A packet with a VLAN tag arrives on a physical port, but belongs to a VLAN device or a bridge on top of that port. So
 * a tagged packet passes the check if the route to the target uses any VLAN device, bridge or bond. If the route uses a
 * physical port, the packet must arrive on that port, with or without a tag.
 *
 * If targets and clients share an interface, this check cannot distinguish them. In that case, the network's edge
 * router must drop incoming packets that have a target's address as their source.
 */
#ifndef WEIR_OUTPUT_REVERSE_PATH_H
#define WEIR_OUTPUT_REVERSE_PATH_H

#include "output/next_hop.h"

/*
 * Returns the outgoing interface of the route back to a packet's source. Returns HOP_STACK if there is no route, and
 * HOP_UNRESOLVED if the lookup is inconclusive.
 */
static __always_inline __u32 route_to_source(hook_context *context, const struct packet *packet, __u32 arrival)
{
	/* Use a packet length of 1, so that the route lookup cannot fail with "packet too big". */
	struct bpf_fib_lookup fib = {
		.tot_len = 1,
		.ifindex = arrival,
		.family = packet->family == FAMILY_V4 ? ADDRESS_FAMILY_INET : ADDRESS_FAMILY_INET6,
	};
	long result;

	__builtin_memcpy(fib.ipv6_src, packet->key.destination, sizeof(fib.ipv6_src));
	__builtin_memcpy(fib.ipv6_dst, packet->key.source, sizeof(fib.ipv6_dst));
	result = fib_lookup(context, &fib);
	if (result < 0 || result == BPF_FIB_LKUP_RET_FWD_DISABLED || result == BPF_FIB_LKUP_RET_UNSUPP_LWT)
		return HOP_UNRESOLVED;
	return result == BPF_FIB_LKUP_RET_SUCCESS || result == BPF_FIB_LKUP_RET_NO_NEIGH ? fib.ifindex : HOP_STACK;
}

/*
 * Whether a VLAN-tagged packet may have arrived on the interface "expected". If that interface is a VLAN device, bridge
 * or bond, assume that it did. The data path cannot check, because it sees only the physical port.
 */
static __always_inline bool may_be_tagged(const struct packet *packet, __u32 expected)
{
	return packet->flags & PACKET_VLAN && !packet->egress && interface_has(expected, LINK_STACKED);
}

/*
 * Reverse path check: whether a target's reply arrived on the interface that leads to that target. A reply on the wrong
 * interface is counted as REASON_REPLY_UNPROVEN.
 */
__noinline bool is_from_target(hook_context *context, struct packet *packet, __u32 index)
{
	const struct settings *settings = settings_find();
	const struct target_counters *known;
	const struct target *target;
	__u32 arrival, expected;

	if (!packet)
		return false;
	arrival = bond_of(context->ingress_ifindex);
	/* A packet that this host has sent cannot be forged, and has no incoming interface to check. */
	if (!arrival || arrival == LOOPBACK_INTERFACE)
		return true;
	target = bpf_map_lookup_elem(&targets, &index);
	known = counters_of(index);
	if (!target || !known)
		return false;
	if (target->interface)
		expected = target->interface;
	else if (known->hop.interface != HOP_STACK && hop_is_current(&known->hop, settings))
		expected = known->hop.interface & HOP_NUMBER;
	else
		expected = route_to_source(context, packet, arrival);
	if (expected == HOP_UNRESOLVED || expected == arrival || may_be_tagged(packet, expected))
		return true;
	count_reason(REASON_REPLY_UNPROVEN);
	return false;
}

#endif
