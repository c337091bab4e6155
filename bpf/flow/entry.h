/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Builds lookup keys for the flow table. A struct flow_entry holds the key before a lookup, and a copy of the record
 * afterwards.
 */
#ifndef WEIR_FLOW_ENTRY_H
#define WEIR_FLOW_ENTRY_H

#include "flow/table.h"

/* Prepares "entry" for a new lookup: computes its hash bucket, and clears the previous result. */
static __always_inline void entry_locate(struct flow_entry *entry, const struct settings *settings)
{
	const struct flow_home home = flow_home(settings, 0, entry->flow.family, entry->addresses.client,
						entry->flow.client_port, entry->flow.protocol);

	/* Copy field by field. A struct assignment would make the compiler pack the fields and unpack them again. */
	entry->home.bucket = home.bucket;
	entry->home.tag = home.tag;
	entry->home.way = home.way;
	entry->id = NO_FLOW;
	entry->states = ANY_STATE;
}

/* Hashes a target's address and port, for use as a salt. "address" must come from address_word(). */
static __always_inline __u64 target_salt(const struct settings *settings, __be32 address, __be16 port)
{
	return hash_mix(settings->table_key, (__u64)address << 16 | port);
}

/*
 * Computes a flow's bucket from both client and target. This spreads out the flows of a client whose datagrams go to
 * many targets.
 */
__noinline int entry_locate_by_target(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();

	if (!entry)
		return 0;
	entry->home =
		flow_home(settings, target_salt(settings, entry->flow.address, entry->flow.port), entry->flow.family,
			  entry->addresses.client, entry->flow.client_port, entry->flow.protocol);
	entry->id = NO_FLOW;
	entry->states = ANY_STATE;
	return 0;
}

/*
 * Takes a quick look at the client's hash bucket, so that later flow lookups for this packet can often skip
 * their search. It detects two common cases, and notes them in the entry:
 * - The client has no flow record, which is typical for a SYN.
 * - The client has just one record, which is typical for the rest of the handshake.
 */
static __always_inline void entry_scan_tags(struct flow_entry *entry)
{
	const struct flow_bucket *bucket = bucket_find(entry->home.bucket);
	__u64 way, ways;

	if (!bucket)
		return;
	bucket_prefetch(bucket, entry->home.way, entry->flow.family);
	ways = tagged_ways(bucket, entry->home.tag);
	if (bucket->overflowed || ways & (ways - 1))
		return;
	if (!ways) {
		entry->states = 0;
		return;
	}
	way = first_way(ways);
	entry->id = flow_id(entry->home.bucket, way);
	if (is_in(HALF_OPEN, bucket->flows[way].state))
		entry->states = HALF_OPEN;
}

/* Clears an entry, and sets its client address, port, protocol and address family. */
static __always_inline void entry_set_client(struct flow_entry *entry, __u8 family, __u8 protocol,
					     const __be32 *address, __be16 port)
{
	__builtin_memset(&entry->flow, 0, sizeof(entry->flow));
	__builtin_memset(&entry->addresses, 0, sizeof(entry->addresses));
	__builtin_memcpy(entry->addresses.client, address, sizeof(entry->addresses.client));
	entry->flow.client = address_word(address);
	entry->flow.client_port = port;
	entry->flow.protocol = protocol;
	entry->flow.family = family;
}

static __always_inline void entry_set_vip(struct flow_entry *entry, const __be32 *address, __be16 port)
{
	__builtin_memcpy(entry->addresses.vip, address, sizeof(entry->addresses.vip));
	entry->flow.vip = address_word(address);
	entry->flow.vip_port = port;
}

static __always_inline void entry_set_target(struct flow_entry *entry, const __be32 *address, __be16 port)
{
	__builtin_memcpy(entry->addresses.target, address, sizeof(entry->addresses.target));
	entry->flow.address = address_word(address);
	entry->flow.port = port;
}

/* Assigns a flow to a target. If the target has no port, the client's destination port is kept. */
static __always_inline void entry_assign(struct flow_entry *entry, __u32 index, const struct target *target)
{
	entry_set_target(entry, target->address, target->port ? target->port : entry->flow.vip_port);
	entry->flow.target = index;
}

/* Copies bucket->flows[way] into "entry". For IPv4, entry->addresses.client is not copied; the caller must set it. */
static __always_inline void entry_load(struct flow_entry *entry, const struct flow_bucket *bucket, __u64 way)
{
	entry->flow = bucket->flows[way];
	if (record_family(&entry->flow) == FAMILY_V6) {
		entry->addresses = *addresses_in(bucket, way);
	} else {
		entry->addresses.vip[0] = entry->flow.vip;
		__builtin_memcpy(entry->addresses.target, (__be32[4]){ entry->flow.address },
				 sizeof(entry->addresses.target));
	}
}

#endif
