/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Rewrites, counts and sends a packet whose flow the XDP fast path has found. The packet is left unchanged for the slow
 * path if its next hop is unknown, or if XDP cannot send it.
 */
#ifndef WEIR_FAST_FORWARD_H
#define WEIR_FAST_FORWARD_H

#include "fast_client_hop.h"
#include "fast_translate.h"
#include "flow/counts.h"

/* The fast path returns one of these values instead of a verdict if it has not sent the packet. */
enum fast_result {
	SLOW_PATH = -1, /* continue with balance() */
	FAST_TAKE_PORT = -2, /* the slow path must find a free NAT source port */
	FAST_FLOW = -3, /* continue with the normal flow lookup */
	FAST_REWRITE_FAILED = -4, /* the kernel has refused to resize the packet, so drop it */
	/*
	 * Drop the packet, because it may have been rewritten with the wrong addresses. The fast path reads addresses
	 * straight from the shared flow record, and another CPU freed that record during the rewrite. (A private copy
	 * would be safe, but BPF has too few registers to hold one.)
	 */
	FAST_FLOW_GONE = -5,
	FAST_REFUSE = -6, /* the slow path must refuse and report the new flow; scratch->reason holds the reason */
	FAST_DEFER = -7, /* only the TC program can open this flow */
};

/* Whether the packet can use its cached next hop. For a reply, copies the hop to *to_client. */
static __always_inline bool has_cached_hop(union hop_words *to_client, const struct found_flow *found,
					   const struct target_counters *counters, enum direction direction,
					   const struct settings *settings, __u32 now)
{
	const struct flow *flow = found->flow;

	if (direction == DIRECTION_REPLY)
		return client_hop_read(to_client, flow, found->word, settings, now);
	/*
	 * Once a second, let the slow path check whether a UDP flow's target is still usable. A new flow is exempt, because
	 * it stores udp_timeout in place of target_checked.
	 */
	if (flow->protocol == IPPROTO_UDP && now - flow->target_checked >= settings->hz &&
	    state_of(found->word) != FLOW_UDP_NEW)
		return false;
	/*
	 * A request gets here in FLOW_SYN_RECEIVED only with an inserted PROXY header, which the slow path would drop.
	 * accept_packet_for_header() has just found its hop fresh, so use that hop even if it has expired since.
	 */
	return likely(target_hop_is_fresh(counters, settings, now)) || state_of(found->word) == FLOW_SYN_RECEIVED;
}

/* A multi-buffer packet can be sent if it is complete and the outgoing interface supports multi-buffer XDP. */
__noinline bool can_send_multi_buffer(hook_context *context, __u32 bytes, __u32 interface)
{
	return ETH_HLEN + bytes <= hook_length(context) && interface_has(interface, LINK_SCATTERED);
}

/* Whether XDP can send the packet to this next hop, taking any translation between IPv4 and IPv6 into account. */
static __always_inline bool can_send_at_xdp(hook_context *context, struct packet *packet, const void *frame,
					    const struct hop *hop, bool changes_family)
{
	struct hop adapted = { .interface = hop->interface, .mtu = hop->mtu };

	reread(packet, frame);
	if (changes_family)
		hop_cross_family(context, packet, &adapted);
	if (unlikely(must_defer_to_tc(packet, &adapted)))
		return false;
	return likely(is_in_first_buffer(context, packet, frame)) ||
	       can_send_multi_buffer(context, packet->bytes, adapted.interface);
}

/* A packet's next hop, and the counters of its flow's target. */
struct fast_route {
	struct target_counters *counters;
	const struct hop *hop;
};

/* Finds the packet's next hop, and marks the flow as active. Returns false if the slow path is needed. */
static __always_inline bool route_packet(struct fast_route *route, union hop_words *to_client, hook_context *context,
					 struct packet *packet, const void *frame, const struct found_flow *found,
					 enum direction direction, bool changes_family, const struct settings *settings)
{
	__u32 now;

	route->counters = counters_of(found->flow->target);
	now = jiffies();
	if (unlikely(!route->counters || !has_cached_hop(to_client, found, route->counters, direction, settings, now)))
		return false;
	route->hop = direction == DIRECTION_REPLY ? &to_client->hop : &route->counters->hop;
	if (unlikely(!can_send_at_xdp(context, packet, frame, route->hop, changes_family)))
		return false;
	if (unlikely((__s32)(now - found->flow->seen) >= (__s32)settings->hz))
		found->flow->seen = now;
	return true;
}

/* Counts a packet for its target and proxy. A confirmed flow's own counters are updated too. */
static __always_inline void count_forwarded(struct packet *packet, const void *frame, const struct found_flow *found,
					    struct target_counters *counters, enum direction direction,
					    const struct settings *settings)
{
	reread(packet, frame);
	count_traffic(counters, flow_proxy(found->flow), found->flow->target, direction, packet->bytes);
	if (unlikely(settings->flags & SETTINGS_TOTALS) && is_in(CONFIRMED, state_of(found->word))) {
		reread(packet, frame);
		totals_count(found->id, found->flow, direction, packet->bytes);
	}
}

/* Sends a packet and returns the verdict. Returns FAST_REWRITE_FAILED instead if is_rewritten is false. */
static __always_inline int send_rewritten(bool is_rewritten, hook_context *context, const struct hop *hop)
{
	return likely(is_rewritten) ? xdp_send(context->ingress_ifindex, hop) : FAST_REWRITE_FAILED;
}

/*
 * A variant of flow_is_unchanged() for the fast path. It adds the flow's target, mode and tunnel to "digest", so the
 * caller needs to include only the other fields that it has read.
 */
static __always_inline bool found_is_unchanged(const struct found_flow *found, __u64 digest)
{
	const struct flow *flow = found->flow;

	/*
	 * The digest serves as a read barrier, which x86 does not need. Reading a field again here also orders the
	 * caller's earlier read, because reads of one address are never reordered.
	 */
	if (!is_x86())
		digest += READ_ONCE(flow->target) + READ_ONCE(flow->mode) + READ_ONCE(flow->tunnel.family) +
			  READ_ONCE(flow->tunnel.port);
	return flow_is_unchanged(flow, found->word, digest);
}

/* Forwards a packet by direct server return, without a tunnel. */
static __always_inline int forward_by_mac(hook_context *context, struct packet *packet, void *frame,
					  const struct found_flow *found, const struct fast_route *route,
					  const struct settings *settings)
{
	if (unlikely(!found_is_unchanged(found, 0)))
		return SLOW_PATH;
	ttl_decrement(context, frame + ETH_HLEN, packet->family);
	macs_write(frame, route->hop);
	count_forwarded(packet, frame, found, route->counters, DIRECTION_FORWARD, settings);
	return xdp_send(context->ingress_ifindex, route->hop);
}

/*
 * Combines a tunnel's outer addresses into a dummy value. flow_is_unchanged() uses this value as a data dependency,
 * which orders the reads on arm64.
 */
static __always_inline __u32 outer_address_digest(const void *frame, enum family family)
{
	const struct iphdr *ip4 = frame + ETH_HLEN;
	const struct ipv6hdr *ip6 = frame + ETH_HLEN;

	return family == FAMILY_V4 ? ip4->saddr ^ ip4->daddr :
				     ip6->saddr.in6_u.u6_addr32[0] ^ address_word(ip6->daddr.in6_u.u6_addr32);
}

/* Forwards a direct server return packet through an IPv4-in-IPv4 or IPv6-in-IPv6 tunnel. */
static __always_inline int forward_ip_in_ip(hook_context *context, struct packet *packet, void *frame,
					    const struct found_flow *found, const struct fast_route *route,
					    const struct settings *settings)
{
	const struct tunnel kind = { .family = packet->family };
	const struct flow *flow = found->flow;
	const struct flow_addresses *addresses = (const void *)(flow + 1);
	const __u32 overhead = tunnel_overhead(kind);
	struct ip_fields outer;
	const __be32 *source;

	reread(packet, frame);
	if (unlikely(packet->bytes + overhead > route->hop->mtu))
		return SLOW_PATH;
	source = tunnel_source(flow->tunnel.source, flow->target, kind.family);
	if (unlikely(!source))
		return SLOW_PATH;
	ttl_decrement(context, frame + ETH_HLEN, packet->family);
	if (unlikely(!hook_make_room(context, kind)))
		return FAST_REWRITE_FAILED;
	frame = packet_at(context, 0, overhead + packet->transport + sizeof(struct tcphdr));
	if (unlikely(!frame))
		return FAST_REWRITE_FAILED;
	macs_write(frame, route->hop);
	reread(packet, frame + overhead);
	tunnel_inherit(&outer, packet, frame + overhead + ETH_HLEN);
	if (kind.family == FAMILY_V4)
		ipv4_write(frame + ETH_HLEN, &outer, source[0], flow->address);
	else
		ipv6_write(context, frame + ETH_HLEN, &outer, source, addresses->target);
	if (unlikely(!found_is_unchanged(found, outer_address_digest(frame, kind.family))))
		return FAST_FLOW_GONE;
	count_forwarded(packet, frame + overhead, found, route->counters, DIRECTION_FORWARD, settings);
	return xdp_send(context->ingress_ifindex, route->hop);
}

/* Forwards a packet that is translated between IPv4 and IPv6. */
static __always_inline int forward_to_other_family(hook_context *context, struct packet *packet, void *frame,
						   const struct found_flow *found, enum direction direction,
						   const struct settings *settings)
{
	union hop_words to_client;
	struct fast_route route;
	struct rewrite rewrite;
	__u32 mode_delta = 0;

	reread(packet, frame);
	if (packet->family == FAMILY_V4 && direction == DIRECTION_FORWARD &&
	    unlikely(!(settings->cross_family_listeners & cross_family_bit(packet))))
		((struct settings *)settings)->cross_family_listeners |= cross_family_bit(packet);
	if (!route_packet(&route, &to_client, context, packet, frame, found, direction, true, settings) ||
	    !mode_translate_fast(frame + packet->transport, found->flow, direction, &mode_delta))
		return SLOW_PATH;
	mode_rewrite(&rewrite, found->flow, (const void *)(found->flow + 1), packet->family, direction,
		     MODE_FULL_NAT | MODE_CROSS_FAMILY);
	if (unlikely(!flow_is_unchanged(found->flow, found->word, rewrite_dependency(&rewrite) + mode_delta)))
		return FAST_FLOW_GONE;
	count_forwarded(packet, frame, found, route.counters, direction, settings);
	reread(packet, frame);
	return send_rewritten(rewrite_to_other_family(context, packet, &rewrite, route.hop, mode_delta), context,
			      route.hop);
}

/* The body of forward_with_new_header(). "family" must be a constant. */
static __always_inline int forward_with_new_header_inline(hook_context *context, __u32 id, __u64 word,
							  enum direction direction, enum family family)
{
	const struct settings *settings = settings_find();
	struct found_flow found = { .flow = flow_at(id), .word = word, .id = id };
	struct packet packet = { .family = family, .interface = context->ingress_ifindex };
	void *frame = frame_of(context, family);
	struct fast_route route;
	struct rewrite rewrite;

	if (!found.flow || !frame)
		return SLOW_PATH;
	found.flow = load_after(word, found.flow);
	if (direction == DIRECTION_REPLY)
		return forward_to_other_family(context, &packet, frame, &found, DIRECTION_REPLY, settings);
	if (!mode_keeps_addresses(found.flow->mode))
		return forward_to_other_family(context, &packet, frame, &found, DIRECTION_FORWARD, settings);
	if (!route_packet(&route, NULL, context, &packet, frame, &found, DIRECTION_FORWARD, false, settings))
		return SLOW_PATH;
	mode_rewrite(&rewrite, found.flow, (const void *)(found.flow + 1), family, DIRECTION_FORWARD, MODE_DSR);
	reread(&packet, frame);
	if (!flow_is_unchanged(found.flow, word, rewrite_dependency(&rewrite)) ||
	    packet.bytes + tunnel_overhead(rewrite.tunnel) > route.hop->mtu)
		return SLOW_PATH;
	count_forwarded(&packet, frame, &found, route.counters, DIRECTION_FORWARD, settings);
	reread(&packet, frame);
	return send_rewritten(mode_forward_fast(context, &packet, &rewrite, route.hop), context, route.hop);
}

/* Forwards a packet that needs a GUE header or an IP header of the other family. Not inlined, to save stack space. */
__noinline int forward_with_new_header(hook_context *context, __u32 id, __u64 word, enum direction direction,
				       __u32 family)
{
	return family == FAMILY_V4 ? forward_with_new_header_inline(context, id, word, direction, FAMILY_V4) :
				     forward_with_new_header_inline(context, id, word, direction, FAMILY_V6);
}

/* Forwards a packet by NAT or full NAT. */
static __always_inline int forward_translated(hook_context *context, struct packet *packet, void *frame,
					      const struct found_flow *found, const struct fast_route *route,
					      enum direction direction, const struct settings *settings)
{
	const struct flow *flow = found->flow;
	__u32 mode_delta = 0;
	__s64 delta;

	if (!mode_translate_fast(frame + packet->transport, flow, direction, &mode_delta))
		return SLOW_PATH;
	macs_write(frame, route->hop);
	delta = translate_in_place(packet, frame, flow, direction, mode_delta);
	if (unlikely(!found_is_unchanged(found, delta)))
		return FAST_FLOW_GONE;
	count_forwarded(packet, frame, found, route->counters, direction, settings);
	return xdp_send(context->ingress_ifindex, route->hop);
}

/* The body of forward_with_new_hop(). "family" must be a constant. */
static __always_inline int forward_with_new_hop_inline(hook_context *context, __u32 id, __u64 word, enum family family)
{
	const struct settings *settings = settings_find();
	struct found_flow found = { .flow = flow_at(id), .word = word, .id = id };
	struct packet packet = { .family = family };
	void *frame = frame_of(context, family);
	union hop_words to_client;
	struct fast_route route;

	if (!found.flow || !frame)
		return SLOW_PATH;
	found.flow = load_after(word, found.flow);
	if (!route_packet(&route, &to_client, context, &packet, frame, &found, DIRECTION_REPLY, false, settings))
		return SLOW_PATH;
	return forward_translated(context, &packet, frame, &found, &route, DIRECTION_REPLY, settings);
}

/*
 * Forwards a reply whose cached next hop may be stale. If the caller resumed after the route lookup instead, it would
 * keep more variables on the stack, which slows all packets; see COST.md.
 */
__noinline int forward_with_new_hop(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	if (!refresh_client_hop(context, id, word, family))
		return SLOW_PATH;
	return family == FAMILY_V4 ? forward_with_new_hop_inline(context, id, word, FAMILY_V4) :
				     forward_with_new_hop_inline(context, id, word, FAMILY_V6);
}

/* Forwards a packet in its flow's mode. Returns a verdict or an enum fast_result. */
static __always_inline int forward_found(hook_context *context, struct packet *packet, void *frame,
					 const struct found_flow *found, enum direction direction,
					 const struct settings *settings)
{
	const struct flow *flow = found->flow;
	union hop_words to_client;
	struct fast_route route;

	if (unlikely(flow->mode & MODE_CROSS_FAMILY))
		return forward_with_new_header(context, found->id, found->word, direction, packet->family);
	if (!route_packet(&route, &to_client, context, packet, frame, found, direction, false, settings))
		return direction == DIRECTION_REPLY ?
			       forward_with_new_hop(context, found->id, found->word, packet->family) :
			       SLOW_PATH;
	if (direction == DIRECTION_FORWARD && mode_keeps_addresses(flow->mode)) {
		if (flow->tunnel.family == packet->family && !flow->tunnel.port)
			return forward_ip_in_ip(context, packet, frame, found, &route, settings);
		if (!flow->tunnel.family)
			return forward_by_mac(context, packet, frame, found, &route, settings);
		return forward_with_new_header(context, found->id, found->word, direction, packet->family);
	}
	return forward_translated(context, packet, frame, found, &route, direction, settings);
}

#endif
