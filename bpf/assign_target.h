/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Assigns a target to a new flow. Normally this is the target that the balancing algorithm selects.
 *
 * A host can be both a client and a target. Without source NAT (full NAT or hairpin NAT), such a host cannot serve its
 * own connection: it would send the replies straight to itself, bypassing Weir. Weir then picks another target.
 */
#ifndef WEIR_ASSIGN_TARGET_H
#define WEIR_ASSIGN_TARGET_H

#include "select/limit.h"
#include "select/pool.h"
#include "unconfirmed.h"

/*
 * How many more Maglev slots to try if the selected target is unusable. Even if only 1% of the slots are usable, 128
 * tries succeed 70% of the time.
 */
#define OTHER_SLOTS 128
/* How many entries of the group's target list to try as a last resort, after the Maglev slots. */
#define OTHER_MEMBERS 16

#define NO_TARGET -1

static __always_inline const struct target *target_at(__u32 index)
{
	return bpf_map_lookup_elem(&targets, &index);
}

/* Returns the index of the nth fallback target, or -1 if there is none. */
__noinline int nth_other_target(struct choice *choice, __u32 n)
{
	if (!choice)
		return NO_TARGET;
	return n <= OTHER_SLOTS ? nth_slot_target(choice->slice.offset, choice->slice.size, choice->slot + n) :
				  nth_member(choice->slice.offset, choice->slice.size, n);
}

/* Whether the target can serve this client. The function is global, so that the BPF verifier checks it only once. */
__noinline bool target_can_answer(struct scratch *scratch, __u32 index)
{
	const struct target *target = target_at(index);

	return scratch && target && mode_can_answer(scratch->service.flags, target, scratch->packet.key.source);
}

/* Finds a target that is not on the client's host. The search order is fixed, so all nodes choose the same target. */
__noinline int select_other_than_client(struct scratch *scratch)
{
	if (!scratch)
		return NO_TARGET;
#pragma clang loop unroll(disable)
	for (int i = 1; i <= OTHER_SLOTS + OTHER_MEMBERS; i++) {
		int index = nth_other_target(&scratch->choice, i);

		if (index < 0)
			return NO_TARGET;
		if (target_can_answer(scratch, index))
			return index;
	}
	return NO_TARGET;
}

/* Selects a target for the flow in scratch->entry. Returns REASON_NONE, or the reason why there is no target. */
__noinline enum reason assign_target(struct scratch *scratch)
{
	const struct target *target;
	enum reason reason;
	__u32 index = 0;

	if (!scratch)
		return REASON_NO_TARGET;
	reason = select_target(&scratch->packet, &scratch->service, settings_find(), &scratch->choice, &index);
	if (reason)
		return reason;
	target = target_at(index);
	if (target && !mode_can_answer(scratch->service.flags, target, scratch->packet.key.source)) {
		index = select_other_than_client(scratch);
		if (index == (__u32)NO_TARGET)
			return REASON_OWN_CLIENT;
		target = target_at(index);
	}
	if (!mode_reaches(scratch->service.flags, target, scratch->packet.family))
		return REASON_NO_TARGET;
	entry_assign(&scratch->entry, index, target);
	return REASON_NONE;
}

/* Returns a SYN's rate limit tokens and reverses its load balancing counts, because TC will process the SYN again. */
__noinline int refund_opening(struct scratch *scratch)
{
	if (!scratch)
		return 0;
	pool_undo(&scratch->packet, &scratch->service, &scratch->choice, scratch->entry.flow.target, settings_find());
	return limit_refund_new(&scratch->entry);
}

#endif
