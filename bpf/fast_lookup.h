/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds a packet's flow for the XDP fast path. In these functions, the parameter "frame" points to the Ethernet frame.
 * It must come from parse_plain_family(), which checks the frame's bounds.
 */
#ifndef WEIR_FAST_LOOKUP_H
#define WEIR_FAST_LOOKUP_H

#include "hook/xdp.h"

/*
 * Reads the packet's headers again. Call this after a map lookup. BPF preserves only four registers across a lookup,
 * and reading a field again is cheaper than saving it on the stack. The compiler keeps only the loads whose results are
 * used.
 */
static __always_inline void reread(struct packet *packet, const void *frame)
{
	barrier(); /* keeps the compiler from reusing the earlier loads */
	read_plain_headers(packet, frame, packet->family);
}

/* Hashes an IPv4 packet's destination address and port to one bit of settings.cross_family_listeners. */
static __always_inline __u64 cross_family_bit(const struct packet *packet)
{
	return 1ULL << (bpf_ntohl(packet->key.destination[0]) + bpf_ntohs(packet->key.destination_port)) % 64;
}

/*
 * Whether this packet might belong to a flow from an IPv4 client to an IPv6 target. Such flows are stored in the IPv6
 * format.
 */
static __always_inline bool may_cross_to_ipv6(const struct packet *packet, enum direction direction,
					      const struct settings *settings)
{
	return packet->family == FAMILY_V4 && direction == DIRECTION_FORWARD &&
	       unlikely(settings->cross_family_listeners) &&
	       settings->cross_family_listeners & cross_family_bit(packet);
}

/* Compares an IPv6 address in a flow record with one in a frame, eight bytes at a time. */
static __always_inline bool same_ipv6(const __be32 *stored, const struct in6_addr *received)
{
	return word_at(stored, 0) == word_at(received, 0) && word_at(stored, 8) == word_at(received, 8);
}

/* Looks up a packet's flow by the client's address and port. The record that it finds may be in any state. */
static __always_inline bool find_by_client(struct found_flow *found, struct packet *packet, const void *frame,
					   enum direction direction, const struct settings *settings)
{
	const struct flow_addresses *addresses;
	struct flow_entry hashed, wanted;
	const struct ipv6hdr *ip;
	struct flow_bucket *bucket;
	struct short_key key;
	bool is_found;

	reread(packet, frame);
	mode_plain_key(&hashed, packet->family, &packet->key, direction, settings);
	bucket = bucket_find(hashed.home.bucket);
	if (unlikely(!bucket))
		return false;
	reread(packet, frame);
	if (direction == DIRECTION_REPLY && unlikely(packet->tcp_flags & TCP_SYN))
		bucket_prefetch(bucket, hashed.home.way, packet->family); /* forward_syn_ack() will use the bucket */
	mode_plain_key(&wanted, packet->family, &packet->key, direction, settings);
	key.client = wanted.flow.client | (__u64)wanted.flow.client_port << 32;
	key.end = short_key_end(&wanted.flow, direction);
	if (unlikely(may_cross_to_ipv6(packet, direction, settings)))
		is_found = flow_find_quickly(found, bucket, &hashed.home, &key, direction, FAMILY_V4, FAMILY_V6);
	else
		is_found =
			flow_find_quickly(found, bucket, &hashed.home, &key, direction, packet->family, packet->family);
	if (!is_found || packet->family == FAMILY_V4)
		return is_found;
	/* For IPv6, the flow record holds each address XOR-folded to 32 bits. Compare the full addresses too. */
	addresses = (const void *)(found->flow + 1);
	ip = frame + ETH_HLEN;
	if (direction == DIRECTION_FORWARD)
		return same_ipv6(addresses->client, &ip->saddr) && same_ipv6(addresses->vip, &ip->daddr);
	return same_ipv6(addresses->client, &ip->daddr) && same_ipv6(addresses->target, &ip->saddr);
}

/*
 * Like find_by_client(), but for a target's reply in full NAT mode. The reply is addressed to the source port that Weir
 * chose for the flow, so the flow is looked up by that port.
 */
static __always_inline bool find_by_port(struct found_flow *found, struct packet *packet, const void *frame,
					 const struct settings *settings)
{
	struct port_key key = port_key_of_reply(packet->family, &packet->key);
	const __u32 id = port_guess(settings, &key);
	struct flow_bucket *bucket = bucket_of(id);
	const struct flow_addresses *addresses;
	struct flow *flow;

	if (unlikely(!bucket))
		return false;
	found->bucket = id >> WAY_BITS;
	found->way = packet->family == FAMILY_V6 ? pair_of(id) : way_of(id);
	flow = &bucket->flows[found->way];
	reread(packet, frame);
	if (unlikely(packet->tcp_flags & TCP_SYN))
		bucket_prefetch(bucket, id, packet->family); /* forward_syn_ack() will use the bucket */
	found->word = flow_word(flow);
	found->flow = flow = load_after(found->word, flow);
	key = port_key_of_reply(packet->family, &packet->key);
	if (unlikely(!has_ports(flow, &key) || state_of(found->word) == FLOW_NONE))
		return false;
	if (packet->family == FAMILY_V4)
		return has_source(flow, &flow->vip, 1, &packet->key);
	addresses = (const void *)(flow + 1);
	return same_address(addresses->target, packet->key.source) && has_source(flow, addresses->vip, 4, &packet->key);
}

#endif
