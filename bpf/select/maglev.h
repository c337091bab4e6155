/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Selects the target of a new flow by hash. The result depends only on the flow's key and on the Maglev tables, so all
 * nodes select the same target. pool.h has the other algorithms.
 */
#ifndef WEIR_SELECT_MAGLEV_H
#define WEIR_SELECT_MAGLEV_H

#include "packet/hash.h"
#include "select/listener.h"

static __always_inline __u64 hash_pair(__be32 first, __be32 second)
{
	return (__u64)bpf_ntohl(first) << 32 | bpf_ntohl(second);
}

static __always_inline __u32 flow_hash(__u32 seed, __u8 family, const struct flow_key *key, bool client_only)
{
	__u64 ports = (__u64)((__u32)bpf_ntohs(key->source_port) << 16 | bpf_ntohs(key->destination_port)) << 32;
	__u64 hash = seed ^ 0x9e3779b97f4a7c15ULL;

	if (family == FAMILY_V6) {
		hash = hash_mix(hash, hash_pair(key->source[0], key->source[1]));
		hash = hash_mix(hash, hash_pair(key->source[2], key->source[3]));
		if (!client_only) {
			hash = hash_mix(hash, hash_pair(key->destination[0], key->destination[1]));
			hash = hash_mix(hash, hash_pair(key->destination[2], key->destination[3]));
		}
	} else if (client_only) {
		hash = hash_mix(hash, bpf_ntohl(key->source[0]));
	} else {
		hash = hash_mix(hash, hash_pair(key->source[0], key->destination[0]));
	}
	if (!client_only)
		hash = hash_mix(hash, ports | key->protocol);
	return (hash * 0x94d049bb133111ebULL) >> 32;
}

/* Like flow_hash(), but with the secret from the :hash-seed setting. It is not inlined, because it is rarely used. */
__noinline int keyed_hash(struct packet *packet, bool client_only)
{
	const struct settings *settings = settings_find();
	const struct flow_key *key;
	struct siphash hash;

	if (!packet)
		return 0;
	key = &packet->key;
	hash = siphash_begin(settings->hash_key);
	if (packet->family == FAMILY_V6) {
		siphash_add(&hash, hash_pair(key->source[0], key->source[1]));
		siphash_add(&hash, hash_pair(key->source[2], key->source[3]));
		if (!client_only) {
			siphash_add(&hash, hash_pair(key->destination[0], key->destination[1]));
			siphash_add(&hash, hash_pair(key->destination[2], key->destination[3]));
		}
	} else {
		siphash_add(&hash, hash_pair(key->source[0], client_only ? 0 : key->destination[0]));
	}
	if (!client_only)
		siphash_add(&hash, (__u64)((__u32)bpf_ntohs(key->source_port) << 16 | bpf_ntohs(key->destination_port))
						   << 32 |
					   key->protocol);
	return siphash_end(&hash) >> 32;
}

/* The hash that selects a flow's slot in the Maglev table. */
static __always_inline __u32 slot_hash(const struct packet *packet, const struct settings *settings, bool client_only)
{
	return settings->flags & SETTINGS_KEYED ? (__u32)keyed_hash((struct packet *)packet, client_only) :
						  flow_hash(settings->seed, packet->family, &packet->key, client_only);
}

/*
 * Returns the Maglev slot for a client prefix. It hashes the prefix in place of the client's address, so that all
 * clients in the prefix get the same target.
 */
static __always_inline __u32 prefix_slot(struct packet *packet, const __be32 *prefix, __u32 size,
					 const struct settings *settings)
{
	__be32 client[4];
	__u32 hash;

	__builtin_memcpy(client, packet->key.source, sizeof(client));
	__builtin_memcpy(packet->key.source, prefix, sizeof(client));
	hash = slot_hash(packet, settings, true);
	__builtin_memcpy(packet->key.source, client, sizeof(client));
	return hash * (__u64)size >> 32;
}

static __always_inline struct route *route_find(__u32 proxy, const struct packet *packet)
{
	bool v6 = packet->family == FAMILY_V6;
	struct route_key key = {
		.prefix_length = v6 ? 160 : 64,
		.scope = bpf_htonl(proxy * 2 + v6),
	};

	__builtin_memcpy(key.source, packet->key.source, sizeof(key.source));
	return bpf_map_lookup_elem(&routes, &key);
}

/*
 * Returns the offset and size of a group's Maglev table in the map "slots". Both are read with a single 8-byte load,
 * because user space may replace them concurrently with a single store.
 */
static __always_inline struct group group_slice(__u32 group, __u8 family)
{
	__u32 index = group * 2 + (family == FAMILY_V6);
	volatile __u64 *slice = bpf_map_lookup_elem(&groups, &index);
	__u64 both = slice ? *slice : 0;

	return (struct group){ .offset = both, .size = both >> 32 };
}

/* Returns the target index that is stored in a Maglev slot, or -1 if there is no such slot. */
static __always_inline int slot_target(__u32 slot)
{
	__u32 index = slot / SLOTS_IN_WORD;
	const __u64 *word = bpf_map_lookup_elem(&slots, &index);

	_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the node writes a slot as two bytes of the word");
	_Static_assert(WEIR_TARGETS <= 65536, "a slot has 16 bits");
	return word ? (__u16)(*word >> 16 * (slot % SLOTS_IN_WORD)) : -1;
}

/* Stores the packet's target group in *choice. Returns REASON_NONE, or the reason why there is no target. */
static __always_inline enum reason select_group(const struct packet *packet, const struct service *service,
						struct choice *choice)
{
	__u32 flags = service->flags, number = service->group;
	const struct route *route = hook_route();

	if (!route && flags & SERVICE_ROUTES)
		route = route_find(service->proxy, packet);
	if (route) {
		number = route->group;
		flags = route->flags;
	}
	*choice = (struct choice){
		.slice = group_slice(number, packet->family),
		.group = number,
		.is_by_client = flags & SERVICE_PERSISTENT,
	};
	if (!choice->slice.size) {
		choice->slice = group_slice(number, other_family(packet->family));
		return choice->slice.size ? REASON_NO_TARGET_OF_FAMILY : REASON_NO_TARGET;
	}
	return REASON_NONE;
}

/* Like select_group(), but also stores the Maglev slot that the packet's hash selects. */
static __always_inline enum reason select_slot(const struct packet *packet, const struct service *service,
					       const struct settings *settings, struct choice *choice)
{
	const enum reason reason = select_group(packet, service, choice);

	if (!reason)
		choice->slot = slot_hash(packet, settings, choice->is_by_client) * (__u64)choice->slice.size >> 32;
	return reason;
}

/*
 * Returns the target in slot n of a Maglev table, wrapping around, or -1 if the table is empty. This function is
 * global, so that the verifier checks it only once when it is called in a loop.
 */
__noinline int nth_slot_target(__u32 offset, __u32 size, __u32 n)
{
	return size ? slot_target(offset + n % size) : -1;
}

#endif
