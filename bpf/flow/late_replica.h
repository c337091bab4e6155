/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * In a cluster, waits one second before resetting an unknown connection. When a route changes or a VIP moves, a
 * connection's packets can reach this node before the peer has replicated the flow. This node silently drops such
 * packets during that second. The client retransmits them, and by then the replica has normally arrived.
 *
 * A node that has never had a peer does not wait. When such a node takes the VIP from another product, the clients of
 * that product then get their RST at once. TCP's backoff would otherwise stretch the wait to more than three seconds.
 *
 * If the replica never arrives and the target sends first, only the target is reset. A client that waits for the
 * target's data then hangs until its own timeout.
 */
#ifndef WEIR_FLOW_LATE_REPLICA_H
#define WEIR_FLOW_LATE_REPLICA_H

#include "abi/diagnosis_maps.h"
#include "abi/maps.h"
#include "abi/scratch.h"
#include "flow/table.h"
#include "packet/hash.h"

#define MARKS_PER_CONNECTION 4 /* the slots of "failure_marks" that a connection may use */

/*
 * Returns the element of the map "failure_marks" that records when this connection was first seen. Claims an element if
 * the connection has none. Returns NULL if all candidate elements were claimed by other connections in the last second.
 */
static __always_inline const struct failure_mark *first_packet_mark(__u64 hash, __u32 now, __u32 hz)
{
	struct failure_mark *free = NULL;

	for (__u32 i = 0; i < MARKS_PER_CONNECTION; i++) {
		struct failure_mark *mark = bpf_map_lookup_elem(&failure_marks, &(__u32){ (hash + i) % FAILURE_MARKS });

		if (!mark || mark->hash == hash >> 32)
			return mark;
		if (!free && now - mark->seen >= hz)
			free = mark;
	}
	if (free)
		*free = (struct failure_mark){ .hash = hash >> 32, .seen = now };
	return free;
}

/* Whether any peer has ever connected to replicate its flows. Peers are numbered from 1, and a name is never erased. */
static __always_inline bool has_had_peer(void)
{
	const struct shadow_owner *first = bpf_map_lookup_elem(&shadow_owners, &(__u32){ 1 });

	return first && first->name[0];
}

/*
 * Call this for a packet of an unknown connection. If a peer may still replicate the flow, changes scratch->reason so
 * that the packet is dropped without an RST.
 *
 * A flood of forged packets can leave no room to record when the wait began. The connection is then reset at once,
 * because its wait might otherwise never end.
 */
__noinline int wait_for_replica(struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct failure_mark *mark;
	const struct flow_key *key;
	__u32 now = jiffies();
	__u64 hash;

	if (!scratch || !settings || !settings->replicates || !has_had_peer())
		return 0;
	key = &scratch->packet.key;
	hash = hash_mix(settings->table_key, (__u32)key->source_port << 16 | key->destination_port);
	for (int i = 0; i < 4; i++)
		hash = hash_mix(hash, (__u64)key->source[i] << 32 | key->destination[i]);
	mark = first_packet_mark(hash, now, settings->hz);
	if (mark && now - mark->seen < settings->hz)
		scratch->reason = REASON_FLOW_PENDING;
	return 0;
}

#endif
