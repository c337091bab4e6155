/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for new, established and closing flows. It gives the same result as the slow path,
 * balance(). A packet takes three steps:
 *
 * 1. fast_lookup.h finds the packet's flow. For a first packet, fast_new_flow.h creates the flow instead.
 * 2. For the target's first reply and the ACK of a handshake, fast_handshake.h updates the flow's state.
 *    fast_close.h updates the state for a FIN and the packets after it.
 * 3. fast_forward.h rewrites and sends the packet.
 *
 * As long as the packet is unchanged, any step can give up, and leave the rest of the work to the slow path. This is
 * safe even if the fast path has already updated the flow: to the slow path, the packet just looks like a
 * retransmission.
 *
 * In step 2, fast_proxy_header.h adds a PROXY header to the client's packets until the target acknowledges it. If the
 * fast path gives up on such a handshake, the packet goes straight to TC, because the slow path would only repeat the
 * lookup and then defer the packet.
 *
 * For speed, steps 1 and 3 are inlined for each address family and direction. Inlining keeps the variables in
 * registers, and saves about 15 ns per call on CPUs that need return thunks against Spectre.
 *
 * Listeners with :per-datagram have their own fast path, in fast_datagram.h.
 */
#ifndef WEIR_FAST_PATH_H
#define WEIR_FAST_PATH_H

#include "fast_close.h"
#include "fast_datagram.h"
#include "fast_proxy_header.h"

/*
 * Whether the sender has left the TCP or UDP checksum for the NIC to finish (CHECKSUM_PARTIAL).
 *
 * XDP has no flag for this. But an unfinished checksum equals the sum of the pseudo header, so test for that value. One
 * in 65,536 finished checksums matches by chance, which is harmless: the packet just takes the slower TC path.
 */
static __always_inline bool has_partial_checksum(const struct packet *packet, const void *frame)
{
	const __u16 *check = frame + packet->transport + offsetof(struct tcphdr, check);
	const __u16 *udp_check = frame + packet->transport + offsetof(struct udphdr, check);
	/* Sum the pseudo header. In one's complement arithmetic, << 8 is equivalent to htons(). */
	__u64 sum = (__u64)(packet->key.protocol + packet->bytes - ip_header_length(packet->family)) << 8;

#pragma unroll
	for (int i = 0; i < 4; i++)
		sum += (__u64)packet->key.source[i] + packet->key.destination[i];
	return checksum_folds_to(sum, unlikely(is_udp(packet)) ? *udp_check : *check);
}

/*
 * Whether XDP may handle this frame. Call this before changing a flow or sending the packet. The best place is just
 * after the flow lookup, where the CPU is waiting for the flow record to load anyway.
 */
static __always_inline bool is_for_xdp(hook_context *context, struct packet *packet, const void *frame,
				       bool may_be_partial, const struct settings *settings)
{
	barrier();
	if (unlikely(!is_for_this_host(frame, context->ingress_ifindex, settings) ||
		     !has_plain_headers(frame, packet->family)))
		return false;
	reread(packet, frame);
	return !may_be_partial || likely(!has_partial_checksum(packet, frame));
}

/* The body of is_for_slow_path(). "family" must be a constant. */
static __always_inline bool is_for_slow_path_inline(hook_context *context, enum family family, bool may_be_partial)
{
	const void *frame = frame_of(context, family);
	struct packet packet = { .family = family };
	__u32 result = frame && is_for_xdp(context, &packet, frame, may_be_partial, settings_find());

	barrier_var(result); /* if clang merges the two families' code, Linux 7.3 verifies the program twice */
	return result;
}

/*
 * Like is_for_xdp(), for a reply whose flow was not found. If this were inlined, clang would merge it with the check of
 * found replies, and copy the unset fields of struct found_flow between registers. The verifier refuses that.
 */
__noinline bool is_for_slow_path(hook_context *context, __u32 family, bool may_be_partial)
{
	return family == FAMILY_V4 ? is_for_slow_path_inline(context, FAMILY_V4, may_be_partial) :
				     is_for_slow_path_inline(context, FAMILY_V6, may_be_partial);
}

/* Forwards a client's packet. */
static __always_inline int forward_request(hook_context *context, struct packet *packet, void *frame,
					   bool may_be_partial, const struct settings *settings)
{
	struct found_flow found;
	int result;

	reread(packet, frame);
	if (unlikely(packet->key.protocol != IPPROTO_TCP) &&
	    unlikely(settings->datagram_ports & datagram_port_bit(packet->key.destination_port))) {
		if (!is_for_xdp(context, packet, frame, may_be_partial, settings))
			return XDP_PASS;
		result = forward_datagram(context, packet->family);
		if (result != FAST_FLOW)
			return result;
		frame = frame_of(context, packet->family); /* forward_datagram() invalidates packet pointers */
		if (!frame)
			return SLOW_PATH;
		packet->tcp_flags = 0;
	}
	if (likely(!(packet->tcp_flags & (TCP_SYN | TCP_RST))) &&
	    likely(find_by_client(&found, packet, frame, DIRECTION_FORWARD, settings))) {
		reread(packet, frame);
		if (unlikely(packet->tcp_flags & TCP_FIN) || unlikely(!is_established_without_flags(found.word))) {
			const struct flow_bucket *bucket = bucket_of(found.id);

			/* accept_final_ack() needs the bucket's header, so let it load during the checks below. */
			if (bucket)
				bucket_prefetch_header(bucket);
			if (!is_for_xdp(context, packet, frame, may_be_partial, settings))
				return XDP_PASS;
			reread(packet, frame);
			if (!is_in(IN_HANDSHAKE, state_of(found.word)) || packet->tcp_flags & TCP_FIN) {
				if (!accept_close(context, &found, packet->family, DIRECTION_FORWARD))
					return SLOW_PATH;
			} else if (mode_header_is_pending(found.flow)) {
				if (!accept_packet_for_header(context, found.id, found.word, packet->family))
					return XDP_PASS;
				frame = header_insert(context, packet->family) ? frame_of(context, packet->family) :
										 NULL;
				if (!frame)
					return FAST_REWRITE_FAILED;
			} else if (accept_final_ack(context, found.id, found.word, packet->family, DIRECTION_FORWARD)) {
				found.word = word_after_handshake(found.word);
			} else {
				return SLOW_PATH;
			}
		} else if (!is_for_xdp(context, packet, frame, may_be_partial, settings)) {
			return XDP_PASS;
		}
	} else {
		if (!is_for_xdp(context, packet, frame, may_be_partial, settings))
			return XDP_PASS;
		result = is_syn(packet) || is_udp(packet) ? create_flow(context, packet->family) : SLOW_PATH;
		if (result < 0)
			return result == FAST_DEFER ? XDP_PASS : result;
		if (!find_by_id(&found, result, packet, frame, DIRECTION_FORWARD) ||
		    !is_in(STATE(FLOW_SYN_SENT) | STATE(FLOW_UDP_NEW), state_of(found.word)))
			return SLOW_PATH;
	}
	return forward_found(context, packet, frame, &found, DIRECTION_FORWARD, settings);
}

/*
 * Finds the flow of a target's packet. Returns false for an RST, which the slow path must handle. Set
 * "may_be_full_nat" if the packet could be addressed to one of Weir's NAT source addresses.
 */
static __always_inline bool find_reply(struct found_flow *found, hook_context *context, struct packet *packet,
				       const void *frame, bool may_be_full_nat, const struct settings *settings)
{
	reread(packet, frame);
	if (unlikely(packet->tcp_flags & (TCP_SYN | TCP_RST)) &&
	    (packet->tcp_flags & (TCP_SYN_FIN_RST | TCP_ACK)) != (TCP_SYN | TCP_ACK))
		return false;
	return (may_be_full_nat && likely(find_by_port(found, context, packet, frame, settings))) ||
	       likely(find_by_client(found, packet, frame, DIRECTION_REPLY, settings));
}

/* Forwards a target's packet. */
static __always_inline int forward_reply(hook_context *context, struct packet *packet, void *frame, bool may_be_partial,
					 bool may_be_full_nat, const struct settings *settings)
{
	struct found_flow found;

	if (!find_reply(&found, context, packet, frame, may_be_full_nat, settings))
		return is_for_slow_path(context, packet->family, may_be_partial) ? SLOW_PATH : XDP_PASS;
	if (!is_for_xdp(context, packet, frame, may_be_partial, settings))
		return XDP_PASS;
	reread(packet, frame);
	if (unlikely(packet->tcp_flags & (TCP_SYN | TCP_FIN)) || unlikely(!is_established_without_flags(found.word))) {
		const bool is_first_reply = packet->tcp_flags & TCP_SYN || state_of(found.word) == FLOW_UDP_NEW;

		if (is_first_reply) {
			if (!accept_first_reply(context, found.id, found.word, packet->family))
				return mode_header_is_pending(found.flow) ? XDP_PASS : SLOW_PATH;
		} else if (packet->tcp_flags & TCP_FIN || !mode_header_is_pending(found.flow)) {
			if (!accept_close(context, &found, packet->family, DIRECTION_REPLY))
				return SLOW_PATH;
		} else if (accept_final_ack(context, found.id, found.word, packet->family, DIRECTION_REPLY)) {
			found.word = word_after_handshake(found.word);
		} else {
			return XDP_PASS;
		}
	}
	return forward_found(context, packet, frame, &found, DIRECTION_REPLY, settings);
}

/*
 * Runs the fast path. Returns an XDP verdict or an enum fast_result. "family" must be a compile-time constant.
 *
 * Packets that are not for Weir, or that XDP cannot handle, get XDP_PASS and continue to the TC hook.
 */
static __always_inline int fast_path(hook_context *context, void *frame, enum family family, bool may_be_partial,
				     const struct settings *settings)
{
	struct packet packet = { .family = family };
	bool may_be_ours;

	/*
	 * Decide whether the packet is a request or a reply. For speed, this code duplicates may_be_request() and
	 * may_be_for_source().
	 */
	reread(&packet, frame);
	may_be_ours = !cannot_be_vip(settings, packet.key.destination);
	if (may_be_ours && to_listener_port(&packet.key))
		return forward_request(context, &packet, frame, may_be_partial, settings);
	reread(&packet, frame);
	if (from_target_port(&packet.key))
		return forward_reply(context, &packet, frame, may_be_partial, may_be_ours, settings);
	return XDP_PASS;
}

#endif
