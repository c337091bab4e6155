/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Stored persistence: a table that binds each client to a server. An entry holds a host address instead of a target
 * index, so that proxies for several ports can share it and it is valid on all nodes. flow/persistence.h writes the
 * table.
 */
#ifndef WEIR_SELECT_PERSISTENCE_H
#define WEIR_SELECT_PERSISTENCE_H

#include "select/load.h"
#include "select/members.h"
#include "select/persistence_key.h"

/*
 * Returns the target index of a Maglev table's nth member, active or draining, if that target has the stored server's
 * address. Returns 0 if it has another address, and -1 after the last member.
 */
__noinline int member_on_server(struct choice *choice, struct persistence *stored, __u32 n)
{
	const struct target *target;
	int index;

	if (!choice || !stored)
		return -1;
	index = listed_member(choice->slice, n);
	target = index < 0 ? NULL : bpf_map_lookup_elem(&targets, &index);
	return !target ? -1 : same_address(target->address, stored->address) ? index : 0;
}

/* The target of the client's latest connection; -1 if it is gone. */
__noinline int latest_target(struct persistence *stored)
{
	struct target_key key = {};
	const __u32 *known;

	if (!stored)
		return -1;
	key.port = stored->port;
	key.family = stored->family;
	__builtin_memcpy(key.address, stored->address, sizeof(key.address));
	known = bpf_map_lookup_elem(&target_indices, &key);
	return known ? (__u16)*known : -1;
}

/*
 * Returns the group's target on the stored server, or -1 if that target has failed or was removed. A draining target
 * keeps its clients.
 */
static __always_inline int stored_target(struct choice *choice, struct persistence *stored)
{
	int latest = latest_target(stored);

	if (latest >= 0 && is_in_list(choice, latest, true))
		return latest;
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < MEMBERS_SEARCHED; n++) {
		int index = member_on_server(choice, stored, n);

		if (index)
			return index;
	}
	return -1;
}

/*
 * Returns a client's entry in the cache of first choices. Round robin and least connections would scatter a new
 * client's simultaneous connections, so the target of its first one is cached for a second or two. At worst, a flood
 * evicts entries from this cache.
 */
static __always_inline struct first_choice *first_choice_of(__u32 client)
{
	__u32 index = client % FIRST_CHOICES;

	return bpf_map_lookup_elem(&first_choices, &index);
}

/*
 * Returns the target that a client is bound to. If there is none, returns -1 and prepares the choice for the client's
 * first connection.
 */
__noinline int persistent_target(struct packet *packet, struct service *service, struct choice *choice)
{
	const struct settings *settings = settings_find();
	const struct first_choice *first;
	struct persistence_key key;
	struct persistence *stored;
	int index;

	if (!packet || !service || !choice || !settings)
		return -1;
	persistence_key_set(&key, &service->options, packet->family, packet->key.source);
	stored = bpf_map_lookup_elem(&persistence, &key);
	index = stored && stored->family && !has_expired(stored) ? stored_target(choice, stored) : -1;
	if (index >= 0)
		return index;
	if (choice->is_by_client) {
		if (!same_address(key.client, packet->key.source))
			choice->slot = prefix_slot(packet, key.client, choice->slice.size, settings);
		return -1;
	}
	choice->client = hash_mix(hash_mix(settings->table_key ^ key.group, hash_pair(key.client[0], key.client[1])),
				  hash_pair(key.client[2], key.client[3])) >>
			 32;
	first = first_choice_of(choice->client);
	if (!first || first->client != choice->client || (__u16)(seconds(settings) - first->second) > 1)
		return -1;
	index = first->target;
	return is_in_list(choice, index, false) ? index : -1;
}

#endif
