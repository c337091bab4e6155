/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The list of a group's targets. It holds two kinds of targets:
 *
 * - An active target takes new connections, and so has slots in the group's Maglev table.
 * - A draining target still serves clients with session persistence, and keeps its UDP flows until the drain ends.
 *
 * Searching a Maglev table for a target would be slow. So for each table, user space also writes a short list of 16-bit
 * values to the map "members":
 *
 * 1. the number of active targets, and the number of draining targets
 * 2. the active targets, sorted by index
 * 3. the draining targets, sorted by index
 * 4. the weights of the active targets, if there is space; all 0 if they are equal
 *
 * A list needs no pointer: its offset, in 16-bit units, is the index of the Maglev table's first slot divided by
 * MEMBERS_SHARE, rounded up.
 */
#ifndef WEIR_SELECT_MEMBERS_H
#define WEIR_SELECT_MEMBERS_H

#include "select/maglev.h"

#define MEMBERS_SHARE 16
/* Maglev tables smaller than this have no separate list of their targets. To find a target, scan the table itself. */
#define MEMBERS_MIN_SLOTS (4 * MEMBERS_SHARE)
#define MEMBERS_UNLISTED 0xffff /* a special target count, meaning that there was no room to store the target list */
#define MEMBERS_STEPS 15 /* enough steps for a binary search among 16,384 targets */
/*
 * A linear search of a group stops after this many targets. A group can be larger only if its targets come from DNS or
 * from a file.
 */
#define MEMBERS_SEARCHED 1024
/*
 * The number of Maglev slots that one call of has_slot_in_part() searches. It is small, because the BPF verifier checks
 * each loop iteration separately.
 */
#define SLOTS_PER_PART 96
/* The loop bound of has_slot(). It is enough for a Maglev table of 8,209 slots, the largest that is searched. */
#define PARTS_SEARCHED 86

/* Returns the 16-bit value at this position in the map "members", or -1 if the position is out of range. */
static __always_inline int member_word(__u32 position)
{
	__u32 index = position / SLOTS_IN_WORD;
	const __u64 *word = bpf_map_lookup_elem(&members, &index);

	return word ? (__u16)(*word >> 16 * (position % SLOTS_IN_WORD)) : -1;
}

/* Returns the four 16-bit values that begin at this position in the map "members". The first is in the low bits. */
static __always_inline __u64 four_member_words(__u32 position)
{
	const __u32 shift = 16 * (position % SLOTS_IN_WORD);
	const __u64 *word = bpf_map_lookup_elem(&members, &(__u32){ position / SLOTS_IN_WORD });
	const __u64 low = word ? *word >> shift : 0;

	word = bpf_map_lookup_elem(&members, &(__u32){ position / SLOTS_IN_WORD + 1 });
	/* Shift in two steps, because a shift by 64 bits is undefined. */
	return word ? low | *word << 1 << (63 - shift) : low;
}

/*
 * Locates the list of a group's active and draining targets in the BPF map "members". The fields "active" and
 * "draining" count these targets. Both are 0 if no list is stored.
 */
struct member_list {
	__u32 first;
	__u32 active;
	__u32 draining;
	bool has_weights;
};

static __always_inline struct member_list member_list_of(struct group slice)
{
	__u32 list = (slice.offset + MEMBERS_SHARE - 1) / MEMBERS_SHARE;
	int active = slice.size >= MEMBERS_MIN_SLOTS ? member_word(list) : -1, draining = member_word(list + 1);

	if (active < 0 || active == MEMBERS_UNLISTED || draining < 0)
		return (struct member_list){};
	return (struct member_list){
		.first = list + 2,
		.active = active,
		.draining = draining,
		.has_weights = list + 2 + 2 * active + draining <= (slice.offset + slice.size) / MEMBERS_SHARE,
	};
}

/* Whether the active targets count as equally weighted. They also do if the list had no space for their weights. */
static __always_inline bool has_equal_weights(const struct member_list *list)
{
	return !list->has_weights || member_word(list->first + list->active + list->draining) == 0;
}

/* A binary search. It chooses the half without a branch, which the CPU would mispredict half of the time. */
__noinline bool is_listed(__u32 from, __u32 count, __u32 target)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < MEMBERS_STEPS && count > 1; i++) {
		const __u32 half = count / 2;

		from += half & ~mask_if_less(target, (__u16)member_word(from + half));
		count -= half;
	}
	return count && member_word(from) == (int)target;
}

__noinline bool has_slot_in_part(__u32 offset, __u32 size, __u32 target)
{
	for (__u32 i = 0; i < SLOTS_PER_PART && i < size; i++) {
		const int found = slot_target(offset + i);

		/* Stop after a failed lookup, so that the verifier does not follow it through the loop. */
		if (found < 0 || found == (int)target)
			return found >= 0;
	}
	return false;
}

/*
 * Whether a target has a slot in a Maglev table. This linear search is for tables that have no separate list of their
 * targets.
 */
static __always_inline bool has_slot(__u32 offset, __u32 size, __u32 target)
{
	for (__u32 part = 0; part < PARTS_SEARCHED; part++) {
		__u32 passed = part * SLOTS_PER_PART;

		if (passed >= size)
			break;
		if (has_slot_in_part(offset + passed, size - passed, target))
			return true;
	}
	return false;
}

static __always_inline bool list_has(struct member_list list, __u32 target, bool or_draining)
{
	return is_listed(list.first, list.active, target) ||
	       (or_draining && is_listed(list.first + list.active, list.draining, target));
}

/* Whether a target is an active member of a Maglev table. With or_draining, a draining member counts too. */
__noinline bool is_member(__u32 offset, __u32 size, __u32 target, bool or_draining)
{
	struct member_list list = member_list_of((struct group){ offset, size });

	return list.active ? list_has(list, target, or_draining) : has_slot(offset, size, target);
}

/* Like is_member(), but needs less BPF stack. Always returns false if the group has no member list. */
__noinline bool is_in_list(struct choice *choice, __u32 target, bool or_draining)
{
	return choice && list_has(member_list_of(choice->slice), target, or_draining);
}

/*
 * Returns the nth active target of a Maglev table, with n taken modulo the number of active targets. Returns -1 if no
 * list of targets is stored for the table.
 */
__noinline int nth_member(__u32 offset, __u32 size, __u32 n)
{
	struct member_list list = member_list_of((struct group){ offset, size });

	return list.active ? member_word(list.first + n % list.active) : -1;
}

/*
 * Iterates over a group's targets, including draining ones. Call it with n = 0, 1, ... until it returns -1. A target
 * may appear more than once.
 */
static __always_inline int listed_member(struct group slice, __u32 n)
{
	struct member_list list = member_list_of(slice);

	if (!list.active)
		return n < slice.size ? slot_target(slice.offset + n) : -1;
	return n < list.active + list.draining ? member_word(list.first + n) : -1;
}

/* The condition that a target must meet to keep an existing flow. See may_serve(). */
enum serving {
	SERVES_NEW,   /* tests whether the target accepts new connections */
	SERVES_DATAGRAMS, /* for UDP flows: the target must be active or draining */
	SERVES_IF_SELECTED,   /* the Maglev table must select this target for the packet */
};

/* Checks whether a flow can keep its target under the current configuration. */
__noinline bool may_serve(struct packet *packet, __u32 target, enum serving how)
{
	const struct settings *settings = settings_find();
	const struct service *service;
	struct choice choice;

	if (!packet)
		return false;
	service = listener_find(packet);
	/* No listener or no targets: let UDP flows continue, but allow no new connections. */
	if (!service || select_slot(packet, service, settings, &choice))
		return how == SERVES_DATAGRAMS;
	/* The listener has switched to per-datagram balancing, so this flow must give up its target. */
	if (service->flags & SERVICE_PER_DATAGRAM)
		return false;
	if (how == SERVES_IF_SELECTED)
		return nth_slot_target(choice.slice.offset, choice.slice.size, choice.slot) == (int)target;
	return is_member(choice.slice.offset, choice.slice.size, target, how == SERVES_DATAGRAMS);
}

#endif
