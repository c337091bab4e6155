/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * An index that finds a flow by its NAT source port. Full NAT needs it for replies, which contain neither the client's
 * address nor the client's port.
 *
 * A hash of the target, the source address and the source port selects a set of slots. Each slot points to a flow
 * record. Slots are not cleared when a flow ends. Instead, each lookup checks that the record still uses the port, and
 * otherwise treats the slot as free. So a stale slot can neither leak nor match the wrong connection.
 *
 * flow/port_reservation.h adds flows to the index.
 */
#ifndef WEIR_FLOW_PORT_INDEX_H
#define WEIR_FLOW_PORT_INDEX_H

#include "flow/table.h"

#define FIRST_PORT 1024
#define PORTS (65536 - FIRST_PORT)

#define SLOT_BITS 4
#define NO_SLOT -1
#define PORT_VACANT (PORT_RESERVED - 1) /* an invalid flow id, which marks a slot as vacant */

union slot_word {
	struct port_slot slot;
	__u64 word;
};

/* Wraps a port number around: 65536 becomes FIRST_PORT, and so on. Avoids a division, which costs about 12 ns. */
static __always_inline __u32 wrap_port(__u32 number)
{
	return number - (number >> 16) * PORTS;
}

/* Whether a port, in host order, is in the range that is reserved for source NAT. */
static __always_inline bool is_source_port(__u32 port, const struct settings *settings)
{
	__u32 offset = port - settings->ports_first;

	return port - FIRST_PORT < PORTS && offset + (offset >> 31) * PORTS < settings->ports_count;
}

static __always_inline struct port_key port_key_of_reply(__u8 family, const struct flow_key *key)
{
	return (struct port_key){
		.target = address_word(key->source),
		.source = address_word(key->destination),
		.target_port = key->source_port,
		.source_port = key->destination_port,
		.protocol = key->protocol,
		.family = family,
	};
}

static __always_inline __be32 source_word(const struct flow *flow)
{
	__u32 index = flow->source;
	const struct own_address *source = index == SOURCE_VIP ? NULL : bpf_map_lookup_elem(&sources, &index);

	return source ? address_word(source->address) : flow->vip;
}

static __always_inline struct port_key port_key_of(const struct flow *flow)
{
	return (struct port_key){
		.target = flow->address,
		.source = source_word(flow),
		.target_port = flow->port,
		.source_port = flow->source_port,
		.protocol = flow->protocol,
		.family = translated_family(flow),
	};
}

/*
 * Compares a flow with a key. To save a map lookup, this ignores the NAT source address. The caller must check that
 * address.
 */
static __always_inline bool has_ports(const struct flow *flow, const struct port_key *key)
{
	__u32 difference = (flow->address ^ key->target) | (flow->port ^ key->target_port) |
			   (flow->source_port ^ key->source_port) | (flow->protocol ^ key->protocol) |
			   (translated_family(flow) ^ key->family);

	barrier_var(difference); /* forces a single branch; one branch per field would cost more verifier work */
	return !difference;
}

/* Whether the packet is addressed to the flow's NAT source address. "words" is 1 for IPv4 and 4 for IPv6. */
static __always_inline bool has_source(const struct flow *flow, const __be32 *vip, int words,
				       const struct flow_key *key)
{
	__be32 source[4] = {};

	source_address(source, flow, vip, words);
	return same_address(source, key->destination);
}

/* Returns the key's position in the hash table. The high bits select the bucket, and the low bits select the slot. */
static __always_inline __u32 port_home(const struct settings *settings, const struct port_key *key)
{
	__u64 hash = hash_mix(settings->table_key, (__u64)key->target << 32 | key->source);

	hash = (hash ^ ((__u64)key->target_port << 24 | (__u64)key->source_port << 8 | key->protocol)) *
	       0x94d049bb133111ebULL;
	return (hash >> 32) * settings->port_sets >> 32 << SLOT_BITS | (hash >> 16 & 0xffff) * PORT_SLOTS >> 16;
}

/*
 * Returns the position of the first slot in the set that contains "position".
 *
 * A mask would tell the verifier that the result's low bits are 0. The verifier would then know which slot a search
 * has remembered, and check the rest of the search again for each slot. A subtraction hides those bits.
 */
static __always_inline __u32 set_start(__u32 position)
{
	__u32 slot = position % (1 << SLOT_BITS);

	barrier_var(slot); /* keeps the compiler from turning the subtraction into a mask */
	return position - slot;
}

static __always_inline struct port_set *port_set_of(__u32 position)
{
	__u32 index = 0;
	void *sets = bpf_map_lookup_elem(&port_index, &index);

	index = position >> SLOT_BITS;
	return sets ? bpf_map_lookup_elem(sets, &index) : NULL;
}

/* Prefetches both cache lines of a set. */
static __always_inline void port_set_prefetch(const struct port_set *set)
{
	(void)READ_ONCE(set->slots[0].flow);
	(void)READ_ONCE(set->reservations);
}

static __always_inline union slot_word *slot_in(struct port_set *set, __u32 position)
{
	return (void *)&set->slots[at_most(position & ((1 << SLOT_BITS) - 1), PORT_SLOTS - 1)];
}

static __always_inline union slot_word slot_read(struct port_set *set, __u32 position)
{
	return (union slot_word){ .word = READ_ONCE(slot_in(set, position)->word) };
}

/* Returns the flow that currently uses a slot, or NULL if the slot is vacant or only reserved. */
static __always_inline struct flow *slot_holder(struct port_slot slot)
{
	struct flow *flow = slot.port ? flow_at(slot.flow) : NULL;

	return flow && !is_in(STATE(FLOW_NONE) | REPLACED, flow->state) && flow->source_port == slot.port ? flow : NULL;
}

/*
 * Returns all ones if the slot has this port, and otherwise 0. This function must have no branches, so keep the shift
 * unsigned: the Linux 6.12 verifier treats a signed shift as a branch.
 */
static __always_inline __u32 same_port_mask(const struct port_slot *slot, __be16 port)
{
	__u64 difference = READ_ONCE(slot->port) ^ port;

	barrier_var(difference); /* keeps the compiler from turning the mask into a branch */
	return (difference - 1) >> 32;
}

/*
 * A quick lookup for the fast path. Returns the id of the flow that probably has this key; the caller must verify it.
 */
static __always_inline __u32 port_guess(const struct settings *settings, const struct port_key *key)
{
	__u32 home = port_home(settings, key), id = 0;
	struct port_set *set = port_set_of(home);
	union slot_word first;

	if (!set)
		return NO_FLOW;
	first = slot_read(set, home);
	if (likely(first.slot.port == key->source_port))
		return first.slot.flow;
#pragma unroll
	for (int i = 0; i < PORT_SLOTS; i++)
		id = or_with_barrier(id,
				     READ_ONCE(set->slots[i].flow) & same_port_mask(&set->slots[i], key->source_port));
	return id;
}

/*
 * Finds a slot with the key's NAT source port, or returns NO_SLOT. In order of preference:
 * 1. A slot whose flow matches the key, even if the flow has just ended.
 * 2. A slot that is reserved for a new flow.
 * 3. A vacant slot that last held this port.
 */
__noinline int port_search(struct port_key *key)
{
	const struct settings *settings = settings_find();
	__u32 first = key ? set_start(port_home(settings, key)) : 0;
	struct port_set *set = port_set_of(first);
	/* With a constant for "none", the verifier would check the loop for each combination of found slots. */
	const __u32 none = first - 1;
	__u32 reserved = none, vacant = none;

	if (!key || !set)
		return NO_SLOT;
#pragma clang loop unroll(disable)
	for (int i = 0; i < PORT_SLOTS; i++) {
		union slot_word read = { .word = READ_ONCE(((union slot_word *)set->slots)[i].word) };
		const struct flow *flow;

		if (read.slot.port != key->source_port)
			continue;
		flow = flow_at(read.slot.flow);
		if (!flow && read.slot.flow == PORT_RESERVED)
			reserved = first + i;
		else if (!flow || flow->state == FLOW_NONE || flow->source_port != read.slot.port)
			vacant = first + i;
		else if (has_ports(flow, key) && source_word(flow) == key->source)
			return first + i;
	}
	if (reserved != none)
		return reserved;
	return vacant == none ? NO_SLOT : (int)vacant;
}

#define TIME_WAIT_CLOCK_BITS 11
#define TIME_WAIT_TICK_SECONDS 4
#define TIME_WAIT_SECONDS 120 /* TIME-WAIT lasts 60 s on Linux and the BSDs, and 120 s on Windows */

/*
 * The clock for the TIME-WAIT timestamps of NAT ports, in ticks of TIME_WAIT_TICK_SECONDS.
 *
 * The clock wraps after about two hours. An old timestamp then looks recent again, so a free port is briefly mistaken
 * for one in TIME-WAIT.
 */
static __always_inline __u32 time_wait_clock(const struct settings *settings)
{
	return bpf_jiffies64() / (TIME_WAIT_TICK_SECONDS * settings->hz) & ((1 << TIME_WAIT_CLOCK_BITS) - 1);
}

/* Whether the target may still have the slot's last connection in TIME-WAIT. */
static __always_inline bool is_in_time_wait(struct port_slot slot, const struct settings *settings)
{
	return slot.rest && ((time_wait_clock(settings) - slot.rest) & ((1 << TIME_WAIT_CLOCK_BITS) - 1)) <=
				    TIME_WAIT_SECONDS / TIME_WAIT_TICK_SECONDS;
}

/* Returns the slot at this position, or an empty slot if the position is NO_SLOT. */
static __always_inline struct port_slot slot_at(int position)
{
	struct port_set *set = position < 0 ? NULL : port_set_of(position);

	return set ? slot_read(set, position).slot : (struct port_slot){};
}

#endif
