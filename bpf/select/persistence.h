/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Reads the session persistence table, which maps each client to a server. flow/persistence.h writes the table.
 *
 * An entry identifies the server by its IP address, so the entry is valid on every node and for every proxy. For
 * example, proxies on ports 80 and 443 can share an entry. If one of them moves the client to another server, the other
 * sends the client's new connections there too.
 *
 * Clients stay with their server even while it is being drained. Exception: if a whole target group is drained, the
 * group accepts no new connections at all.
 */
#ifndef WEIR_SELECT_PERSISTENCE_H
#define WEIR_SELECT_PERSISTENCE_H

#include "select/load.h"
#include "select/members.h"
#include "select/persistence_key.h"

/* How many Maglev slots to search for a client's server, before searching the group's list of targets. */
#define SERVER_SLOTS_SEARCHED 256

/*
 * Returns the nth slot of a pseudorandom sequence that begins at the client's slot. Consecutive slots would favor one
 * port of a server, because a round robin table lists the targets in order.
 */
static __always_inline __u32 nth_random_slot(const struct choice *choice, __u32 n)
{
	return n ? (hash_mix(hash_mix(0, choice->slot), n) >> 32) * choice->slice.size >> 32 : choice->slot;
}

/*
 * Checks whether the nth candidate is a target on the client's stored server. The first candidates come from the Maglev
 * table, which spreads the clients over a server's ports. The list of targets follows, because it is complete and
 * includes draining targets. Returns:
 * - the target's index, if it is on that server
 * - 0, if it is on another server
 * - -1, after the last candidate
 */
__noinline int candidate_on_server(struct choice *choice, struct persistence *stored, __u32 n)
{
	const struct target *target;
	int index;

	if (!choice || !stored)
		return -1;
	if (n < SERVER_SLOTS_SEARCHED)
		index = slot_target(choice->slice.offset + nth_random_slot(choice, n));
	else
		index = listed_member(choice->slice, n - SERVER_SLOTS_SEARCHED);
	target = index < 0 ? NULL : bpf_map_lookup_elem(&targets, &index);
	return !target ? -1 : same_address(target->address, stored->address) ? index : 0;
}

/* Returns the index of the target that the client's latest connection used, or -1 if that target no longer exists. */
static __always_inline int latest_target(const struct persistence *stored)
{
	const __u32 *known = bpf_map_lookup_elem(&target_indices, stored);

	_Static_assert(offsetof(struct persistence, port) == offsetof(struct target_key, port) &&
			       offsetof(struct persistence, family) == offsetof(struct target_key, family) &&
			       offsetof(struct persistence, since) == sizeof(struct target_key),
		       "struct persistence must begin with a struct target_key");
	return known ? (__u16)*known : -1;
}

/* Whether this target has the address and port that the client's latest connection used. */
static __always_inline bool is_latest_target(int index, const struct persistence *stored)
{
	const struct target *target = bpf_map_lookup_elem(&targets, &index);

	return target && target->port == stored->port && target->family == stored->family &&
	       same_address(target->address, stored->address);
}

/*
 * Returns the index of the target with the stored address and port. Returns -1 if that target has failed or is not in
 * the group. A draining target is still returned, so that it keeps its clients.
 */
static __always_inline int stored_target(struct choice *choice, struct persistence *stored)
{
	const int hashed = choice->is_by_client ? slot_target(choice->slice.offset + choice->slot) : -1;
	int latest;

	/* Most clients are stored with the target that their hash selects, which saves two searches. */
	if (is_latest_target(hashed, stored))
		return hashed;
	latest = latest_target(stored);
	return latest >= 0 && is_in_list(choice, latest, true) ? latest : -1;
}

/* Returns the index of a target on the client's stored server, with any port, or -1 if the group has none. */
static __always_inline int target_on_server(struct choice *choice, struct persistence *stored)
{
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < SERVER_SLOTS_SEARCHED + MEMBERS_SEARCHED; n++) {
		int index = candidate_on_server(choice, stored, n);

		if (index)
			return index;
	}
	return -1;
}

/*
 * Returns a client's slot in a cache of the targets that were chosen in the last second or two.
 *
 * The cache keeps a new client's parallel connections on one target. The session persistence table cannot do that,
 * because a client is added to it only after a handshake has completed.
 */
static __always_inline struct first_choice *first_choice_of(__u32 client)
{
	__u32 index = client % FIRST_CHOICES;

	return bpf_map_lookup_elem(&first_choices, &index);
}

/*
 * Returns the index of the target that session persistence binds the client to. Returns -1 if the client is not bound
 * yet. In that case, *choice is prepared so that the caller can select a target.
 */
__noinline int persistent_target(struct packet *packet, struct service *service, struct choice *choice)
{
	const struct settings *settings = settings_find();
	const struct first_choice *first;
	struct persistence_key key WORD_ALIGNED;
	struct persistence *stored;
	int index;

	if (!packet || !service || !choice)
		return -1;
	persistence_key_set(&key, &service->options, packet->family, packet->key.source);
	stored = bpf_map_lookup_elem(&persistence, &key);
	if (stored && (!stored->family || has_expired(stored)))
		stored = NULL;
	index = stored ? stored_target(choice, stored) : -1;
	if (index >= 0)
		return index;
	/* Hashing by client and the search below both need the slot of the client's prefix. */
	if (stored || (choice->is_by_client && !same_address(key.client, packet->key.source)))
		choice->slot = prefix_slot(packet, key.client, choice->slice.size, settings);
	index = stored ? target_on_server(choice, stored) : -1; /* the stored port may belong to another proxy */
	if (index >= 0 || choice->is_by_client)
		return index;
	choice->client = hash_mix(hash_mix(settings->table_key ^ key.group, hash_pair(key.client[0], key.client[1])),
				  hash_pair(key.client[2], key.client[3])) >>
			 32;
	first = first_choice_of(choice->client);
	if (!first || first->client != choice->client || (__u16)(seconds(settings) - first->second) > 1)
		return -1;
	index = first->target;
	return is_in_list(choice, index, false) ? index : -1;
}

/*
 * When a target fails, all of a client's connections should move to the same replacement. So this function picks the
 * Maglev slot by client address alone.
 */
__noinline int search_by_client(struct packet *packet, struct service *service, struct choice *choice)
{
	const struct settings *settings = settings_find();
	struct persistence_key key WORD_ALIGNED;

	if (!packet || !service || !choice)
		return 0;
	persistence_key_set(&key, &service->options, packet->family, packet->key.source);
	/* A new client has no entry in the persistence table yet, so choose its target by hashing its address. */
	choice->slot = prefix_slot(packet, key.client, choice->slice.size, settings);
	return 0;
}

#endif
