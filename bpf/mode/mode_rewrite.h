/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The mode-dependent functions that rewrite packets and ICMP errors. See mode.h for an overview. */
#ifndef WEIR_MODE_MODE_REWRITE_H
#define WEIR_MODE_MODE_REWRITE_H

#include "mode/dsr.h"
#include "mode/full_nat.h"
#include "mode/nat.h"
#include "mode/proxy_protocol.h"
#include "mode/splice.h"
#include "packet/cross_family.h"

/* Returns a flow's forwarding mode (NAT, full NAT or DSR) and its MODE_CROSS_FAMILY bit. Other bits are masked out. */
static __always_inline enum flow_mode base_mode(const struct flow *flow)
{
	return flow->mode & (MODE_FULL_NAT | MODE_DSR | MODE_CROSS_FAMILY);
}

/*
 * Computes how to rewrite a flow's packets in one direction. Does not set rewrite->hop.
 *
 * "addresses" is needed only if the client or the target uses IPv6.
 *
 * "mode" must equal base_mode(flow). It is a separate argument so that the fast path can pass a constant.
 */
static __always_inline void mode_rewrite(struct rewrite *rewrite, const struct flow *flow,
					 const struct flow_addresses *addresses, __u8 family, enum direction direction,
					 enum flow_mode mode)
{
	*rewrite = (struct rewrite){
		.direction = direction,
		.target = flow->target,
		.proxy = flow_proxy(flow),
		.mode = flow->mode,
		.sequence_offset = flow->sequence_offset,
		.scales = flow->scales,
	};
	/* A flow that translates between IPv4 and IPv6 stores all addresses as 16 bytes, padding IPv4 with zeros. */
	if (mode & MODE_CROSS_FAMILY)
		family = FAMILY_V6;
	if (mode == MODE_DSR)
		dsr_rewrite(rewrite, flow, addresses, family);
	else
		nat_rewrite(rewrite, flow, addresses, family, direction);
	if (mode & MODE_FULL_NAT)
		full_nat_rewrite(rewrite, flow, addresses, family, direction);
}

/* Fills in scratch->rewrite for the flow in scratch->entry, except for the next hop. */
__noinline int mode_rewrite_entry(struct scratch *scratch, enum direction direction)
{
	const struct flow_entry *entry = scratch ? &scratch->entry : NULL;

	if (entry)
		mode_rewrite(&scratch->rewrite, &entry->flow, &entry->addresses, entry->flow.family, direction,
			     base_mode(&entry->flow));
	return 0;
}

/*
 * Combines the fields of "rewrite" into a dummy value. flow_is_unchanged() uses this value as a data dependency, which
 * orders the reads on arm64.
 */
static __always_inline __u32 rewrite_dependency(const struct rewrite *rewrite)
{
	return rewrite_address_delta(rewrite) + rewrite_port_delta(rewrite) + rewrite->target + rewrite->mode +
	       rewrite->sequence_offset + rewrite->scales + address_word(rewrite->destination.address) +
	       rewrite->tunnel.port + rewrite->tunnel.family + rewrite->tunnel.source;
}

/* Erases the TCP options that the flow's mode forbids in a SYN. Returns the checksum delta. */
static __always_inline __u32 mode_translate_syn(hook_context *context, const struct packet *packet, __u8 mode)
{
	__u32 delta = mode & MODE_NO_TIMESTAMPS ? option_erase(context, packet->transport, OPTION_TIMESTAMPS) : 0;

	/* TCP Fast Open would let the client send data ahead of the PROXY header. XDP leaves such a SYN to TC. */
	if (hook_sends_headers() && mode & MODE_PROXY)
		delta += option_erase(context, packet->transport, OPTION_FAST_OPEN) +
			 option_erase(context, packet->transport, OPTION_EXPERIMENT);
	return delta;
}

/*
 * Adjusts a packet's sequence numbers, window and TCP options as the flow's mode requires. Does not change addresses or
 * ports. Returns the checksum delta.
 */
__noinline int mode_translate(hook_context *context, struct scratch *scratch)
{
	__u32 delta;

	if (!scratch)
		return 0;
	delta = scratch->rewrite.mode & MODE_SPLICED ? splice_packet(context, &scratch->packet, &scratch->rewrite) : 0;
	if (is_syn(&scratch->packet))
		delta += mode_translate_syn(context, &scratch->packet, scratch->rewrite.mode);
	return delta + header_shift_packet(context, &scratch->packet, &scratch->rewrite);
}

/*
 * The fast path's version of mode_translate(). Returns false, and changes nothing, if the packet needs the slow path.
 */
static __always_inline bool mode_translate_fast(struct tcphdr *tcp, const struct flow *flow, enum direction direction,
						__u32 *delta)
{
	const struct rewrite rewrite = { .sequence_offset = flow->sequence_offset, .scales = flow->scales };
	const bool forward = direction == DIRECTION_FORWARD;

	if (likely(!(flow->mode & (MODE_SPLICED | MODE_PROXY_V2))))
		return true;
	if (!is_spliced(flow)) {
		if (tcp->syn)
			*delta = header_shift_segment(tcp, direction, proxy_v2_length(flow->family));
		return true;
	}
	if (forward && tcp->doff * 4 > sizeof(*tcp)) /* only the slow path can translate SACK options */
		return false;
	*delta = splice_header(tcp, &rewrite, forward);
	return true;
}

/* Whether the packets of a flow in this mode keep their addresses. */
static __always_inline bool mode_keeps_addresses(__u8 mode)
{
	return mode & MODE_DSR;
}

/* Prepares a direct server return packet for its next hop; see dsr_forward(). */
static __always_inline bool mode_forward_fast(hook_context *context, const struct packet *packet,
					      const struct rewrite *rewrite, const struct hop *hop)
{
	return dsr_forward(context, packet, rewrite, hop);
}

/* Prepares a direct server return packet for its next hop, using scratch->packet and scratch->rewrite. */
__noinline bool mode_forward(hook_context *context, struct scratch *scratch)
{
	return scratch && dsr_forward(context, &scratch->packet, &scratch->rewrite, &scratch->rewrite.hop);
}

/* A non-inlined wrapper of rewrite_to_other_family(). */
__noinline bool mode_change_family(hook_context *context, struct scratch *scratch, bool routed, __u32 mode_delta)
{
	return scratch && rewrite_to_other_family(context, &scratch->packet, &scratch->rewrite,
						  routed ? &scratch->rewrite.hop : NULL, mode_delta);
}

/*
 * Applies scratch->rewrite to the packet. A routed packet also gets the next hop's MACs. Returns false if the packet
 * must be dropped.
 */
static __always_inline bool mode_apply(hook_context *context, struct scratch *scratch, bool routed)
{
	__u32 delta = 0;

	if (mode_keeps_addresses(scratch->rewrite.mode))
		return !routed || mode_forward(context, scratch);
	/* Call mode_translate() only for modes that need it: Spectre mitigations make a call cost about 15 ns. */
	if (scratch->rewrite.mode & (MODE_SPLICED | MODE_PROXY | MODE_NO_TIMESTAMPS))
		delta = mode_translate(context, scratch);
	if (scratch->rewrite.mode & MODE_CROSS_FAMILY)
		return mode_change_family(context, scratch, routed, delta);
	return rewrite_packet(context, &scratch->packet, &scratch->rewrite, routed ? &scratch->rewrite.hop : NULL,
			      delta);
}

/* The following functions are for ICMP errors. */

/* Fills in scratch->rewrite for translating an ICMP error. */
static __always_inline void mode_rewrite_quoted(struct scratch *scratch, enum direction direction)
{
	mode_rewrite_entry(scratch, direction);
	/*
	 * Weir has shifted the SYN's sequence number to make room for the PROXY header. Undo that shift in the SYN that
	 * the ICMP error quotes.
	 */
	if (scratch->entry.flow.state == FLOW_SYN_SENT)
		scratch->rewrite.header_shift = header_length(&scratch->entry);
}

/*
 * Whether Weir may report this MTU in an ICMP error. A target caches one path MTU per address. In full NAT, clients
 * share a source address, so one client's tiny MTU would affect them all.
 */
static __always_inline bool mode_may_report_mtu(const struct rewrite *rewrite, bool to_target, __u32 mtu)
{
	/*
	 * The limit applies to ordinary full NAT only. With IPv4/IPv6 translation, IPv6's minimum MTU is protection
	 * enough.
	 */
	return !to_target || (rewrite->mode & (MODE_FULL_NAT | MODE_CROSS_FAMILY)) != MODE_FULL_NAT ||
	       mtu >= SHARED_MTU_MIN;
}

/*
 * Whether Weir can find the target for an ICMP error without a flow record. Direct server return selects targets by
 * hash, so hashing the packet inside the error finds the same target again.
 */
static __always_inline bool mode_needs_no_record(const struct service *service)
{
	return service && service->flags & SERVICE_DSR;
}

/* Translates the sequence number in the packet that an ICMP error quotes. Returns the checksum delta. */
static __always_inline __u32 mode_translate_quote(hook_context *context, const struct quote *quote,
						  const struct rewrite *rewrite)
{
	return (rewrite->mode & MODE_SPLICED ? splice_quote(context, quote, rewrite) : 0) +
	       header_shift_quote(context, quote, rewrite);
}

/* Prepares NAT for the outer IP header of an ICMP error. */
static __always_inline void mode_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet,
					      const struct quote *quote)
{
	if (rewrite->mode & MODE_FULL_NAT)
		full_nat_icmp_rewrite(rewrite, packet);
	else
		nat_icmp_rewrite(rewrite, packet, quote);
}

#endif
