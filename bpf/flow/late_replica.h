/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Gives a peer one second to replicate an unknown connection before this node resets the connection.
 *
 * After a route change or a VIP move, a client's packets can reach this node before the flow's replica does.
 * An immediate RST would break a valid connection. So this node silently drops the packets for one second.
 * By the time the client retransmits, the replica has normally arrived.
 *
 * If the second passes without a replica, the client's next packet is answered with an RST. Because of TCP's
 * backoff, that packet may come seconds later. A client that sends nothing more hangs until its own timeout.
 *
 * A node that has never had a peer skips the wait. So when Weir replaces another load balancer, the old
 * connections are reset at once, and their clients reconnect quickly.
 */
#ifndef WEIR_FLOW_LATE_REPLICA_H
#define WEIR_FLOW_LATE_REPLICA_H

#include "abi/diagnosis_maps.h"
#include "abi/maps.h"
#include "abi/scratch.h"
#include "flow/table.h"
#include "packet/hash.h"

#define MARKS_PER_CONNECTION 4 /* slots to search per lookup */

/* Finds or creates the entry that stores when this node first saw a connection. Returns NULL if there is no room. */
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

/* Whether this node has ever had a peer. The map lists all past and present peers, starting at index 1. */
static __always_inline bool has_had_peer(void)
{
	const struct shadow_owner *first = bpf_map_lookup_elem(&shadow_owners, &(__u32){ 1 });

	return first && first->name[0];
}

/*
 * Delays the reset of an unknown connection by one second, because a peer may be about to replicate the flow to this
 * node. During that second, the connection's packets are dropped. If too many connections are already waiting, the
 * connection is reset at once.
 */
__noinline int wait_for_replica(struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct failure_mark *mark;
	const struct flow_key *key;
	__u32 now = jiffies();
	__u64 hash;

	if (!scratch || !settings->replicates || !has_had_peer())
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
