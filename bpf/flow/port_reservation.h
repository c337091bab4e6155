/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Reserves a slot in the port index (flow/port_index.h) for a new flow's NAT source port.
 *
 * Each set has a reservation counter instead of a lock. A CPU reads the counter, searches the set, reserves a slot, and
 * increments the counter. If the counter has changed in between, the CPU releases its slot, because another CPU may
 * have reserved the same port.
 */
#ifndef WEIR_FLOW_PORT_RESERVATION_H
#define WEIR_FLOW_PORT_RESERVATION_H

#include "flow/port_index.h"

enum slot_use {
	SLOT_VACANT,
	SLOT_TIME_WAIT,
	SLOT_TAKEN,
};

/* Returns a slot's state: vacant, taken or in TIME-WAIT. Not inlined, so that the verifier checks it only once. */
__noinline enum slot_use slot_use(__u64 word)
{
	const struct settings *settings = settings_find();
	union slot_word read = { .word = word };

	if (read.slot.flow == PORT_RESERVED || slot_holder(read.slot))
		return SLOT_TAKEN;
	return is_in_time_wait(read.slot, settings) ? SLOT_TIME_WAIT : SLOT_VACANT;
}

/* Finds a free slot, starting at "home". Uses a slot in TIME-WAIT only as a last resort. */
static __always_inline int port_vacancy(struct port_set *set, __u32 home)
{
	__u32 first = set_start(home);
	int in_time_wait = NO_SLOT;

#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < PORT_SLOTS; i++) {
		__u32 position = first + (home - first + i) % PORT_SLOTS;
		enum slot_use use = slot_use(slot_read(set, position).word);

		if (use == SLOT_VACANT)
			return position;
		if (use == SLOT_TIME_WAIT)
			in_time_wait = position;
	}
	return in_time_wait;
}

/*
 * Reserves a slot for a port without locking. Returns the slot's position, or NO_SLOT if another CPU won the race.
 *
 * "reservations" is the value of set->reservations from before the caller chose the slot. If that counter has changed,
 * another CPU may have reserved the same port.
 */
static __always_inline int slot_reserve(struct port_set *set, __u32 position, union slot_word before, __be16 port,
					__u32 reservations)
{
	const union slot_word reserved = { .slot = {
						   .flow = PORT_RESERVED,
						   .port = port,
						   .rest = before.slot.port == port ? before.slot.rest : 0,
					   } };

	if (__sync_val_compare_and_swap(&slot_in(set, position)->word, before.word, reserved.word) != before.word)
		return NO_SLOT;
	if (__sync_fetch_and_add(&set->reservations, 1) == reservations)
		return position;
	slot_in(set, position)->word = before.word;
	return NO_SLOT;
}

/*
 * Reserves a slot in the port index for the flow with this id, and returns the slot's position. The caller must then
 * call port_publish().
 *
 * Returns NO_SLOT if another flow already uses the key, if the key's hash bucket is full, or if another CPU reserves a
 * slot in that bucket at the same time.
 */
__noinline int port_reserve(struct port_key *key, __u32 id)
{
	const struct settings *settings = settings_find();
	__u32 home = key ? port_home(settings, key) : 0, reservations;
	struct port_set *set = port_set_of(home);
	union slot_word before;
	int position;

	if (!key || !set)
		return NO_SLOT;
	/*
	 * Read the reservation counter before the search, so that slot_reserve() can detect a concurrent reservation.
	 * The compare-and-swap serves as a load with a memory barrier.
	 */
	reservations = __sync_val_compare_and_swap(&set->reservations, 0, 0);
	position = port_search(key);
	if (position < 0)
		position = port_vacancy(set, home);
	if (position < 0)
		return NO_SLOT;
	before = slot_read(set, position);
	if (before.slot.flow == PORT_RESERVED || (before.slot.flow != id && slot_use(before.word) == SLOT_TAKEN))
		return NO_SLOT;
	return slot_reserve(set, position, before, key->source_port, reservations);
}

static __always_inline bool is_vacant_slot(union slot_word read)
{
	/* Test for TIME-WAIT first, because slot_use() must load the slot's flow from memory. */
	return !read.word || (!is_in_time_wait(read.slot, settings_find()) && slot_use(read.word) == SLOT_VACANT);
}

/*
 * Reserves the first vacant slot after "home" in its set; see slot_reserve(). This function is global, so that the
 * verifier checks its loop only once.
 */
__noinline int port_reserve_next_vacant(__u32 home, __u32 port, __u32 reservations)
{
	struct port_set *set = port_set_of(home);
	const __u32 first = set_start(home);

	if (!set)
		return NO_SLOT;
#pragma clang loop unroll(disable)
	for (__u32 i = 1; i < PORT_SLOTS; i++) {
		const __u32 position = first + (home - first + i) % PORT_SLOTS;
		const union slot_word before = slot_read(set, position);

		if (is_vacant_slot(before))
			return slot_reserve(set, position, before, port, reservations);
	}
	return NO_SLOT;
}

/*
 * The fast path for reserving a NAT source port. Returns the position of the port's slot in the port index, or NO_SLOT
 * if the caller must fall back to port_reserve().
 */
static __always_inline int port_reserve_vacant(struct port_set *set, __u32 home, __be16 port)
{
	__u32 reservations, position, found = 0;
	union slot_word before;

	reservations = READ_ONCE(set->reservations);
	set = load_after(reservations, set);
	/*
	 * Find the slots that already hold this port, without branches. "found" packs two results:
	 * - Bits 8 and up count the matching slots.
	 * - The low byte is the slot's index, if exactly one slot matches.
	 */
#pragma unroll
	for (int i = 0; i < PORT_SLOTS; i++) {
		found += (0x100 + i) & same_port_mask(&set->slots[i], port);
		barrier_var(found); /* without this, clang spills each iteration's result to the stack */
	}
	if (found >= 0x200)
		return NO_SLOT;
	position = found ? home >> SLOT_BITS << SLOT_BITS | (found & 0xff) : home;
	before = slot_read(set, position);
	if (is_vacant_slot(before))
		return slot_reserve(set, position, before, port, reservations);
	return found ? NO_SLOT : port_reserve_next_vacant(home, port, reservations);
}

/* Stores a flow's id in the slot that was reserved for it. If id is NO_FLOW, releases the slot instead. */
static __always_inline void slot_publish(struct port_set *set, __u32 position, int id)
{
	union slot_word published = slot_read(set, position);

	published.slot.flow = id < 0 ? PORT_VACANT : (__u32)id;
	if (id >= 0)
		published.slot.rest = 0;
	store_in_order(&slot_in(set, position)->word, published.word);
}

/* Stores a flow's id in the reserved slot at this position. If id is NO_FLOW, releases the slot instead. */
static __always_inline void port_publish(__u32 position, int id)
{
	struct port_set *set = port_set_of(position);

	if (set)
		slot_publish(set, position, id);
}

#endif
