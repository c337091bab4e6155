/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for established flows. It handles a packet if two conditions hold: the next hop is cached, and the
 * flow needs no update except for its timestamp and counters. The result is the same as in the slow path, balance(). A
 * SYN is left to fast_syn.h. For the rest of a handshake, this code finds the flow and leaves the packet to
 * fast_handshake.h.
 *
 * This code is faster because each function is inlined for one address family and one direction, which keeps the
 * variables in registers.
 */
#ifndef WEIR_FAST_PATH_H
#define WEIR_FAST_PATH_H

#include "fast_lookup.h"
#include "flow/counts.h"
#include "output/next_hop.h"

/*
 * The fast path returns one of these values instead of a verdict if it has left the packet unchanged. The value selects
 * the function that handles the packet next.
 */
enum fast_result {
	SLOW_PATH = -1, /* continue with balance() */
	FAST_SYN = -2, /* continue with forward_syn() */
	FAST_SYN_ACK = -3, /* continue with forward_syn_ack() */
	FAST_ACK = -4, /* continue with forward_ack() */
	FAST_TRACE = -5, /* continue with trace_begin() */
	FAST_DATAGRAM_V4 = -6, /* continue with forward_datagram_v4() */
	FAST_DATAGRAM_V6 = -7, /* continue with forward_datagram_v6() */
	/*
	 * The :per-datagram code has declined the packet. Run the fast path again, now with SKIP_DATAGRAM, so that it
	 * looks for an ordinary flow.
	 */
	FAST_FLOW = -8,
	FAST_TAKE_PORT = -9, /* continue with balance() at STEP_TAKE_PORT, to search for a NAT source port */
};

/*
 * Flags for running the fast path a second time on the same packet. For example, the first run returns FAST_TRACE, and
 * the caller starts a trace. The caller then runs the fast path again with SKIP_TRACE, or it would get FAST_TRACE
 * again. SKIP_DATAGRAM likewise prevents a second FAST_DATAGRAM_* result.
 */
enum fast_skip {
	SKIP_TRACE = 1,
	SKIP_DATAGRAM = 2,
};

/*
 * Returns the constant "result" through a compiler barrier. Use this function for early returns. Without the barrier,
 * the compiler loads each return value into a register before it tests whether to return. Packets that do not return
 * early would then pay for all these loads.
 */
static __always_inline int exit_with(int result)
{
	barrier_var(result);
	return result;
}

/*
 * Whether the checksum covers only the pseudo header, because the sender has offloaded it (CHECKSUM_PARTIAL). The test
 * is a heuristic: it also matches one in 65,536 complete checksums. A false match is harmless, because the packet then
 * only takes the slower TC path.
 */
static __always_inline bool has_partial_checksum(const struct packet *packet, const void *frame)
{
	const struct tcphdr *tcp = frame + packet->transport;
	const struct udphdr *udp = frame + packet->transport;

	return checksum_folds_to(checksum_pseudo_sum(&packet->key, packet->bytes - ip_header_length(packet->family)),
				 unlikely(is_udp(packet)) ? udp->check : tcp->check);
}

/*
 * Whether a fresh next hop is cached for a flow's packet. For a reply, the hop is copied to *to_client.
 *
 * The slow path must check once a second that a UDP flow's target is still usable. When that check is due, this
 * function returns false for the client's packet.
 */
static __always_inline bool has_cached_hop(union hop_words *to_client, const struct found_flow *found,
					   const struct target_counters *counters, enum direction direction,
					   const struct settings *settings, __u32 now)
{
	const struct flow *flow = found->flow;

	if (direction == DIRECTION_REPLY)
		return client_hop_read(to_client, flow, found->word, settings, now);
	if (flow->protocol == IPPROTO_UDP && now - flow->target_checked >= settings->hz)
		return false;
	return target_hop_is_fresh(counters, settings, now);
}

/*
 * Counts a packet for its target, sends it and returns the verdict. Drops the packet if its rewrite has failed
 * (is_ready is false).
 */
static __always_inline int count_and_send(bool is_ready, const struct packet *packet, const struct flow *flow,
					  enum direction direction, const struct hop *hop,
					  struct target_counters *counters)
{
	if (unlikely(!is_ready)) {
		count_reason(REASON_REWRITE_FAILED);
		return XDP_DROP;
	}
	count_traffic(counters, flow_proxy(flow), flow->target, direction, packet->bytes);
	return xdp_send(packet, hop);
}

/* Does the work of rewrite_packet() without bounds checks, for a frame from parse_plain_family(). */
static __always_inline void rewrite_plain_packet(hook_context *context, const struct packet *packet, void *frame,
						 const struct rewrite *rewrite, const struct hop *hop, __u32 mode_delta)
{
	const __u32 delta = rewrite_address_delta(rewrite) + rewrite_port_delta(rewrite) + mode_delta;
	struct tcphdr *tcp = frame + packet->transport;
	struct udphdr *udp = frame + packet->transport;

	if (unlikely(is_udp(packet)))
		checksum_write(&udp->check, packet, delta);
	else
		checksum_write(&tcp->check, packet, delta);
	ports_write(udp, &rewrite->source, &rewrite->destination);
	addresses_write(context, frame + ETH_HLEN, packet->family, &rewrite->source, &rewrite->destination, true);
	macs_write(frame, hop);
}

/* Whether XDP can send the packet to this next hop, taking any translation between IPv4 and IPv6 into account. */
static __always_inline bool can_send_at_xdp(hook_context *context, const struct packet *packet, const struct hop *hop,
					    enum flow_mode mode)
{
	struct hop adapted = { .interface = hop->interface, .mtu = hop->mtu };

	if (!(mode & MODE_CROSS_FAMILY))
		return !must_defer_to_tc(packet, hop);
	hop_cross_family(context, packet, &adapted);
	return !must_defer_to_tc(packet, &adapted);
}

/* Forwards a packet of a flow that was found. "mode" is a compile-time constant, so each mode gets its own code. */
static __always_inline int forward_found(hook_context *context, struct packet *packet, void *frame,
					 const struct found_flow *found, enum direction direction, enum flow_mode mode,
					 const struct settings *settings)
{
	struct target_counters *counters = counters_of(found->flow->target);
	__u32 mode_delta = 0, now = jiffies();
	union hop_words to_client;
	struct rewrite rewrite;
	const struct hop *hop;

	if (unlikely(!counters || !has_cached_hop(&to_client, found, counters, direction, settings, now)))
		return exit_with(SLOW_PATH);
	hop = direction == DIRECTION_REPLY ? &to_client.hop : &counters->hop;
	reread(packet, frame);
	if (unlikely(!can_send_at_xdp(context, packet, hop, mode)))
		return exit_with(SLOW_PATH);
	if (unlikely((__s32)(now - found->flow->seen) >= (__s32)settings->hz))
		found->flow->seen = now;

	reread(packet, frame);
	mode_rewrite_fast(&rewrite, found->flow, packet, direction, mode);
	if (unlikely(!flow_is_unchanged(found->flow, found->word, rewrite_dependency(&rewrite))))
		return exit_with(SLOW_PATH);
	if (mode_keeps_addresses(mode) ? packet->bytes + tunnel_overhead(rewrite.tunnel) > hop->mtu :
					 !mode_translate_fast(context, packet, &rewrite, &mode_delta))
		return exit_with(SLOW_PATH);

	if (!mode_keeps_addresses(mode) && !(mode & MODE_CROSS_FAMILY)) {
		rewrite_plain_packet(context, packet, frame, &rewrite, hop, mode_delta);
		reread(packet, frame);
	}
	if (unlikely(settings->flags & SETTINGS_TOTALS))
		totals_count(flow_id(found->bucket, found->way), found->flow, direction, packet->bytes);
	if (mode_keeps_addresses(mode))
		return count_and_send(mode_forward_fast(context, packet, &rewrite, hop), packet, found->flow, direction,
				      hop, counters);
	return count_and_send(!(mode & MODE_CROSS_FAMILY) ||
				      rewrite_to_other_family(context, packet, &rewrite, hop, mode_delta),
			      packet, found->flow, direction, hop, counters);
}

static __always_inline int forward_full_nat(hook_context *context, struct packet *packet, void *frame,
					    const struct found_flow *found, enum direction direction,
					    const struct settings *settings)
{
	if (likely(!(found->flow->mode & MODE_CROSS_FAMILY)))
		return forward_found(context, packet, frame, found, direction, MODE_FULL_NAT, settings);
	reread(packet, frame);
	if (packet->family == FAMILY_V4 && direction == DIRECTION_FORWARD &&
	    unlikely(!(settings->cross_family_listeners & cross_family_bit(packet))))
		((struct settings *)settings)->cross_family_listeners |= cross_family_bit(packet);
	return forward_found(context, packet, frame, found, direction, MODE_FULL_NAT | MODE_CROSS_FAMILY, settings);
}

/* Whether a record belongs to an established flow that has no flags set. "word" is the record's first 8 bytes. */
static __always_inline bool is_established_without_flags(__u64 word)
{
	__u64 state_and_flags = word >> 48;

	/* Without the barrier, the compiler would replace the shift with code that needs two 64-bit constants. */
	barrier_var(state_and_flags);
	return likely(state_and_flags == FLOW_ESTABLISHED);
}

/*
 * Hands a packet over to the handshake code: saves the lookup result for that code, and returns the parameter "next".
 * Returns SLOW_PATH instead if the flow is not in its handshake.
 */
static __always_inline int continue_handshake(const struct found_flow *found, enum fast_result next)
{
	struct scratch *scratch = is_in(IN_HANDSHAKE, state_of(found->word)) ? scratch_find() : NULL;

	if (!scratch)
		return exit_with(SLOW_PATH);
	scratch->entry.id = flow_id(found->bucket, found->way);
	scratch->word = found->word;
	return exit_with(next);
}

/* Forwards a client's packet. */
static __always_inline int forward_request(hook_context *context, struct packet *packet, void *frame, __u32 skip,
					   const struct settings *settings)
{
	struct found_flow found;

	reread(packet, frame);
	if (likely(packet->key.protocol == IPPROTO_TCP)) {
		if (unlikely(packet->tcp_flags & TCP_SYN_FIN_RST))
			return exit_with(is_syn(packet) ? FAST_SYN : SLOW_PATH);
	} else if (settings->datagram_ports & datagram_port_bit(packet->key.destination_port) &&
		   !(skip & SKIP_DATAGRAM)) {
		return exit_with(packet->family == FAMILY_V4 ? FAST_DATAGRAM_V4 : FAST_DATAGRAM_V6);
	}
	if (unlikely(!find_by_client(&found, packet, frame, DIRECTION_FORWARD, settings)))
		return exit_with(SLOW_PATH);
	if (!is_established_without_flags(found.word))
		return continue_handshake(&found, FAST_ACK);
	if (mode_translates_source(found.flow))
		return forward_full_nat(context, packet, frame, &found, DIRECTION_FORWARD, settings);
	if (mode_keeps_addresses(found.flow->mode))
		return forward_found(context, packet, frame, &found, DIRECTION_FORWARD, MODE_DSR, settings);
	return forward_found(context, packet, frame, &found, DIRECTION_FORWARD, MODE_NAT, settings);
}

/* Forwards a target's packet whose flow was found. "mode" is MODE_NAT or MODE_FULL_NAT, and must be a constant. */
static __always_inline int forward_found_reply(hook_context *context, struct packet *packet, void *frame,
					       const struct found_flow *found, enum flow_mode mode,
					       const struct settings *settings)
{
	if (unlikely(packet->tcp_flags & TCP_SYN))
		return continue_handshake(found, FAST_SYN_ACK);
	if (!is_established_without_flags(found->word))
		return exit_with(SLOW_PATH);
	if (mode == MODE_FULL_NAT)
		return forward_full_nat(context, packet, frame, found, DIRECTION_REPLY, settings);
	return forward_found(context, packet, frame, found, DIRECTION_REPLY, MODE_NAT, settings);
}

/* Forwards a target's packet. "may_be_full_nat" says whether its destination could be a NAT source address. */
static __always_inline int forward_reply(hook_context *context, struct packet *packet, void *frame,
					 bool may_be_full_nat, const struct settings *settings)
{
	struct found_flow found;

	reread(packet, frame);
	if (unlikely(packet->tcp_flags & TCP_SYN_FIN_RST) &&
	    (packet->tcp_flags & (TCP_SYN_FIN_RST | TCP_ACK)) != (TCP_SYN | TCP_ACK))
		return exit_with(SLOW_PATH);
	reread(packet, frame);
	if (may_be_full_nat && likely(find_by_port(&found, packet, frame, settings)))
		return forward_found_reply(context, packet, frame, &found, MODE_FULL_NAT, settings);
	if (unlikely(!find_by_client(&found, packet, frame, DIRECTION_REPLY, settings)))
		return exit_with(SLOW_PATH);
	return forward_found_reply(context, packet, frame, &found, MODE_NAT, settings);
}

/*
 * Runs the fast path for a frame that parse_plain_family() has accepted, and returns a verdict or an enum fast_result.
 * Returns XDP_PASS at once if XDP cannot handle the packet or the packet is not for Weir. The packet then continues to
 * the TC hook.
 */
static __always_inline int fast_path(hook_context *context, struct packet *packet, void *frame, bool may_be_partial,
				     __u32 skip, const struct settings *settings)
{
	bool may_be_ours;

	reread(packet, frame);
	if (may_be_partial && unlikely(has_partial_checksum(packet, frame)))
		return exit_with(XDP_PASS);
	/*
	 * may_be_request() and may_be_for_source() would each call cannot_be_vip(). The code below does the work of
	 * both with only one call.
	 */
	may_be_ours = !cannot_be_vip(settings, packet->key.destination);
	if (may_be_ours && to_listener_port(&packet->key))
		return forward_request(context, packet, frame, skip, settings);
	reread(packet, frame);
	if (from_target_port(&packet->key))
		return forward_reply(context, packet, frame, may_be_ours && settings->port_sets, settings);
	return exit_with(XDP_PASS);
}

#endif
