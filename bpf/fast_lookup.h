/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds a packet's flow for the XDP fast path. In these functions, the parameter "frame" points to the Ethernet frame.
 * It must come from frame_of(), which checks the frame's bounds.
 */
#ifndef WEIR_FAST_LOOKUP_H
#define WEIR_FAST_LOOKUP_H

#include "hook/xdp.h"

/* Reads the header fields from the frame again. This is faster than saving them on the stack across a map lookup. */
static __always_inline void reread(struct packet *packet, const void *frame)
{
	barrier(); /* keeps the compiler from reusing the earlier loads */
	read_plain_headers(packet, frame, packet->family);
}

/*
 * Returns the bit in settings.cross_family_listeners for this packet's destination address and port. That bitmap shows
 * which IPv4 listeners may have IPv6 targets.
 */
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

static __always_inline struct short_key short_key_of(struct packet *packet, const void *frame, enum direction direction)
{
	const struct flow_key *key = &packet->key;
	__u64 source, destination, kind;

	reread(packet, frame);
	source = address_word(key->source) | (__u64)key->source_port << 32;
	destination = address_word(key->destination) | (__u64)key->destination_port << 32;
	kind = (__u64)(key->protocol | packet->family << 8) << 48;
	return direction == DIRECTION_FORWARD ? (struct short_key){ .client = source, .end = destination | kind } :
						(struct short_key){ .client = destination, .end = source | kind };
}

/* Compares a packet's full IPv6 addresses with the flow's. The initial lookup compares only 32-bit hashes of them. */
static __always_inline bool match_full_addresses(const struct flow *flow, const struct packet *packet,
						 const void *frame, enum direction direction)
{
	const struct flow_addresses *addresses = (const void *)(flow + 1);
	const struct ipv6hdr *ip = frame + ETH_HLEN;

	if (packet->family == FAMILY_V4)
		return true;
	if (direction == DIRECTION_FORWARD)
		return same_ipv6(addresses->client, &ip->saddr) && same_ipv6(addresses->vip, &ip->daddr);
	return same_ipv6(addresses->client, &ip->daddr) && same_ipv6(addresses->target, &ip->saddr);
}

/* Whether the packet belongs to this flow. Does not support full NAT replies. */
static __always_inline bool match_packet(struct found_flow *found, struct flow *flow, struct packet *packet,
					 const void *frame, enum direction direction)
{
	const struct short_key key = short_key_of(packet, frame, direction);

	return match_short_key(found, flow, &key, direction) &&
	       match_full_addresses(found->flow, packet, frame, direction);
}

/* Like match_packet(), but for the record with this id. Returns false for NO_FLOW. */
static __always_inline bool find_by_id(struct found_flow *found, int id, struct packet *packet, const void *frame,
				       enum direction direction)
{
	struct flow *flow = flow_at(id);

	found->id = id;
	return flow && match_packet(found, flow, packet, frame, direction);
}

/* Looks up a packet's flow by the client's address and port. The record that it finds may be in any state. */
static __always_inline bool find_by_client(struct found_flow *found, struct packet *packet, const void *frame,
					   enum direction direction, const struct settings *settings)
{
	struct flow_bucket *bucket;
	struct flow_entry hashed;
	struct short_key key;

	reread(packet, frame);
	mode_plain_key(&hashed, packet->family, &packet->key, direction, settings);
	bucket = bucket_find(hashed.home.bucket);
	if (unlikely(!bucket))
		return false;
	reread(packet, frame);
	if (direction == DIRECTION_REPLY && unlikely(packet->tcp_flags & TCP_SYN))
		bucket_prefetch(bucket, hashed.home.way, packet->family); /* accept_first_reply() will use the bucket */
	if (unlikely(may_cross_to_ipv6(packet, direction, settings))) {
		key = short_key_of(packet, frame, direction);
		if (flow_find_fast(found, bucket, &hashed.home, &key, direction, FAMILY_V6))
			return true;
	} else {
		key = short_key_of(packet, frame, direction);
		if (likely(flow_find_fast(found, bucket, &hashed.home, &key, direction, packet->family)))
			return likely(match_full_addresses(found->flow, packet, frame, direction));
	}
	return find_by_id(found,
			  flow_find_by_tag(found->id >> WAY_BITS, hashed.home.tag, key.client, key.end, direction),
			  packet, frame, direction);
}

/* Whether a target's packet belongs to this full NAT flow. "flow" must point into the flow table. */
static __always_inline bool is_full_nat_reply_of(const struct flow *flow, struct packet *packet, const void *frame)
{
	const struct flow_addresses *addresses = (const void *)(flow + 1);
	const struct ipv6hdr *ip = frame + ETH_HLEN;
	const __be32 *source = source_address_of(flow, packet->family == FAMILY_V4 ? &flow->vip : addresses->vip);
	struct port_key key;

	reread(packet, frame);
	if (packet->family == FAMILY_V4 ? source[0] != packet->key.destination[0] :
					  !same_ipv6(source, &ip->daddr) || !same_ipv6(addresses->target, &ip->saddr))
		return false;
	reread(packet, frame);
	key = port_key_of_reply(packet->family, &packet->key);
	return has_ports(flow, &key);
}

/*
 * Like find_by_client(), but for a target's reply in full NAT mode. The reply is addressed to the source port that Weir
 * chose for the flow, so the flow is looked up by that port.
 */
static __always_inline bool find_by_port(struct found_flow *found, struct packet *packet, const void *frame,
					 const struct settings *settings)
{
	struct flow_bucket *bucket;
	struct port_key key;
	struct flow *flow;

	reread(packet, frame);
	key = port_key_of_reply(packet->family, &packet->key);
	found->id = port_guess(settings, &key);
	bucket = bucket_of(found->id);
	if (unlikely(!bucket))
		return false;
	flow = &bucket->flows[way_of(found->id)];
	reread(packet, frame);
	if (unlikely(packet->tcp_flags & TCP_SYN))
		bucket_prefetch(bucket, found->id, packet->family); /* accept_first_reply() will use the bucket */
	if (packet->family == FAMILY_V6)
		(void)READ_ONCE(flow[1].client); /* loads the record's second cache line in parallel */
	found->word = flow_word(flow);
	found->flow = load_after(found->word, flow);
	return likely(state_of(found->word) != FLOW_NONE && is_full_nat_reply_of(found->flow, packet, frame));
}

#endif
