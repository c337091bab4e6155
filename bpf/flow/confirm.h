/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A flow is "confirmed" when its handshake completes, or when this node takes it over from a peer. This file confirms
 * flows, and makes sure that no packet can match two of them.
 */
#ifndef WEIR_FLOW_CONFIRM_H
#define WEIR_FLOW_CONFIRM_H

#include "flow/capacity.h"
#include "flow/persistence.h"
#include "flow/record.h"

/* The result of trying to mark a flow as established. Keep the values in order of increasing severity. */
enum confirm_result {
	CONFIRM_DONE,
	CONFIRM_AFTER_CLEANUP, /* the flow can be confirmed once an obsolete record has been removed */
	CONFIRM_ALREADY,       /* another CPU has already confirmed or deleted the flow */
	CONFIRM_REPLY_TAKEN, /* replies would be ambiguous: another flow has the same client and target */
	CONFIRM_TABLE_FULL,
};

/* Frees a half-open flow or a replica of a peer's flow, to make way for another flow with the same key. */
__noinline int remove_duplicate(__u32 id, __u64 word)
{
	const struct flow *flow = flow_at(id);
	__u32 target;
	int owner;

	if (!flow)
		return 0;
	target = flow->target;
	owner = record_free(id, word, flow->seen);
	if (owner >= 0 && state_of(word) == FLOW_SHADOWED)
		count_shadow(owner, -1);
	else if (owner >= 0)
		count_half_open(target, -1);
	return 0;
}

/*
 * Hides the record of an ended flow from all lookups. Returns false if the record holds no ended flow of the client in
 * "word".
 *
 * The record cannot be freed yet. If the same client port reused it at once, flow_is_unchanged() would not notice.
 */
__noinline bool record_forget(__u32 id, __u64 word)
{
	struct flow_bucket *bucket = bucket_of(id);
	const __u64 way = way_of(id);
	bool is_forgotten;
	__u64 current;

	if (!bucket)
		return false;
	bpf_spin_lock(&bucket->lock);
	current = flow_word(&bucket->flows[way]);
	is_forgotten = state_of(current) == FLOW_REPLACED && same_client(current, word);
	if (is_forgotten) {
		store_in_order((__u64 *)&bucket->flows[way], flow_next(current, ON_FORGET, 0));
		bucket->tag[way] = TAG_FORGOTTEN;
	}
	bpf_spin_unlock(&bucket->lock);
	return is_forgotten;
}

/*
 * Ends a flow that its target has closed, and hides its record. The client's next handshake from the same port can then
 * take the fast path. Returns false if the record stays visible.
 */
static __always_inline bool end_and_forget(__u32 id, __u64 word)
{
	/*
	 * If another CPU has ended the flow, that CPU may still be reading the record for its event. During an upgrade,
	 * has_ended_here() must find the record, or the old table's copy would revive the flow.
	 */
	return flow_change(id, word, ON_END, 0) && !is_expiry_paused(settings_find(), jiffies()) &&
	       record_forget(id, word);
}

static __always_inline void remove_obsolete(__u32 id, __u64 word)
{
	if (is_in(HALF_OPEN | SHADOWED, state_of(word)))
		remove_duplicate(id, word);
	else if (state_of(word) == FLOW_REPLACED)
		record_forget(id, word);
	else if (flags_of(word) & FLOW_CLOSED_BY_TARGET)
		end_and_forget(id, word);
	else /* end the old flow, because a new connection replaces it */
		flow_change(id, word, ON_END, 0);
}

struct conflicts {
	enum confirm_result result;
	/* An upper bound on the number of unevictable flows with this client address and port. */
	__u32 unevictable;
	/* A copy of the obsolete record's first 8 bytes, to detect whether the record has since been reused. */
	__u64 obsolete_word;
	/* The id of the record to remove, if the result is CONFIRM_AFTER_CLEANUP. */
	__u64 obsolete;
};

/* Checks a new flow ("entry") against one existing record. Returns CONFIRM_DONE if they do not conflict. */
static __always_inline enum confirm_result conflict_with(const struct flow_bucket *bucket, __u64 way, __u64 word,
							 const struct flow_entry *entry)
{
	const __u32 obsolete = REPLACED | (entry->flow.state == FLOW_SHADOWED ? HALF_OPEN : SHADOWED);
	const __u8 state = state_of(word);

	if (!same_client(word, flow_word(&entry->flow)))
		return CONFIRM_DONE;
	if (has_key(bucket, way, entry, DIRECTION_FORWARD, ANY_STATE)) {
		if (is_in(CONFIRMED, state))
			return CONFIRM_ALREADY;
		return is_in(obsolete, state) ? CONFIRM_AFTER_CLEANUP : CONFIRM_DONE;
	}
	if (!is_in(CONFIRMED, state) || !has_key(bucket, way, entry, DIRECTION_REPLY, ANY_STATE))
		return CONFIRM_DONE;
	return state == FLOW_ESTABLISHED ? CONFIRM_REPLY_TAKEN : CONFIRM_AFTER_CLEANUP;
}

/* Checks whether the flow record with this id conflicts with the entry, and updates *conflicts. */
__noinline int check_conflict(struct flow_entry *entry, __u32 id, struct conflicts *conflicts)
{
	const struct flow_bucket *bucket = bucket_of(id);
	enum confirm_result result;
	__u64 way = way_of(id), word;

	if (!entry || !bucket || !conflicts)
		return 0;
	word = flow_word(&bucket->flows[way]);
	result = conflict_with(bucket, way, word, entry);
	/*
	 * The entry's own record looks obsolete if another CPU has just ended or deleted the flow. Keep that record,
	 * because a deleted flow needs it to reset the connection.
	 */
	if (result == CONFIRM_AFTER_CLEANUP && state_of(word) == FLOW_REPLACED && id == (__u32)entry->id)
		result = CONFIRM_ALREADY;
	conflicts->unevictable += !is_evictable(bucket, way);
	if (result > conflicts->result) {
		conflicts->result = result;
		conflicts->obsolete = id;
		conflicts->obsolete_word = word;
	}
	return 0;
}

/*
 * Checks one bucket for records that conflict with the entry. Returns whether the next bucket must be checked too,
 * because this bucket has overflowed into it.
 */
__noinline bool check_bucket_conflicts(struct flow_entry *entry, __u32 index, struct conflicts *conflicts)
{
	const struct flow_bucket *bucket = bucket_find(index);
	__u64 ways;

	if (!entry || !bucket || !conflicts)
		return false;
	ways = tagged_ways(bucket, entry->home.tag);
#pragma clang loop unroll(disable)
	for (int i = 0; i < FLOW_WAYS && ways; i++, ways &= ways - 1)
		check_conflict(entry, flow_id(index, first_way(ways)), conflicts);
	return bucket->overflowed;
}

/*
 * The maximum number of established UDP or DSR flows per client address and port. All flows from one address and port
 * hash to the same bucket, and established flows are never evicted. Without a limit, an attacker could fill that bucket
 * and its overflow buckets.
 */
#define UDP_FLOWS_OF_PORT 16

__noinline int check_conflicts(struct flow_entry *entry, struct conflicts *conflicts)
{
	if (!entry || !conflicts)
		return 0;
	*conflicts = (struct conflicts){};
#pragma clang loop unroll(disable)
	for (int i = 0; i < BUCKETS_TRIED; i++)
		if (!check_bucket_conflicts(entry, entry->home.bucket ^ i, conflicts))
			break;
	if (conflicts->result <= CONFIRM_AFTER_CLEANUP && is_forgeable(&entry->flow) &&
	    entry->flow.state != FLOW_SHADOWED && conflicts->unevictable >= UDP_FLOWS_OF_PORT)
		conflicts->result = CONFIRM_TABLE_FULL;
	return 0;
}

/* Removes obsolete records that conflict with this flow. Returns CONFIRM_DONE if no conflict remains. */
static __always_inline enum confirm_result resolve_conflicts(struct flow_entry *entry)
{
	struct conflicts conflicts = {};

#pragma clang loop unroll(disable)
	for (int i = 0; i < FLOW_WAYS; i++) {
		check_conflicts(entry, &conflicts);
		if (conflicts.result != CONFIRM_AFTER_CLEANUP)
			return conflicts.result;
		remove_obsolete(conflicts.obsolete, conflicts.obsolete_word);
	}
	return CONFIRM_DONE;
}

/*
 * Prepares to mark the entry's flow as established. Checks that the table has room, and removes leftover records that
 * have the same addresses and ports. Returns CONFIRM_DONE if the flow may become established.
 */
static __always_inline enum confirm_result prepare_confirm(struct flow_entry *entry, const struct settings *settings)
{
	const struct expiry *expiry = expiry_find();

	/*
	 * UDP and DSR flows are easy to forge, so they are limited to a part of the table. Flows replicated from a peer
	 * are exempt.
	 */
	if (is_full(expiry, settings) || (is_forgeable(&entry->flow) && entry->flow.state != FLOW_SHADOWED &&
					  is_full_for_forgeable(expiry, settings)))
		return CONFIRM_TABLE_FULL;
	/* No conflict is possible if the only flow from this client address and port is half-open. */
	if (entry->states == HALF_OPEN)
		return CONFIRM_DONE;
	return resolve_conflicts(entry);
}

/* Resets a flow's timestamps and counters just before the flow is marked as established. */
static __always_inline void flow_reset_for_confirm(struct flow *flow, __u32 now)
{
	flow->seen = now;
	if (flow->protocol == IPPROTO_UDP)
		flow->target_checked = flow->seen;
	flow->probes = 0;
	/* Probe a flow that was taken over from a peer, because it may have closed already. */
	if (flow->state == FLOW_SHADOWED)
		probe_inherited(flow);
	/* A UDP flow keeps its creation time, which session persistence uses to find a client's newest flow. */
	else if (flow->protocol != IPPROTO_UDP)
		flow->created = flow->seen;
	flow->answered = 0;
	flow->recent_totals = 0;
}

/* Counts and reports a newly established flow. "word" holds its current state and flags. */
static __always_inline void account_confirmed(const struct flow *flow, __u32 id, __u64 word, bool was_shadow,
					      __u32 handshake_us, const struct settings *settings)
{
	count_flows(expiry_find(), is_forgeable(flow), 1);
	count_connections_inline(flow, !was_shadow, 1, is_open(flow, word), ports_held(flow, state_of(word)));
	load_end_pending(flow->target);
	if (settings->proxy_options)
		persistence_note(id);
	if (settings->flags & SETTINGS_EVENTS)
		report_flow(id, EVENT_OPENED, was_shadow ? FLOW_PROMOTED : 0, handshake_us);
	if (flags_of(word) & FLOW_CLOSE_FLAGS)
		report_close_flags(id);
}

/* Marks a flow as established, and sets entry->id. "word" holds the new state and flags. */
static __always_inline enum confirm_result flow_confirm(struct flow_entry *entry, __u64 word,
							const struct settings *settings)
{
	const bool is_shadow = entry->flow.state == FLOW_SHADOWED;
	const __u32 handshake_us = entry->flow.state == FLOW_SYN_RECEIVED ? entry->flow.handshake : 0;
	enum confirm_result result = prepare_confirm(entry, settings);

	if (result != CONFIRM_DONE)
		return result;
	if (is_shadow && flags_mean_closing(&entry->flow, flags_of(word)))
		word = flow_next(word, ON_ADOPT_CLOSING, 0);
	flow_reset_for_confirm(&entry->flow, jiffies());
	/* Probe a picked-up flow, because a failed peer may have forwarded a FIN. Skip DSR flows, which can be forged. */
	if (settings->replicates && is_in(PICKED_UP, entry->flow.state) && !is_forgeable(&entry->flow))
		probe_inherited(&entry->flow);
	entry->flow.state = state_of(word);
	entry->flow.flags = flags_of(word);
	if (!record_write(entry, is_shadow ? SHADOWED : HALF_OPEN))
		return CONFIRM_ALREADY;
	account_confirmed(&entry->flow, entry->id, word, is_shadow, handshake_us, settings);
	return CONFIRM_DONE;
}

/*
 * Tries to mark a flow as established when one of its packets arrives. If the limit on established flows has been
 * reached, the attempt fails, but the flow's packets are still forwarded.
 */
__noinline enum confirm_result confirm_by_packet(struct flow_entry *entry, __u64 word)
{
	const struct settings *settings = settings_find();
	enum confirm_result result;
	__u8 state;

	if (!entry)
		return CONFIRM_TABLE_FULL;
	state = entry->flow.state;
	result = flow_confirm(entry, word, settings);
	if (result == CONFIRM_REPLY_TAKEN || result == CONFIRM_ALREADY)
		return result;
	if (state == FLOW_SYN_RECEIVED)
		count_flow_handshake(&entry->flow, HANDSHAKE_COMPLETED);
	if (result == CONFIRM_TABLE_FULL) {
		count_reason(REASON_TABLE_FULL);
		if (state != FLOW_SHADOWED && state != FLOW_GUEST)
			half_open_change(entry, ON_TABLE_FULL);
		return result;
	}
	if (state == FLOW_SHADOWED)
		count_reason(REASON_PROMOTED);
	/*
	 * Allocate the flow's traffic counters now, so that a lack of memory is reported when the flow starts.
	 * totals_flush() allocates them as a side effect.
	 */
	if (settings->flags & SETTINGS_TOTALS)
		totals_flush(entry->id, DIRECTION_FORWARD, 0);
	return result;
}

#endif
