/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Whether a target that a client's port is known with may still serve it. A target takes new connections if it has a slot in the
 * table of the client's group. To find that out without reading the table, the node writes a sorted list of the targets of each
 * table into the map "members", where a table has a sixteenth of its slots. Behind those that take connections follow those that
 * are being drained: datagrams that went there continue to do so for the time of the drain.
 */
#ifndef WEIR_SELECT_MEMBERS_H
#define WEIR_SELECT_MEMBERS_H

#include "select/maglev.h"

#define MEMBERS_SHARE 16
#define MEMBERS_MIN_SLOTS (4 * MEMBERS_SHARE) /* smaller tables have no list; a single target has one slot */
#define MEMBERS_UNLISTED 0xffff /* instead of their number: there are too many for so small a table */
#define MEMBERS_STEPS 15 /* halves 16,384 targets to none */
#define SLOTS_IN_PART 96 /* that are looked through at once: the verifier follows each turn of a loop */
#define PARTS_SEARCHED 86 /* of the largest table that a list may be too long for, which has 8,209 slots */

/* A number of the lists; -1 if there is none. */
static __always_inline int member_word(__u32 place)
{
	__u32 index = place / SLOTS_IN_WORD;
	const __u64 *word = bpf_map_lookup_elem(&members, &index);

	return word ? (__u16)(*word >> 16 * (place % SLOTS_IN_WORD)) : -1;
}

static __always_inline bool is_listed(__u32 from, __u32 count, __u32 target)
{
	for (int i = 0; i < MEMBERS_STEPS && count; i++) {
		__u32 half = count / 2;
		int found = member_word(from + half);

		if (found == (int)target)
			return true;
		if (found < (int)target) {
			from += half + 1;
			count -= half + 1;
		} else {
			count = half;
		}
	}
	return false;
}

__noinline int has_slot_in_part(__u32 offset, __u32 size, __u32 target)
{
	for (__u32 i = 0; i < SLOTS_IN_PART && i < size; i++)
		if (slot_target(offset + i) == (int)target)
			return 1;
	return 0;
}

/* Without a list: by looking through the table. */
static __always_inline bool has_slot(__u32 offset, __u32 size, __u32 target)
{
	for (__u32 part = 0; part < PARTS_SEARCHED; part++) {
		__u32 passed = part * SLOTS_IN_PART;

		if (passed >= size)
			break;
		if (has_slot_in_part(offset + passed, size - passed, target))
			return true;
	}
	return false;
}

/* staying: also one that keeps its datagrams while it is drained. */
__noinline int is_member(__u32 offset, __u32 size, __u32 target, __u32 staying)
{
	__u32 list = (offset + MEMBERS_SHARE - 1) / MEMBERS_SHARE;
	int taking, drained;

	if (size < MEMBERS_MIN_SLOTS)
		return has_slot(offset, size, target);
	taking = member_word(list);
	drained = member_word(list + 1);
	if (taking < 0 || drained < 0)
		return 0;
	if (taking == MEMBERS_UNLISTED)
		return has_slot(offset, size, target);
	return is_listed(list + 2, taking, target) || (staying && is_listed(list + 2 + taking, drained, target));
}

/* A target that takes connections, all of them in turn; -1: there is no list. */
__noinline int nth_member(__u32 offset, __u32 size, __u32 turn)
{
	__u32 list = (offset + MEMBERS_SHARE - 1) / MEMBERS_SHARE;
	int taking = size >= MEMBERS_MIN_SLOTS ? member_word(list) : -1;

	return taking > 0 && taking < MEMBERS_UNLISTED ? member_word(list + 2 + turn % taking) : -1;
}

enum serving {
	SERVES_NEW,   /* a connection that begins */
	SERVES_DATAGRAMS, /* datagrams that have gone there before */
	SERVES_IF_SELECTED,   /* a connection that begins, and would go there if the client's port were not known */
};

/*
 * Whether a target may serve this packet of a client whose port is known with it. Datagrams of a client that can go nowhere else
 * stay where they are.
 */
__noinline int may_serve(struct packet *packet, __u32 target, __u32 how)
{
	const struct settings *settings = settings_find();
	const struct service *service;
	struct choice choice;

	if (!packet || !settings)
		return 0;
	service = listener_find(packet);
	if (!service || select_slot(packet, service, settings, &choice))
		return how == SERVES_DATAGRAMS;
	if (how == SERVES_IF_SELECTED)
		return nth_slot_target(choice.slice.offset, choice.slice.size, choice.slot) == (int)target;
	return is_member(choice.slice.offset, choice.slice.size, target, how == SERVES_DATAGRAMS);
}

#endif
