/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Fast path for established flows, at XDP. It handles a packet if the next hop is cached, and only the flow's timestamp
 * and counters need an update. The result is the same as in the slow path, balance(). This code is faster because each
 * function is inlined for one address family and one direction, which keeps the variables in registers. Packets that
 * may belong to a handshake are left to fast_handshake.h.
 */
#ifndef WEIR_FAST_PATH_H
#define WEIR_FAST_PATH_H

#include "flow/counts.h"
#include "hook/xdp.h"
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

/* The result of a fast-path lookup: the record of an established flow that has no flags set. */
struct established {
	struct flow *flow;
	__u64 word;
	__u32 id;
};

/* Hashes an IPv4 packet's destination address and port to one bit of settings.cross_family_listeners. */
static __always_inline __u64 cross_family_bit(const struct packet *packet)
{
	return 1ULL << (bpf_ntohl(packet->key.destination[0]) + bpf_ntohs(packet->key.destination_port)) % 64;
}

/* Whether a packet may go from an IPv4 client to an IPv6 target. Such flows are stored in the IPv6 format. */
static __always_inline bool may_cross_to_ipv6(const struct packet *packet, enum direction direction,
					      const struct settings *settings)
{
	return packet->family == FAMILY_V4 && direction == DIRECTION_FORWARD &&
	       unlikely(settings->cross_family_listeners) &&
	       settings->cross_family_listeners & cross_family_bit(packet);
}

static __always_inline bool find_established(struct established *found, const struct packet *packet,
					     enum direction direction, const struct settings *settings)
{
	struct established_key key;
	struct flow_entry entry;
	const struct flow *wanted = &entry.flow;
	const struct flow_addresses *addresses;
	const bool forward = direction == DIRECTION_FORWARD;

	mode_plain_key(&entry, packet->family, &packet->key, direction, settings);
	key.word = word_with(wanted->client | (__u64)wanted->client_port << 32, FLOW_ESTABLISHED, 0);
	key.end =
		(forward ? wanted->vip | (__u64)wanted->vip_port << 32 : wanted->address | (__u64)wanted->port << 32) |
		(__u64)wanted->protocol << 48 | (__u64)wanted->family << 56;
	found->word = key.word;
	if (unlikely(may_cross_to_ipv6(packet, direction, settings)))
		found->flow = flow_find_established(&entry.home, &key, direction, FAMILY_V4, FAMILY_V6, &found->id);
	else
		found->flow =
			flow_find_established(&entry.home, &key, direction, packet->family, packet->family, &found->id);
	if (!found->flow || packet->family == FAMILY_V4)
		return found->flow;
	/* For IPv6, the flow record holds each address XOR-folded to 32 bits. Compare the full addresses too. */
	addresses = (const void *)(found->flow + 1);
	return same_address(addresses->client, entry.addresses.client) &&
	       (forward ? same_address(addresses->vip, entry.addresses.vip) :
			  same_address(addresses->target, entry.addresses.target));
}

/*
 * Like find_established(), but for a target's reply in full NAT mode. The reply is addressed to the source port that
 * Weir chose for the flow, so the flow is looked up by that port.
 */
static __always_inline bool find_established_by_port(struct established *found, const struct packet *packet,
						     const struct settings *settings)
{
	const struct port_key key = port_key_of_reply(packet->family, &packet->key);
	const struct flow_addresses *addresses;
	struct flow_bucket *bucket;
	struct flow *flow;

	found->id = port_guess(settings, &key);
	bucket = bucket_of(found->id);
	if (unlikely(!bucket))
		return false;
	flow = &bucket->flows[packet->family == FAMILY_V6 ? pair_of(found->id) : way_of(found->id)];
	found->word = flow_word(flow);
	found->flow = flow = load_after(found->word, flow);
	if (unlikely(found->word >> 48 != FLOW_ESTABLISHED || !has_ports(flow, &key)))
		return false;
	if (packet->family == FAMILY_V4)
		return has_source(flow, &flow->vip, 1, &packet->key);
	addresses = (const void *)(flow + 1);
	return same_address(addresses->target, packet->key.source) && has_source(flow, addresses->vip, 4, &packet->key);
}

/*
 * Whether the checksum covers only the pseudo header, because the sender has offloaded it (CHECKSUM_PARTIAL). The test
 * is a heuristic: it also matches one in 65,536 complete checksums. A false match is harmless, because the packet then
 * only takes the slower TC path.
 */
static __always_inline bool has_partial_checksum(hook_context *context, const struct packet *packet)
{
	const __sum16 *check = checksum_of(context, packet);

	return check && checksum_folds_to(checksum_pseudo_sum(&packet->key,
							      packet->bytes - (packet->transport - packet->network)),
					  *check);
}

/*
 * Returns the cached next hop for a flow's packet. For a reply, the hop is copied to *to_client. Returns NULL if the
 * packet needs the slow path. That happens if no fresh hop is cached. It also happens once a second for a UDP flow, so
 * that the slow path can check that the flow's target is still usable.
 */
static __always_inline const struct hop *cached_hop(union hop_words *to_client, const struct established *found,
						    const struct target_counters *counters, enum direction direction,
						    const struct settings *settings, __u32 now)
{
	const struct flow *flow = found->flow;

	if (direction == DIRECTION_REPLY)
		return client_hop_read(to_client, flow, found->word, settings, now) ? &to_client->hop : NULL;
	if (flow->protocol == IPPROTO_UDP && now - flow->target_checked >= settings->hz)
		return NULL;
	return target_hop_is_fresh(counters, settings, now) ? &counters->hop : NULL;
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

/*
 * Does the work of rewrite_packet() with a single bounds check. The packet must come from parse_plain_family(), so that
 * all offsets are compile-time constants.
 */
static __always_inline bool rewrite_plain_packet(hook_context *context, const struct packet *packet,
						 const struct rewrite *rewrite, const struct hop *hop, __u32 mode_delta)
{
	const __u32 transport = ETH_HLEN + ip_header_length(packet->family);
	void *frame = packet_at(context, 0, transport + sizeof(struct tcphdr));

	if (!frame)
		return false;
	macs_write(frame, hop);
	addresses_write(context, frame + ETH_HLEN, packet->family, &rewrite->source, &rewrite->destination, true);
	ports_write(frame + transport, &rewrite->source, &rewrite->destination);
	checksum_write(frame + transport + checksum_offset(packet->key.protocol), packet,
		       rewrite_address_delta(rewrite) + rewrite_port_delta(rewrite) + mode_delta);
	return true;
}

/* Selects the handshake function for a packet that has SYN, FIN or RST set, or that has no established flow. */
static __always_inline enum fast_result classify_handshake(const struct packet *packet, enum direction direction)
{
	const bool forward = direction == DIRECTION_FORWARD;

	switch (packet->tcp_flags & (TCP_SYN_FIN_RST | TCP_ACK)) {
	case TCP_SYN:
		return forward ? FAST_SYN : SLOW_PATH;
	case TCP_SYN | TCP_ACK:
		return forward ? SLOW_PATH : FAST_SYN_ACK;
	case TCP_ACK:
		return forward ? FAST_ACK : SLOW_PATH;
	default:
		return SLOW_PATH;
	}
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

/* Forwards a packet of an established flow. "mode" is a compile-time constant, so each mode gets its own code. */
static __always_inline int forward_found(hook_context *context, const struct packet *packet,
					 const struct established *found, enum direction direction, enum flow_mode mode,
					 const struct settings *settings)
{
	struct target_counters *counters = counters_of(found->flow->target);
	__u32 mode_delta = 0, now = jiffies();
	union hop_words to_client;
	struct rewrite rewrite;
	const struct hop *hop;

	hop = counters ? cached_hop(&to_client, found, counters, direction, settings, now) : NULL;
	if (unlikely(!hop || !can_send_at_xdp(context, packet, hop, mode)))
		return exit_with(SLOW_PATH);

	mode_rewrite_fast(&rewrite, found->flow, packet, direction, mode);
	if (unlikely(!flow_is_unchanged(found->flow, found->word, rewrite_dependency(&rewrite))))
		return exit_with(SLOW_PATH);
	if (mode_keeps_addresses(mode) ? packet->bytes + tunnel_overhead(rewrite.tunnel) > hop->mtu :
					 !mode_translate_fast(context, packet, &rewrite, &mode_delta))
		return exit_with(SLOW_PATH);

	if ((__s32)(now - found->flow->seen) >= (__s32)settings->hz)
		found->flow->seen = now;
	if (settings->flags & SETTINGS_TOTALS)
		totals_count(found->id, found->flow, direction, packet->bytes);
	if (mode_keeps_addresses(mode))
		return count_and_send(mode_forward_fast(context, packet, &rewrite, hop), packet, found->flow, direction,
				      hop, counters);
	if (mode & MODE_CROSS_FAMILY)
		return count_and_send(rewrite_to_other_family(context, packet, &rewrite, hop, mode_delta), packet,
				      found->flow, direction, hop, counters);
	return count_and_send(rewrite_plain_packet(context, packet, &rewrite, hop, mode_delta), packet, found->flow,
			      direction, hop, counters);
}

static __always_inline int forward_full_nat(hook_context *context, const struct packet *packet,
					    const struct established *found, enum direction direction,
					    const struct settings *settings)
{
	if (likely(!(found->flow->mode & MODE_CROSS_FAMILY)))
		return forward_found(context, packet, found, direction, MODE_FULL_NAT, settings);
	if (packet->family == FAMILY_V4 && direction == DIRECTION_FORWARD &&
	    unlikely(!(settings->cross_family_listeners & cross_family_bit(packet))))
		((struct settings *)settings)->cross_family_listeners |= cross_family_bit(packet);
	return forward_found(context, packet, found, direction, MODE_FULL_NAT | MODE_CROSS_FAMILY, settings);
}

static __always_inline int forward_established(hook_context *context, const struct packet *packet,
					       enum direction direction, bool may_be_partial, __u32 skip,
					       const struct settings *settings)
{
	struct established found;

	if (may_be_partial && unlikely(has_partial_checksum(context, packet)))
		return exit_with(XDP_PASS);
	if (direction == DIRECTION_FORWARD && unlikely(settings->datagram_ports) && is_udp(packet) &&
	    !(skip & SKIP_DATAGRAM) && settings->datagram_ports & datagram_port_bit(packet->key.destination_port))
		return exit_with(packet->family == FAMILY_V4 ? FAST_DATAGRAM_V4 : FAST_DATAGRAM_V6);
	if (unlikely(packet->tcp_flags & TCP_SYN_FIN_RST))
		return classify_handshake(packet, direction);
	if (direction == DIRECTION_REPLY && may_be_for_source(settings, &packet->key) &&
	    likely(find_established_by_port(&found, packet, settings)))
		return forward_full_nat(context, packet, &found, direction, settings);
	if (unlikely(!find_established(&found, packet, direction, settings)))
		return classify_handshake(packet, direction);
	if (direction == DIRECTION_FORWARD && mode_translates_source(found.flow))
		return forward_full_nat(context, packet, &found, direction, settings);
	if (direction == DIRECTION_FORWARD && mode_keeps_addresses(found.flow->mode))
		return forward_found(context, packet, &found, direction, MODE_DSR, settings);
	return forward_found(context, packet, &found, direction, MODE_NAT, settings);
}

/*
 * Runs the fast path, and returns a verdict or an enum fast_result. Returns XDP_PASS at once if XDP cannot handle the
 * packet or the packet is not for Weir. The packet then continues to the TC hook.
 */
static __always_inline int fast_path(hook_context *context, enum family family, bool may_be_partial, __u32 skip,
				     const struct settings *settings)
{
	struct packet packet = { .interface = context->ingress_ifindex };

	if (unlikely(!parse_plain_family(context, &packet, family)))
		return exit_with(XDP_PASS);
	if (may_be_request(settings, &packet.key))
		return forward_established(context, &packet, DIRECTION_FORWARD, may_be_partial, skip, settings);
	if (from_target_port(&packet.key))
		return forward_established(context, &packet, DIRECTION_REPLY, may_be_partial, skip, settings);
	return XDP_PASS;
}

#endif
