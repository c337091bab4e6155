/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The parts of the TC hook that all TC programs share. */
#ifndef WEIR_HOOK_TC_H
#define WEIR_HOOK_TC_H

#include "flow/direct.h"
#include "mode/mode.h"
#include "output/fragmentation.h"
#include "output/guard.h"
#include "output/send.h"

/*
 * The maximum number of header bytes that the pipeline reads. It covers Ethernet, two VLAN tags, the longest IP and
 * transport headers, and the headers that an ICMP error quotes.
 */
#define HEADERS 192

static __always_inline __u32 hook_length(hook_context *context)
{
	return context->len;
}

static __always_inline bool hook_is_egress(const struct packet *packet)
{
	return packet->egress;
}

/* TC never misses a VLAN tag, because a tag that the NIC has stripped is kept in the socket buffer. */
static __always_inline bool hook_may_miss_vlan(const struct packet *packet)
{
	(void)packet;
	return false;
}

static __always_inline bool must_defer_to_tc(const struct packet *packet, const struct hop *hop)
{
	(void)packet;
	(void)hop;
	return false;
}

static __always_inline bool hook_sends_headers(void)
{
	return true;
}

static __always_inline bool hook_answers_refusals(void)
{
	return true;
}

static __always_inline void hook_update_checksum(hook_context *context, __u32 delta)
{
	bpf_csum_update(context, delta);
}

/* Updates the TCP or UDP checksum, including an offloaded one (CHECKSUM_PARTIAL). Returns 0 on failure. */
__noinline int fix_checksum(hook_context *context, struct packet *packet, __u32 address_delta, __u32 header_delta)
{
	const __sum16 *check;
	__u32 offset;
	__u64 flags;
	bool udp, v6;

	if (!packet)
		return 0;
	udp = packet->key.protocol == IPPROTO_UDP;
	v6 = packet->family == FAMILY_V6;
	offset = packet->transport + checksum_offset(packet->key.protocol);
	flags = udp ? BPF_F_MARK_MANGLED_0 : 0; /* UDP must send a computed checksum of 0 as 0xffff */
	check = packet_at(context, offset, sizeof(*check));
	if (!check)
		return 0;
	if (udp && !*check) { /* the datagram has no checksum, and is left without one */
		hook_update_checksum(context, header_delta + (v6 ? address_delta : 0));
		return 1;
	}
	if (bpf_l4_csum_replace(context, offset, 0, address_delta, flags | BPF_F_PSEUDO_HDR) ||
	    bpf_l4_csum_replace(context, offset, 0, header_delta, flags))
		return 0;
	/*
	 * skb->csum is the kernel's sum over the whole packet, so it must reflect the new addresses. IPv4 needs no
	 * update, because its header checksum changes by the opposite amount. IPv6 has no header checksum.
	 */
	if (v6)
		hook_update_checksum(context, address_delta);
	return 1;
}

static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 header_delta)
{
	return fix_checksum(context, (struct packet *)packet, address_delta, header_delta);
}

/*
 * Makes room for a tunnel's headers. The BPF_F_ADJ_ROOM_ENCAP_* flags tell the kernel how to segment an encapsulated
 * GSO packet. BPF_F_ADJ_ROOM_FIXED_GSO keeps the original segment size.
 */
static __always_inline bool hook_make_room(hook_context *context, struct tunnel tunnel)
{
	__u64 outer = (tunnel.family == FAMILY_V4 ? BPF_F_ADJ_ROOM_ENCAP_L3_IPV4 : BPF_F_ADJ_ROOM_ENCAP_L3_IPV6) |
		      (tunnel.port ? BPF_F_ADJ_ROOM_ENCAP_L4_UDP : 0);

	return !bpf_skb_adjust_room(context, tunnel_overhead(tunnel), BPF_ADJ_ROOM_MAC,
				    outer | BPF_F_ADJ_ROOM_FIXED_GSO);
}

static __always_inline bool hook_replace_ip_header(hook_context *context, const struct packet *packet,
						   __u32 extension_bytes)
{
	const int options = packet->transport - ETH_HLEN - ip_header_length(packet->family);
	const struct ipv6hdr zeros = {};

	if (options && bpf_skb_adjust_room(context, -options, BPF_ADJ_ROOM_NET, BPF_F_ADJ_ROOM_FIXED_GSO))
		return false;
	/*
	 * Subtract the old IP header from skb->csum, the kernel's sum over the whole packet. BPF_F_RECOMPUTE_CSUM
	 * subtracts any bytes that are overwritten, so overwrite the header with zeros.
	 */
	if (packet->family == FAMILY_V6 ?
		    bpf_skb_store_bytes(context, ETH_HLEN, &zeros, sizeof(struct ipv6hdr), BPF_F_RECOMPUTE_CSUM) :
		    /*
		     * A valid IPv4 header sums to zero, so it does not affect skb->csum. Subtract the header only if
		     * removing its options has made it invalid.
		     */
		    options &&
			    bpf_skb_store_bytes(context, ETH_HLEN, &zeros, sizeof(struct iphdr), BPF_F_RECOMPUTE_CSUM))
		return false;
	return !bpf_skb_change_proto(context, ethertype_of(other_family(packet->family)), 0) &&
	       !(extension_bytes && bpf_skb_adjust_room(context, extension_bytes, BPF_ADJ_ROOM_NET, 0));
}

/*
 * Prepares a packet for translation between IPv4 and IPv6. Returns false if it cannot be translated (RFC 7915 section
 * 4.5).
 */
__noinline bool prepare_other_family(hook_context *context, struct packet *packet)
{
	if (!packet || packet->egress || context->len - packet->transport > IPV4_PAYLOAD_MAX)
		return false;
	if (packet->family == FAMILY_V6)
		return !is_fragment(packet) || final_fragment_header(context, packet);
	/* IPv6 requires a UDP checksum. A missing checksum can be computed only for an unfragmented datagram. */
	return !lacks_udp_checksum(context, packet) ||
	       (!is_fragment(packet) && complete_checksum(context, packet, true));
}

__noinline enum step tc_translate(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	enum reason obstacle = REASON_NONE;
	struct packet *packet;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	/*
	 * Find out why the packet cannot be redirected to its next hop. obstacle_of() is slow, so call it only if a
	 * quick test shows a possible problem.
	 */
	if (is_fragment(packet) || hop_obstacle(packet, &scratch->rewrite.hop))
		obstacle = obstacle_of(context, packet, &scratch->rewrite);
	scratch->obstacle = obstacle;
	if (obstacle == REASON_FRAGMENTED) /* do not count the packet here; its fragments will be counted */
		return STEP_FRAGMENT;
	if (scratch->rewrite.mode & MODE_CROSS_FAMILY && !is_drop(obstacle) && !prepare_other_family(context, packet))
		return refuse(scratch, REASON_UNTRANSLATABLE);
	/* A reply that is left to the kernel's stack will reach the egress hook, and is counted there. */
	if (obstacle != REASON_REPLY_BY_STACK)
		count_packet(scratch, settings);
	if (is_drop(obstacle) || stays_untranslated(obstacle))
		return refuse(scratch, obstacle);
	if ((is_routed(packet, obstacle) && !pop_vlan_tag(context, packet)) ||
	    !mode_apply(context, scratch, is_routed(packet, obstacle)))
		return refuse(scratch, REASON_REWRITE_FAILED);
	return STEP_SEND;
}

static __always_inline enum step hook_translate(hook_context *context, struct scratch *scratch)
{
	return tc_translate(context, scratch);
}

static __always_inline int hook_send(hook_context *context, struct scratch *scratch)
{
	return tc_send(context, &scratch->packet, &scratch->rewrite, scratch->obstacle);
}

/* Pulls the headers into the linear buffer, and initializes the packet from the socket buffer's metadata. */
static __always_inline void tc_begin(hook_context *context, struct packet *packet, bool egress)
{
	__u32 linear = packet_pointer(context, data_end) - packet_pointer(context, data);

	if (linear < HEADERS && linear < context->len)
		bpf_skb_pull_data(context, min_u32(context->len, HEADERS));
	*packet = (struct packet){
		.interface = context->ifindex,
		/* A packet whose tag the NIC has stripped still belongs to a VLAN, so set PACKET_VLAN. */
		.flags = (context->vlan_present ? PACKET_VLAN : 0) | (context->gso_size ? PACKET_GSO : 0),
		.gso_size = context->gso_size,
		.egress = egress,
	};
}

static __always_inline bool may_be_direct(const struct scratch *scratch)
{
	const struct packet *packet = &scratch->packet;

	return (scratch->reason == REASON_NOT_SERVICE || scratch->reason == REASON_NO_FLOW) && !packet->egress &&
	       packet->key.protocol == IPPROTO_TCP && !(packet->flags & PACKET_LATER_FRAGMENT) &&
	       port_filter_has(packet->key.destination_port, IPPROTO_TCP, PORT_TARGET_TCP);
}

/*
 * Returns the TC verdict for a packet that Weir does not forward. The packet is either dropped, or passed unchanged to
 * the next TC program and the kernel.
 */
static __always_inline int tc_refuse(hook_context *context, struct scratch *scratch)
{
	if (is_drop(scratch->reason))
		return drop(scratch->reason);
	if (guard_refuses(context, &scratch->packet))
		return drop(REASON_PROTECTED);
	if (may_be_direct(scratch))
		direct_note(context, scratch);
	count_reason(scratch->reason);
	return TC_ACT_UNSPEC;
}

#endif
