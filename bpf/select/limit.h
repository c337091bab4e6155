/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Rate limits for new connections: a token bucket for each client and each target. A bucket is stored as one number, the time at
 * which it will be full again, so CPUs share it by compare-and-swap (the virtual scheduling of ITU-T I.371, annex A). Time is
 * counted in jiffies times the rate. A connection then costs HZ, the capacity is HZ times the burst, and nothing is divided or
 * rounded.
 *
 * Only a new flow is charged, not one that is already half open or was adopted mid-stream. Anyone can forge a first packet and empty another
 * client's bucket. So with SETTINGS_PROVEN_*, only completed handshakes are charged: a SYN is refused if the bucket is empty, but
 * takes no token. At a listener with SNI routes, a client is always charged for its completed handshake, before its hello is stored.
 */
#ifndef WEIR_SELECT_LIMIT_H
#define WEIR_SELECT_LIMIT_H

#include "select/load.h"

#define LIMIT_TRIES 8 /* a try fails only if another CPU has changed the bucket meanwhile */

enum limit_action {
	LIMIT_TAKE, /* takes a token */
	LIMIT_PEEK, /* only checks that a token is left */
};

/*
 * Takes a token from a bucket, and returns false if it is empty. If *full_at is more than the capacity ahead of the
 * clock, it was written at another rate, and the bucket is reset to full. The clock must be read after *full_at.
 * Otherwise a bucket that another CPU has just emptied could seem too far ahead, and be reset too.
 */
static __always_inline bool limit_take(__u64 *full_at, __u64 rate, __u64 cost, __u64 capacity, enum limit_action action)
{
	for (int i = 0; i < LIMIT_TRIES; i++) {
		__u64 before = *(volatile __u64 *)full_at;
		__u64 now = bpf_jiffies64() * rate;
		__u64 from = before > now && before - now <= capacity ? before : now;

		if (from - now + cost > capacity)
			return false;
		if (action == LIMIT_PEEK || __sync_val_compare_and_swap(full_at, before, from + cost) == before)
			return true;
	}
	return false;
}

/*
 * The key of a client's token bucket. IPv6 clients are limited per /64, because a client can use all addresses in it.
 */
static __always_inline struct source_key source_key_of(const struct flow_entry *entry)
{
	struct source_key key = {
		.prefix = { entry->addresses.client[0], entry->addresses.client[1] },
		.family = entry->flow.family,
	};

	return key;
}

/*
 * Applies the per-client limit. The buckets are in an LRU map, so a client that was evicted gets a full bucket again.
 */
static __always_inline bool limit_source(const struct flow_entry *entry, const struct settings *settings,
					 enum limit_action action)
{
	__u64 rate = settings->source_rate;
	__u64 cost = settings->hz;
	__u64 capacity = cost * settings->source_burst;
	struct source_key key = source_key_of(entry);
	__u64 *full_at = bpf_map_lookup_elem(&source_limits, &key);
	__u64 first = bpf_jiffies64() * rate + cost;

	if (!full_at) {
		if (action == LIMIT_PEEK || !bpf_map_update_elem(&source_limits, &key, &first, BPF_NOEXIST))
			return true;
		full_at = bpf_map_lookup_elem(&source_limits, &key);
	}
	/* If there is no memory, or the entry was removed at once, the connection is allowed. */
	return !full_at || limit_take(full_at, rate, cost, capacity, action);
}

static __always_inline bool limit_target(__u32 target, const struct settings *settings, enum limit_action action)
{
	__u64 cost = settings->hz;
	__u64 *full_at = bpf_map_lookup_elem(&target_limits, &target);

	return !full_at || limit_take(full_at, settings->target_rate, cost, cost * settings->target_burst, action);
}

/* A limit that counts only handshakes does not apply to UDP. */
static __always_inline bool limit_applies(bool source, const struct flow_entry *entry, const struct settings *settings)
{
	return entry->flow.protocol == IPPROTO_TCP ||
	       !(settings->flags & (source ? SETTINGS_PROVEN_SOURCES : SETTINGS_PROVEN_TARGETS));
}

/*
 * Checks the client's or the target's limit for a new flow. UDP is exempt from a limit that charges only completed
 * handshakes.
 */
static __always_inline bool limit_allows_new(bool source, const struct flow_entry *entry,
					     const struct settings *settings)
{
	__u32 proven = settings->flags & (source ? SETTINGS_PROVEN_SOURCES : SETTINGS_PROVEN_TARGETS);
	enum limit_action action = proven ? LIMIT_PEEK : LIMIT_TAKE;

	if (!limit_applies(source, entry, settings))
		return true;
	return source ? limit_source(entry, settings, action) : limit_target(entry->flow.target, settings, action);
}

/*
 * Returns the reason of the limit that refuses a new flow, or REASON_NONE. A client that is over its limit takes no
 * token from the target's bucket. source_has_paid means that the client was already charged for its handshake with the
 * SYN proxy.
 */
__noinline enum reason limit_check_new(struct flow_entry *entry, bool source_has_paid)
{
	const struct settings *settings = settings_find();

	if (!entry || !settings)
		return REASON_NONE;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && !source_has_paid && !limit_allows_new(true, entry, settings))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && !limit_allows_new(false, entry, settings))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/*
 * Returns the reason of the limit that refuses to complete a handshake, or REASON_NONE. After a refusal the client's
 * ACK is dropped. The handshake can still complete when the client or the target retransmits, if a token is available
 * by then.
 */
__noinline enum reason limit_check_handshake(struct flow_entry *entry, bool source_has_paid)
{
	const struct settings *settings = settings_find();

	if (!entry || !settings)
		return REASON_NONE;
	if (is_target_full(entry->flow.target, settings))
		return REASON_TARGET_FULL;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && settings->flags & SETTINGS_PROVEN_SOURCES && !source_has_paid &&
	    !limit_source(entry, settings, LIMIT_TAKE))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && settings->flags & SETTINGS_PROVEN_TARGETS &&
	    !limit_target(entry->flow.target, settings, LIMIT_TAKE))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/* Whether the limits of the entry's new target refuse a flow that is being reassigned to it. */
__noinline bool limit_refuses_reselect(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();

	if (!entry || !settings)
		return false;
	return is_target_full(entry->flow.target, settings) ||
	       (settings->flags & SETTINGS_LIMIT_TARGETS && !limit_allows_new(false, entry, settings));
}

#endif
