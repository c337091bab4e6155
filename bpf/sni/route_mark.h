/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Records each flow's SNI route, so that the route can be shown when connections are listed. The flow record has no
 * space left, so the routes are kept in an array indexed by flow ID.
 *
 * Flow IDs are reused, and an element is not cleared when its flow ends. To keep a new flow from showing an old flow's
 * route, each element is encoded with a key that differs between flows: the TCP sequence offset. Decoding an element
 * with the wrong key gives no known route.
 *
 * The encoding is hash(route name) XOR sequence offset. It must not change, because the array survives an upgrade.
 */
#ifndef WEIR_SNI_ROUTE_MARK_H
#define WEIR_SNI_ROUTE_MARK_H

#include "abi/hello_maps.h"
#include "flow/lookup.h"

static __always_inline __u64 route_hash(const struct sni_key *key)
{
	__u64 hash = 0;

#pragma clang loop unroll(disable)
	for (__u32 at = 0; at < NAME_ROOM; at += sizeof(hash))
		hash = hash_mix(hash, word_at(key->name, at));
	return hash;
}

/*
 * Records a flow's SNI route, for display in connection listings. The stored value depends on the flow's
 * sequence_offset, so the caller must set that field first.
 */
static __always_inline void route_mark(struct flow_entry *entry, __u64 route)
{
	int id = flow_find(entry, DIRECTION_FORWARD, HALF_OPEN);
	__u64 *mark = id < 0 ? NULL : bpf_map_lookup_elem(&route_marks, &id);

	if (mark)
		*mark = route ^ entry->flow.sequence_offset;
}

#endif
