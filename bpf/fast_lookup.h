/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds a packet's flow for the XDP fast path. In these functions, the parameter "frame" points to the Ethernet frame.
 * It must come from frame_of(), which checks the frame's bounds.
 */
#ifndef WEIR_FAST_LOOKUP_H
#define WEIR_FAST_LOOKUP_H

#include "flow/reply_cache.h"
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

/* Whether a record belongs to an established flow that has no flags set. "word" is the record's first 8 bytes. */
static __always_inline bool is_established_without_flags(__u64 word)
{
	__u64 state_and_flags = word >> 48;

	/* Stop the compiler from replacing the shift above with a mask, which would need two 64-bit constants. */
	barrier_var(state_and_flags);
	return likely(state_and_flags == FLOW_ESTABLISHED);
}

/* Compares an IPv6 address in a flow record with one in a frame, eight bytes at a time. */
static __always_inline bool same_ipv6(const __be32 *stored, const struct in6_addr *received)
{
	return word_at(stored, 0) == word_at(received, 0) && word_at(stored, 8) == word_at(received, 8);
}

/* Like address_word(), for an IPv6 address in a frame. It needs fewer registers, because it makes only two loads. */
static __always_inline __be32 ipv6_word(const struct in6_addr *address)
{
	const __u64 halves = word_at(address, 0) ^ word_at(address, 8);

	return halves ^ halves >> 32;
}

static __always_inline struct short_key short_key_of(struct packet *packet, const void *frame, enum direction direction)
{
	const struct flow_key *key = &packet->key;
	const struct ipv6hdr *ip = frame + ETH_HLEN;
	const bool v4 = packet->family == FAMILY_V4;
	__u64 source, destination, kind;

	reread(packet, frame);
	source = (v4 ? key->source[0] : ipv6_word(&ip->saddr)) | (__u64)key->source_port << 32;
	destination = (v4 ? key->destination[0] : ipv6_word(&ip->daddr)) | (__u64)key->destination_port << 32;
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
		bucket_prefetch_pair(bucket, hashed.home.way); /* accept_first_reply() will use the bucket */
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
	if (packet->family == FAMILY_V6)
		key.target = flow->address; /* the full address has matched, so skip the comparison of its hash */
	return has_ports(flow, &key);
}

/* Like find_by_id(), but for a target's reply in full NAT mode. "id" may be any number. */
static __always_inline bool find_full_nat_by_id(struct found_flow *found, __u32 id, struct packet *packet,
						const void *frame)
{
	struct flow *flow = flow_at(id);

	found->id = id;
	if (unlikely(!flow || id % (1 << WAY_BITS) >= FLOW_WAYS))
		return false;
	if (packet->family == FAMILY_V6)
		(void)READ_ONCE(flow[1].client); /* loads the record's second cache line in parallel */
	found->word = flow_word(flow);
	found->flow = load_after(found->word, flow);
	return likely(is_full_nat_reply_of(found->flow, packet, frame));
}

/* Returns the key for finding a full NAT reply's flow. "family" must be a constant. */
static __always_inline struct port_key port_key_of_frame(const void *frame, enum family family)
{
	const struct ipv6hdr *ip = frame + ETH_HLEN;
	struct packet packet = { .family = family };
	struct port_key key;

	reread(&packet, frame);
	key = port_key_of_reply(family, &packet.key);
	if (family == FAMILY_V6) {
		key.target = ipv6_word(&ip->saddr);
		key.source = ipv6_word(&ip->daddr);
	}
	return key;
}

/* The body of handle_reply_cache_miss(). "family" must be a constant. */
static __always_inline int handle_reply_cache_miss_inline(hook_context *context, enum family family)
{
	const struct settings *settings = settings_find();
	const void *frame = frame_of(context, family);
	struct packet packet = { .family = family };
	const struct flow_bucket *bucket;
	struct port_key key;
	__u32 id;

	if (!frame)
		return NO_FLOW;
	key = port_key_of_frame(frame, family);
	id = port_guess(settings, &key);
	bucket = bucket_of(id);
	reread(&packet, frame);
	if (bucket && packet.tcp_flags & TCP_SYN)
		bucket_prefetch(bucket, id, family); /* accept_first_reply() will use the bucket */
	reply_cache_store(&key, id);
	return id;
}

/* Looks up a reply's probable flow in the port index, and adds that flow to the reply cache. Returns the flow's id. */
__noinline int handle_reply_cache_miss(hook_context *context, __u32 family)
{
	return family == FAMILY_V4 ? handle_reply_cache_miss_inline(context, FAMILY_V4) :
				     handle_reply_cache_miss_inline(context, FAMILY_V6);
}

/*
 * Like find_by_client(), but for a target's reply in full NAT mode. The reply is addressed to the source port that Weir
 * chose for the flow, so the flow is looked up by that port.
 */
static __always_inline bool find_by_port(struct found_flow *found, hook_context *context, struct packet *packet,
					 const void *frame, const struct settings *settings)
{
	void *cache = reply_cache_find();
	struct port_key key;

	if (!cache)
		return false;
	key = port_key_of_frame(frame, packet->family);
	if (likely(find_full_nat_by_id(found, reply_cache_guess(cache, settings, &key), packet, frame)) &&
	    likely(is_in(OWNS_PORT, state_of(found->word))))
		return true;
	return find_full_nat_by_id(found, handle_reply_cache_miss(context, packet->family), packet, frame) &&
	       state_of(found->word) != FLOW_NONE;
}

#endif
