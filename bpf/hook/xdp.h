/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP hook. It forwards ordinary TCP and UDP packets before the kernel allocates a socket buffer.
 *
 * All other packets continue unchanged to weir_ingress, the TC program on the same interface. Examples:
 * - fragments, ICMP, and packets with extra headers
 * - packets whose outgoing interface accepts no XDP frames
 * - packets whose next hop has no known MAC
 */
#ifndef WEIR_HOOK_XDP_H
#define WEIR_HOOK_XDP_H

#include "mode/mode.h"
#include "packet/interface.h"
#include "packet/parse.h"
#include "select/rejection.h"

/* Kernels before 5.18 lack bpf_xdp_get_buff_len(). They have no multi-buffer frames, so data_end gives the length. */
static __always_inline __u32 hook_length(hook_context *context)
{
	if (bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_xdp_get_buff_len))
		return bpf_xdp_get_buff_len(context);
	return packet_pointer(context, data_end) - packet_pointer(context, data);
}

static __always_inline bool hook_is_egress(const struct packet *packet)
{
	(void)packet;
	return false;
}

static __always_inline bool strips_vlan_tags(__u32 interface)
{
	return is_special_interface(interface) && interface_has_by_call(interface, LINK_UNTAGS);
}

static __always_inline bool hook_may_miss_vlan(const struct packet *packet)
{
	return strips_vlan_tags(packet->interface);
}

static __always_inline bool must_defer_to_tc(const struct packet *packet, const struct hop *hop)
{
	if (hop->interface == HOP_UNRESOLVED || hop->interface > HOP_NUMBER || packet->ttl <= 1 ||
	    packet->bytes > hop->mtu)
		return true;
	return packet->flags & PACKET_MULTI_BUFFER && !interface_has_by_call(hop->interface, LINK_SCATTERED);
}

static __always_inline bool hook_sends_headers(void)
{
	return false;
}

static __always_inline bool hook_answers_refusals(void)
{
	return false;
}

static __always_inline enum step hook_guard_probe(hook_context *context, struct scratch *scratch)
{
	(void)context;
	(void)scratch;
	return STEP_DEFER;
}

static __always_inline __sum16 *checksum_of(hook_context *context, const struct packet *packet)
{
	return packet_at(context, packet->transport + checksum_offset(packet->key.protocol), sizeof(__sum16));
}

/* Applies a delta to the TCP or UDP checksum at "check". */
static __always_inline void checksum_write(__sum16 *check, const struct packet *packet, __u32 delta)
{
	if (unlikely(is_udp(packet) && !*check))
		return;
	/*
	 * Apply the delta like checksum_apply(), but produce 0xffff instead of 0. In UDP, 0 would mean "no checksum"
	 * (RFC 768). TCP accepts both values.
	 */
	*check = checksum_fold(*check + (__u64)~delta);
}

static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 header_delta)
{
	__sum16 *check = checksum_of(context, packet);

	if (check)
		checksum_write(check, packet, address_delta + header_delta);
	return check;
}

/* Does nothing, because XDP keeps no checksum of the whole packet. The TC version updates skb->csum. */
static __always_inline void hook_update_checksum(hook_context *context, __u32 delta)
{
	(void)context;
	(void)delta;
}

static __always_inline bool hook_make_room(hook_context *context, struct tunnel tunnel)
{
	return !bpf_xdp_adjust_head(context, -(int)tunnel_overhead(tunnel));
}

/*
 * Resizes the packet for a translation between IPv4 and IPv6. The length always changes by 20 bytes, because the XDP
 * program never forwards fragments or packets with IP options.
 */
static __always_inline bool hook_replace_ip_header(hook_context *context, const struct packet *packet,
						   __u32 extension_bytes)
{
	(void)extension_bytes;
	return !bpf_xdp_adjust_head(context,
				    packet->family == FAMILY_V6 ? IP_HEADER_DIFFERENCE : -IP_HEADER_DIFFERENCE);
}

__noinline enum step xdp_translate(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();

	if (!scratch)
		return STEP_DEFER;
	count_packet(scratch, settings);
	if (!mode_apply(context, scratch, true))
		return refuse(scratch, REASON_REWRITE_FAILED);
	return STEP_SEND;
}

static __always_inline enum step hook_translate(hook_context *context, struct scratch *scratch)
{
	return xdp_translate(context, scratch);
}

static __always_inline int xdp_send(__u32 incoming_interface, const struct hop *hop)
{
	if (hop->interface == incoming_interface)
		return XDP_TX;
	/*
	 * Ignore the result, because bpf_redirect() cannot fail with flags 0. Returning a constant saves branches in
	 * the callers.
	 */
	bpf_redirect(hop->interface, 0);
	return XDP_REDIRECT;
}

static __always_inline int hook_send(hook_context *context, struct scratch *scratch)
{
	(void)context;
	return xdp_send(scratch->packet.interface, &scratch->rewrite.hop);
}

__noinline enum step xdp_parse(hook_context *context, struct scratch *scratch)
{
	if (!scratch)
		return STEP_DEFER;
	scratch->packet = (struct packet){ .interface = context->ingress_ifindex };
	return parse_plain(context, &scratch->packet) ? STEP_FIND_CONFIRMED : STEP_DEFER;
}

static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress)
{
	(void)egress;
	return xdp_parse(context, scratch);
}

/*
 * Handles a packet that XDP does not forward. Silent drops happen here, and everything else goes on to TC.
 *
 * XDP sends no RSTs or ICMP errors, because they may not fit in its buffer.
 */
static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress)
{
	(void)context;
	(void)egress;
	if (step != STEP_REFUSE || !is_drop(scratch->reason) || is_rejected(&scratch->packet, scratch->reason))
		return XDP_PASS;
	count_reason(scratch->reason);
	return XDP_DROP;
}

static __always_inline bool hook_proxies_handshakes(void)
{
	return false;
}

static __always_inline bool hook_made_syn(void)
{
	return false;
}

static __always_inline const struct route *hook_route(void)
{
	return NULL;
}

#endif
