/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Finds a group's least loaded target, for least-connections and for the overflow from a full target. */
#ifndef WEIR_SELECT_LEAST_LOADED_H
#define WEIR_SELECT_LEAST_LOADED_H

#include "select/load.h"
#include "select/members.h"

/*
 * To save time in a large group, the search for the least loaded target compares only this many targets. If all of them
 * are at their connection limits, the search continues.
 */
#define LEAST_LOADED_SAMPLE 64
/* The number of targets per compare_members() call. Four target indices fit into one register. */
#define LEAST_BATCH 4

/* The state of a search for the least loaded target of a group. */
struct search {
	__u64 load; /* the best target's connections and pending handshakes, plus any capacity_penalty() */
	struct member_list list;
	__u32 next; /* the position of the next target in the list */
	__u32 compared; /* how many targets have been compared */
	__u32 now;
	__u16 weight; /* the best target's weight; 0 until a target has been found */
	__u16 target;
	/* The target that wins if loads are equal. The Maglev table picks it, which spreads ties by weight. */
	__u16 preferred;
};

/*
 * The load added to a target whose pending handshakes could bring it to its connection limit. It raises the ratio
 * load / weight by 2^31, so every target with spare capacity counts as less loaded.
 */
static __always_inline __u64 capacity_penalty(__u64 weight)
{
	return weight << 31;
}

/*
 * Compares a target with the best target so far, and stores the less loaded one in *search. The ratios
 * load / weight are compared by cross-multiplying, because division is slow.
 */
static __always_inline void compare_member(struct search *search, __u32 target, __u64 weight)
{
	const struct load *load = load_of(target);
	__s64 expected, tie_break, win_mask;

	if (unlikely(!load))
		return;
	expected = load_expected(load, search->now);
	if (unlikely(load->limit)) {
		if (load_is_full(load))
			return;
		if (expected >= load->limit)
			expected += capacity_penalty(weight);
	}
	/* The targets' loads are usually almost equal, so the CPU would often mispredict a branch here. */
	tie_break = mask_if_less(target ^ search->preferred, 1); /* -1 for the preferred target, otherwise 0 */
	win_mask = mask_if_less(expected * search->weight + tie_break, search->load * weight);
	/* Replace the best target if win_mask is -1, and keep it if win_mask is 0. */
	search->load ^= (search->load ^ expected) & win_mask;
	search->weight ^= (search->weight ^ weight) & win_mask;
	search->target ^= (search->target ^ target) & win_mask;
}

/* Advances the search by one batch of targets, and returns the batch's size. A batch stops at the list's end. */
static __always_inline __u32 advance_search(struct search *search)
{
	const __u32 active = search->list.active;
	const __u32 count = min_u32(LEAST_BATCH - search->compared % LEAST_BATCH,
				    min_u32(active - search->next, active - search->compared));

	search->compared += count;
	search->next = search->next + count < active ? search->next + count : 0;
	return count;
}

/* Compares the next batch of targets, and keeps the least loaded in *search. Returns true if the search is complete. */
__noinline bool compare_members(struct search *search)
{
	__u64 targets, weights = 0;
	__u32 first, count;

	if (!search)
		return true;
	first = search->list.first + search->next;
	count = advance_search(search);
	targets = four_member_words(first);
	if (search->list.has_weights)
		weights = four_member_words(first + search->list.active + search->list.draining);
#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < LEAST_BATCH && i < count; i++, targets >>= 16, weights >>= 16) {
		/*
		 * Keep the compiler from merging the two loop conditions. The BPF verifier needs the constant bound
		 * LEAST_BATCH.
		 */
		barrier_var(count);
		compare_member(search, (__u16)targets, weights & 0xffff ?: 1);
	}
	return search->compared >= min_u32(search->list.active, MEMBERS_SEARCHED) ||
	       (search->compared >= LEAST_LOADED_SAMPLE && search->compared % LEAST_BATCH == 0 &&
		search->load < capacity_penalty(search->weight));
}

/* Like compare_members(), for targets with equal weights and no limits. Compares the next batch from search->next. */
static __always_inline bool compare_equal_batch(struct search *search)
{
	__u64 targets;
	__u32 left;

	targets = four_member_words(search->list.first + search->next);
	left = search->list.active - search->next;
#pragma unroll
	for (__u32 i = 0; i < LEAST_BATCH; i++, targets >>= 16) {
		const struct load *load = i < left ? load_of((__u16)targets) : NULL;
		__u32 expected;

		if (!load)
			return true;
		expected = load_expected(load, search->now);
		if (expected < search->load) {
			search->load = expected;
			search->target = targets;
		}
	}
	search->next += LEAST_BATCH;
	return left <= LEAST_BATCH;
}

/* Compares two batches, because a call costs as much as comparing a batch. */
__noinline bool compare_equal_members(struct search *search)
{
	return !search || compare_equal_batch(search) || compare_equal_batch(search);
}

/*
 * A shorter search for up to 64 targets with equal weights and no limits. The preferred target starts as the best one,
 * so ties need no rule.
 */
static __always_inline int least_loaded_of_equals(struct search *search)
{
	const struct load *load = load_of(search->preferred);

	search->target = search->preferred;
	search->load = load ? load_expected(load, search->now) : 0;
#pragma clang loop unroll(disable)
	for (__u32 batch = 0; batch < LEAST_LOADED_SAMPLE / LEAST_BATCH; batch += 2)
		if (compare_equal_members(search))
			break;
	return search->target;
}

/*
 * The target with the fewest connections relative to its weight; -1 if all are full. Set has_limits if any target of
 * any proxy has :max-connections.
 */
static __always_inline int least_loaded(const struct choice *choice, __u32 preferred, __u32 now, bool has_limits)
{
	struct search search = { .load = 1, .preferred = preferred, .now = now };

	search.list = member_list_of(choice->slice);
	if (!search.list.active)
		return load_is_full(load_of(READ_ONCE(search.preferred))) ? -1 : READ_ONCE(search.preferred);
	if (search.list.active <= LEAST_LOADED_SAMPLE && !has_limits && has_equal_weights(&search.list))
		return least_loaded_of_equals(&search);
	search.next = search.list.active > LEAST_LOADED_SAMPLE ? choice->slot % search.list.active : 0;
#pragma clang loop unroll(disable)
	for (__u32 batch = 0; batch <= MEMBERS_SEARCHED / LEAST_BATCH; batch++)
		if (compare_members(&search))
			break;
	return search.weight ? search.target : -1;
}

#endif
