/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Limits of new connections, a token bucket for each client and each target. A bucket is one number, so that two CPUs share it
 * by an atomic exchange: the time at which it will be full again. Time is counted in jiffies times the rate; a connection then
 * costs as much as there are jiffies in a second, the room for a burst is that many times the burst, and nothing is divided
 * or rounded. (That is the virtual scheduling of ITU-T I.371, annex A.)
 *
 * Asked for a flow that begins, not for one that is half open already or was picked up, and only with a limit in the settings.
 * Anyone can forge that, and use up the bucket of another. So the settings may have only completed handshakes count: then what begins
 * is refused if the bucket is empty, and takes nothing from it. At a listener with SNI routes, a client always pays with its
 * completed handshake, before it gets a place for its hello.
 */
#ifndef WEIR_SELECT_LIMIT_H
#define WEIR_SELECT_LIMIT_H

#include "packet/packet.h"

#define LIMIT_TRIES 8 /* each one lost is a connection another CPU let through */

enum limit_action {
	LIMIT_TAKE, /* one connection */
	LIMIT_PEEK, /* whether there is one left */
};

/*
 * Takes one connection from a bucket, if it has one. If a bucket is fuller than a burst allows, it was filled at another rate,
 * and starts again. The clock is read after the bucket: by an earlier time, one that another CPU has just emptied would look the same.
 */
static __always_inline bool limit_take(__u64 *full_at, __u64 rate, __u64 cost, __u64 room, enum limit_action ask)
{
	for (int i = 0; i < LIMIT_TRIES; i++) {
		__u64 before = *(volatile __u64 *)full_at;
		__u64 now = bpf_jiffies64() * rate;
		__u64 from = before > now && before - now <= room ? before : now;

		if (from - now + cost > room)
			return false;
		if (ask == LIMIT_PEEK || __sync_val_compare_and_swap(full_at, before, from + cost) == before)
			return true;
	}
	return false;
}

/* IPv6 clients count by their /64, because a client can use all addresses in it. */
static __always_inline struct source_key source_key_of(const struct flow_entry *entry)
{
	struct source_key key = {
		.prefix = { entry->addresses.client[0], entry->addresses.client[1] },
		.family = entry->flow.family,
	};

	return key;
}

/* One of a table's clients gives way to one that is new; who comes again then finds his bucket full. */
static __always_inline bool limit_source(const struct flow_entry *entry, const struct settings *settings,
					 enum limit_action ask)
{
	__u64 rate = settings->source_rate;
	__u64 cost = settings->hz;
	__u64 room = cost * settings->source_burst;
	struct source_key key = source_key_of(entry);
	__u64 *full_at = bpf_map_lookup_elem(&source_limits, &key);
	__u64 first = bpf_jiffies64() * rate + cost;

	if (!full_at) {
		if (ask == LIMIT_PEEK || !bpf_map_update_elem(&source_limits, &key, &first, BPF_NOEXIST))
			return true;
		full_at = bpf_map_lookup_elem(&source_limits, &key);
	}
	/* If there is no memory, or the entry was removed at once, the connection is allowed. */
	return !full_at || limit_take(full_at, rate, cost, room, ask);
}

static __always_inline bool limit_target(__u32 target, const struct settings *settings, enum limit_action ask)
{
	__u64 cost = settings->hz;
	__u64 *full_at = bpf_map_lookup_elem(&target_limits, &target);

	return !full_at || limit_take(full_at, settings->target_rate, cost, cost * settings->target_burst, ask);
}

/* What is asked of a limit when a flow begins. Only TCP can prove that its client is real, so the rest has no such limit. */
static __always_inline bool limit_allows_new(bool source, const struct flow_entry *entry,
					     const struct settings *settings)
{
	__u32 proven = settings->flags & (source ? SETTINGS_PROVEN_SOURCES : SETTINGS_PROVEN_TARGETS);
	enum limit_action ask = proven ? LIMIT_PEEK : LIMIT_TAKE;

	if (proven && entry->flow.protocol != IPPROTO_TCP)
		return true;
	return source ? limit_source(entry, settings, ask) : limit_target(entry->flow.target, settings, ask);
}

/*
 * The reason why a new flow must not begin. A client that is over its limit takes nothing from the target's bucket.
 * source_has_paid: the client was charged when it made its handshake with this host.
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
 * The reason why a handshake must not be completed yet. The client's acknowledgment is dropped; it, or the target's answer, is sent
 * again, and then there may be room.
 */
__noinline enum reason limit_check_handshake(struct flow_entry *entry, bool source_has_paid)
{
	const struct settings *settings = settings_find();

	if (!entry || !settings)
		return REASON_NONE;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && settings->flags & SETTINGS_PROVEN_SOURCES && !source_has_paid &&
	    !limit_source(entry, settings, LIMIT_TAKE))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && settings->flags & SETTINGS_PROVEN_TARGETS &&
	    !limit_target(entry->flow.target, settings, LIMIT_TAKE))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/* The same for a flow that goes to another target instead. */
__noinline int limit_refuses_reselect(struct flow_entry *entry)
{
	const struct settings *settings = settings_find();

	return entry && settings && settings->flags & SETTINGS_LIMIT_TARGETS &&
	       !limit_allows_new(false, entry, settings);
}

#endif
