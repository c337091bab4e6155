/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A reverse path check, which protects flows against packets that spoof a target's address. Spoofed handshakes could
 * fill the flow table, and a spoofed FIN or RST could end a flow.
 *
 * So a target's handshake packet, FIN or RST changes a flow's state only if it arrives on the interface that leads to
 * the target. A packet that fails this check is still translated and forwarded.
 *
 * VLAN-tagged packets are an exception. Weir sees them on the physical port, and cannot tell which virtual device will
 * receive them. So they always pass if the target is behind a VLAN device, bridge or bond.
 *
 * The check does not help if clients and targets share an interface. The network's edge router must then drop the
 * spoofed packets.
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
 * Whether a VLAN-tagged packet is exempt from the reverse path check. It is exempt if the route to its sender uses a
 * virtual interface, such as eth0.100. Weir sees the packet on eth0, so the check would always fail.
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
