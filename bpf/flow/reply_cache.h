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
 * record with the packet, and falls back to the port index. Only flows in the states OWNS_PORT may be taken from the
 * cache, because any other flow may have lost its port to a newer one.
 */
#ifndef WEIR_FLOW_REPLY_CACHE_H
#define WEIR_FLOW_REPLY_CACHE_H

#include "flow/port_index.h"

/* The number of adjacent elements that hold the ports of one target and source address. */
#define REPLY_CACHE_WINDOW 32768

/* A new flow can take a closing flow's port only after port_evict() has moved that flow to FLOW_REPLACED. */
#define OWNS_PORT (STATE(FLOW_ESTABLISHED) | STATE(FLOW_CLOSING))

/* Returns the cache, or NULL if the port index does not exist yet. */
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
	/* A wrongly decoded id is usually huge, so take the smaller one. The CPU could not predict a branch here. */
	return older + ((newer - older) & mask_if_less(newer, older));
}

/* A flow is cached at its SYN-ACK, or once it is established. Other flows would only evict useful ids. */
#define WORTH_CACHING (STATE(FLOW_ESTABLISHED) | STATE(FLOW_SYN_SENT))

/* Adds an id from the port index to the cache, unless the id is stale. */
__noinline int reply_cache_store(struct port_key *key, __u32 id)
{
	const struct settings *settings = settings_find();
	const struct flow *flow = flow_at(id);
	__u32 *ids, mask, older;

	if (!key || !flow || !is_in(WORTH_CACHING, flow->state) || flow->source_port != key->source_port)
		return 0;
	ids = reply_cache_element(reply_cache_find(), settings, key, &mask);
	if (!ids)
		return 0;
	/* Evict the older id, unless the newer one is from this key's previous flow. */
	older = (ids[0] ^ mask) >> WAY_BITS < settings->buckets ? ids[1] : ids[0];
	/* Evict both ids if reply_cache_guess() would prefer the remaining one. */
	ids[1] = (older ^ mask) < id ? id ^ mask : older;
	ids[0] = id ^ mask;
	return 0;
}

/* Returns the id of the flow that owns the key, or NO_FLOW after a cache miss. Not inlined, to save stack space. */
__noinline int reply_cache_lookup(struct port_key *key)
{
	const struct flow *flow;
	__u32 id;

	if (!key)
		return NO_FLOW;
	id = reply_cache_guess(reply_cache_find(), settings_find(), key);
	flow = flow_at(id);
	if (!flow || !is_in(OWNS_PORT, flow->state) || !has_ports(flow, key) || source_word(flow) != key->source)
		return NO_FLOW;
	return id;
}

/*
 * The slow path's lookup. Returns the id of the flow that has this key, if there is such a flow. Otherwise the result
 * can be any number, so the caller must check the record.
 */
static __always_inline __u32 flow_of_port(struct port_key *key)
{
	const int cached = reply_cache_lookup(key);
	struct port_slot slot;

	if (cached >= 0)
		return cached;
	slot = slot_at(port_search(key));
	if (!slot.port)
		return NO_FLOW;
	reply_cache_store(key, slot.flow);
	return slot.flow;
}

#endif
