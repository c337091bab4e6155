/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delays the RST for a connection that a node in a cluster does not know. When a route changes or a VIP moves, the
 * packets of a new connection can arrive before the peer's replica of it. The node drops those packets for a second
 * instead, and the client's retransmission then finds the replica.
 */
#ifndef WEIR_FLOW_LATE_REPLICA_H
#define WEIR_FLOW_LATE_REPLICA_H

#include "abi/diagnosis_maps.h"
#include "abi/scratch.h"
#include "flow/table.h"
#include "packet/hash.h"

/*
 * Call this for a packet of an unknown connection. If the replica may still arrive, changes scratch->reason so that the
 * packet is dropped without an RST. The time of the connection's first packet is kept in the map "failure_marks". If
 * another connection has just taken the slot, the RST is not delayed, so that a flood cannot keep clients waiting.
 */
__noinline int wait_for_replica(struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct flow_key *key;
	struct failure_mark *mark;
	__u32 index, now;
	__u64 hash;

	if (!scratch || !settings || !settings->replicates)
		return 0;
	key = &scratch->packet.key;
	hash = hash_mix(settings->table_key, (__u32)key->source_port << 16 | key->destination_port);
	for (int i = 0; i < 4; i++)
		hash = hash_mix(hash, (__u64)key->source[i] << 32 | key->destination[i]);
	index = hash % FAILURE_MARKS;
	mark = bpf_map_lookup_elem(&failure_marks, &index);
	if (!mark)
		return 0;
	now = jiffies();
	if (mark->hash != hash >> 32 && now - mark->seen >= settings->hz)
		*mark = (struct failure_mark){ .hash = hash >> 32, .seen = now };
	if (mark->hash == hash >> 32 && now - mark->seen < settings->hz)
		scratch->reason = REASON_FLOW_PENDING;
	return 0;
}

#endif
