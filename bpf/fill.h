/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* From the record of a flow to the rewrite of its packets, and from a packet to the record that it may belong to. */
#ifndef WEIR_FILL_H
#define WEIR_FILL_H

#include "table.h"

/* What becomes of a flow's packets in one direction. addresses: those of IPv6, else NULL. */
static __always_inline void rewrite_fill(struct rewrite *rewrite, const struct flow *flow,
					 const struct flow_addresses *addresses, __u8 direction)
{
	bool forward = direction == DIRECTION_FORWARD;

	__builtin_memset(rewrite, 0, sizeof(*rewrite));
	if (addresses) {
		__builtin_memcpy(rewrite->address, forward ? addresses->target : addresses->vip,
				 sizeof(rewrite->address));
		rewrite->address_delta = forward ?
						 checksum_address_delta(FAMILY_V6, addresses->vip, addresses->target) :
						 checksum_address_delta(FAMILY_V6, addresses->target, addresses->vip);
	} else {
		rewrite->address[0] = forward ? flow->address : flow->vip;
		rewrite->address_delta = forward ? checksum_address_delta(FAMILY_V4, &flow->vip, &flow->address) :
						   checksum_address_delta(FAMILY_V4, &flow->address, &flow->vip);
	}
	rewrite->port = forward ? flow->port : flow->vip_port;
	rewrite->target = flow->target;
	rewrite->direction = direction;
	rewrite->scales = flow->scales;
	rewrite->offset = flow->acknowledgment;
}

static __always_inline void rewrite_entry(struct rewrite *rewrite, const struct entry *entry, __u8 direction)
{
	rewrite_fill(rewrite, &entry->flow, entry->flow.family == FAMILY_V6 ? &entry->addresses : NULL, direction);
}

/* Begins an entry with what a packet shows of its flow: the client, and the VIP or the target. side: which of these. */
static __always_inline void entry_describe(struct entry *entry, __u8 family, const struct flow_key *key, enum side side)
{
	bool by_target = side == BY_TARGET;
	const __be32 *client = by_target ? key->destination : key->source;
	const __be32 *other = by_target ? key->source : key->destination;
	__be16 other_port = by_target ? key->source_port : key->destination_port;

	__builtin_memset(entry, 0, sizeof(*entry));
	__builtin_memcpy(entry->addresses.client, client, sizeof(entry->addresses.client));
	entry->flow.client = address_word(client);
	entry->flow.client_port = by_target ? key->destination_port : key->source_port;
	entry->flow.protocol = key->protocol;
	entry->flow.family = family;
	if (by_target) {
		__builtin_memcpy(entry->addresses.target, other, sizeof(entry->addresses.target));
		entry->flow.address = address_word(other);
		entry->flow.port = other_port;
	} else {
		__builtin_memcpy(entry->addresses.vip, other, sizeof(entry->addresses.vip));
		entry->flow.vip = address_word(other);
		entry->flow.vip_port = other_port;
	}
}

/* Sends a flow to a target: on that one's own port, or on the one that the client asked for. */
static __always_inline void entry_aim(struct entry *entry, __u32 index, const struct target *target)
{
	__builtin_memcpy(entry->addresses.target, target->address, sizeof(entry->addresses.target));
	entry->flow.address = address_word(target->address);
	entry->flow.port = target->port ? target->port : entry->flow.vip_port;
	entry->flow.target = index;
}

#endif
