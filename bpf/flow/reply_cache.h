/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A cache in front of the port index, which finds the flow of a full NAT reply.
 *
 * The port index spreads even a few flows over all of its memory, so most lookups miss the TLB. This cache keeps
 * all ports of one target and source address within 256 KiB.
 *
 * Each element holds the two flow ids that were stored last, the newer one first. An id is XORed with a hash
 * of its key. With any other key, it decodes to a random number, which is usually too large to be a flow id.
 *
 * Elements are never invalidated, and CPUs write them without a lock. That is safe because the caller compares the flow
 * record with the packet, and falls back to the port index. Only established flows may be taken from the cache, because
 * any other flow may have lost its port to a newer one.
 */
#ifndef WEIR_FLOW_REPLY_CACHE_H
#define WEIR_FLOW_REPLY_CACHE_H

#include "flow/port_index.h"

/* The number of adjacent elements that hold the ports of one target and source address. */
#define REPLY_CACHE_WINDOW 32768

/* Returns the cache, or NULL if this node has never used source NAT. */
static __always_inline void *reply_cache_find(void)
{
	return bpf_map_lookup_elem(&reply_cache, &(__u32){ 0 });
}

/* Returns the key's element, or NULL if "cache" is NULL. *mask gets the value that encodes the key's flow id. */
static __always_inline __u32 *reply_cache_element(void *cache, const struct settings *settings,
						  const struct port_key *key, __u32 *mask)
{
	const __u64 addresses = (__u64)key->target << 32 | key->source;
	const __u32 window = hash_mix(settings->table_key + (key->target_port << 8 | key->protocol), addresses) >> 32;
	/* An odd factor permutes the ports, so that a narrow port range also fills its window evenly. */
	const __u32 port = key->source_port * 0x9e3779b1;
	const __u32 index = ((__u64)window * (REPLY_CACHE_ELEMENTS - REPLY_CACHE_WINDOW) >> 32) + (__u16)port / 2;

	*mask = window ^ port;
	return likely(cache) ? bpf_map_lookup_elem(cache, &index) : NULL;
}

/* Returns the id of the flow that probably has this key. After a cache miss, the result is an arbitrary number. */
static __always_inline __u32 reply_cache_guess(void *cache, const struct settings *settings, const struct port_key *key)
{
	__u32 mask;
	const __u32 *ids = reply_cache_element(cache, settings, key, &mask);
	__u64 newer, older;

	if (unlikely(!ids))
		return NO_FLOW;
	newer = READ_ONCE(ids[0]) ^ mask;
	older = READ_ONCE(ids[1]) ^ mask;
	/* Take the smaller number without a branch, which the CPU could not predict. */
	return older + ((newer - older) & mask_if_less(newer, older));
}

static __always_inline void reply_cache_store(const struct settings *settings, const struct port_key *key, __u32 id)
{
	__u32 mask;
	__u32 *ids = reply_cache_element(reply_cache_find(), settings, key, &mask);

	if (!ids)
		return;
	/* Evict the older id, unless the newer one is from this key's previous flow. */
	if ((ids[0] ^ mask) >> WAY_BITS >= settings->buckets)
		ids[1] = ids[0];
	ids[0] = id ^ mask;
}

/*
 * The slow path's lookup. Returns the id of the flow that has this key, if there is such a flow. Otherwise the result
 * can be any number, so the caller must check the record.
 */
static __always_inline __u32 flow_of_port(struct port_key *key)
{
	const struct settings *settings = settings_find();
	const __u32 cached = reply_cache_guess(reply_cache_find(), settings, key);
	const struct flow *flow = flow_at(cached);
	struct port_slot slot;

	if (flow && flow->state == FLOW_ESTABLISHED && has_ports(flow, key) && source_word(flow) == key->source)
		return cached;
	slot = slot_at(port_search(key));
	if (!slot.port)
		return NO_FLOW;
	if (slot.flow != cached && slot.flow < PORT_VACANT)
		reply_cache_store(settings, key, slot.flow);
	return slot.flow;
}

#endif
