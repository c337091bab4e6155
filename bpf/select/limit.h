/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Rate limits for new connections, with a token bucket for each client and each target.
 *
 * A new connection takes its token at one of two times:
 * - By default, on its first packet. Retransmissions and connections first seen mid-stream are free.
 * - With the SETTINGS_PROVEN_* flags, when its handshake completes, so that forged SYNs cannot empty a bucket.
 *   A SYN then only checks the bucket, and is refused if no token is left.
 *
 * SNI routing is an exception. Regardless of the flags, it takes the client's token when the handshake
 * completes, before it buffers the ClientHello.
 *
 * A bucket is stored as one number, so that CPUs can update it by compare-and-swap. The number is the time at
 * which the bucket will be full again (the virtual scheduling algorithm of ITU-T I.371, annex A).
 */
#ifndef WEIR_SELECT_LIMIT_H
#define WEIR_SELECT_LIMIT_H

#include "select/load.h"

#define LIMIT_TRIES 8 /* the maximum number of compare-and-swap attempts on a token bucket */

enum limit_action {
	LIMIT_TAKE, /* takes a token */
	LIMIT_PEEK, /* only checks that a token is left */
};

static __always_inline bool has_rate_limits(const struct settings *settings)
{
	return settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS);
}

/*
 * Takes a token from a bucket. Returns false if the bucket is empty.
 *
 * full_at:  the time at which the bucket will be full
 * rate:     the number of tokens added per second
 * cost:     the time to refill one token
 * capacity: the time to refill an empty bucket
 *
 * All times are jiffies multiplied by the rate. This unit avoids division and rounding.
 */
static __always_inline bool limit_take(__u64 *full_at, __u64 rate, __u64 cost, __u64 capacity, enum limit_action action)
{
	for (int i = 0; i < LIMIT_TRIES; i++) {
		/*
		 * Read the bucket before the clock. Otherwise another CPU could store a newer time in between. That
		 * time would look invalid below, and the bucket would be refilled by mistake.
		 */
		__u64 before = *(volatile __u64 *)full_at;
		__u64 now = bpf_jiffies64() * rate;
		/*
		 * Use the stored time only if it is in the future and within range. Otherwise start with a full bucket.
		 * A time can be out of range after the rate has been reconfigured.
		 */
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
 * Applies the per-client rate limit. The token buckets are in an LRU map, so an evicted client starts again with a full
 * bucket.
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
	/*
	 * full_at is NULL if the client's token bucket could not be created, or was evicted at once. In that case,
	 * allow the connection.
	 */
	return !full_at || limit_take(full_at, rate, cost, capacity, action);
}

static __always_inline bool limit_target(__u32 target, const struct settings *settings, enum limit_action action)
{
	__u64 cost = settings->hz;
	__u64 *full_at = bpf_map_lookup_elem(&target_limits, &target);

	return !full_at || limit_take(full_at, settings->target_rate, cost, cost * settings->target_burst, action);
}

/* Whether a rate limit applies to this flow. UDP is exempt if the limit is on completed handshakes. */
static __always_inline bool limit_applies(bool source, const struct flow_entry *entry, const struct settings *settings)
{
	return entry->flow.protocol == IPPROTO_TCP ||
	       !(settings->flags & (source ? SETTINGS_PROVEN_SOURCES : SETTINGS_PROVEN_TARGETS));
}

/* Checks a new flow against the client's rate limit if "source" is true, or else against the target's. */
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
 * Applies the rate limits to a new flow. Returns REASON_NONE, or the reason why the flow is refused.
 *
 * The client's limit is checked first, so that a refused client does not use up the target's tokens. Set
 * source_is_counted if the SYN proxy has already counted this connection against the client's limit.
 */
__noinline enum reason limit_check_new(struct flow_entry *entry, bool source_is_counted)
{
	const struct settings *settings = settings_find();

	if (!entry)
		return REASON_NONE;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && !source_is_counted && !limit_allows_new(true, entry, settings))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && !limit_allows_new(false, entry, settings))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/* Returns the tokens that limit_check_new() has taken, because that check will run again for the same packet. */
__noinline int limit_refund_new(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct source_key key;
	__u64 *full_at;
	__u32 target;

	if (!entry)
		return 0;
	key = source_key_of(entry);
	full_at = bpf_map_lookup_elem(&source_limits, &key);
	if (full_at && settings->flags & SETTINGS_LIMIT_SOURCES && !(settings->flags & SETTINGS_PROVEN_SOURCES))
		__sync_fetch_and_add(full_at, -(__u64)settings->hz);
	target = entry->flow.target;
	full_at = bpf_map_lookup_elem(&target_limits, &target);
	if (full_at && settings->flags & SETTINGS_LIMIT_TARGETS && !(settings->flags & SETTINGS_PROVEN_TARGETS))
		__sync_fetch_and_add(full_at, -(__u64)settings->hz);
	return 0;
}

/*
 * Decides whether a handshake may complete. Returns REASON_NONE if so, or else the limit that was hit.
 *
 * A target's connection limit is approximate: races and failovers can push the count above it.
 */
__noinline enum reason limit_check_handshake(struct flow_entry *entry, bool source_is_counted)
{
	const struct settings *settings = settings_find();

	if (!entry)
		return REASON_NONE;
	/*
	 * The connection limit is not exact: other flows can fill the target between this check and the moment when
	 * this flow is counted. That window is longer with UDP, SNI routes or the PROXY protocol.
	 */
	if (is_target_full(entry->flow.target, settings))
		return REASON_TARGET_FULL;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && settings->flags & SETTINGS_PROVEN_SOURCES &&
	    !source_is_counted && !limit_source(entry, settings, LIMIT_TAKE))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && settings->flags & SETTINGS_PROVEN_TARGETS &&
	    !limit_target(entry->flow.target, settings, LIMIT_TAKE))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/*
 * Called when a flow is about to move to another target. Returns true if the new target has reached its connection
 * limit or rate limit. The caller must first store the new target in entry->flow.target.
 */
__noinline bool limit_refuses_reselect(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();

	if (!entry)
		return false;
	return is_target_full(entry->flow.target, settings) ||
	       (settings->flags & SETTINGS_LIMIT_TARGETS && !limit_allows_new(false, entry, settings));
}

#endif
