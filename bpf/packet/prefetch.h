/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Prefetches the memory that a new flow needs. It uses only the ABI, so that target selection may include it too. */
#ifndef WEIR_PACKET_PREFETCH_H
#define WEIR_PACKET_PREFETCH_H

#include "abi/flow_maps.h"
#include "packet/compiler.h"

/* Like bucket_prefetch() in flow/table.h, for the bucket and the position that the entry's key hashes to. */
static __always_inline void prefetch_home_bucket(const struct flow_entry *entry)
{
	const __u32 index = entry->home.bucket;
	const struct flow_bucket *bucket = bpf_map_lookup_elem(&flows, &index);

	if (!bucket)
		return;
	(void)READ_ONCE(bucket->tag[0]);
	(void)READ_ONCE(bucket->lru_stamp[0]);
	(void)READ_ONCE(bucket->flows[at_most(entry->home.way, FLOW_WAYS - 1)].client);
	if (entry->flow.family == FAMILY_V6)
		(void)READ_ONCE(bucket->flows[at_most(entry->home.way + 1, FLOW_WAYS - 1)].client);
}

#endif
