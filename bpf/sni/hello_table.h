/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A hash table of the connections that are waiting for SNI routing to connect them to a target. Each entry (struct
 * hello) buffers the client's first bytes. If a proxy loses its last SNI route, its waiting connections are reset.
 *
 * Two rules protect the table against floods. First, a client gets an entry only after a SYN cookie has verified its
 * address. Second, a full bucket (struct hello_set) evicts its oldest entry. Most real clients leave the table within a
 * millisecond, so the oldest entry is usually an attacker's.
 *
 * Every access to a bucket needs the bucket's lock. This is a custom lock, because BPF forbids function calls under a
 * bpf_spin_lock.
 */
#ifndef WEIR_SNI_HELLO_TABLE_H
#define WEIR_SNI_HELLO_TABLE_H

#include "sni/client_hello.h"
#include "sni/segment.h"

/*
 * set_lock() gives up after LOCK_TRIES * LOCK_TRIES attempts, which take about 0.1 ms. That is ample, because a lock is
 * held for only a few microseconds.
 */
#define LOCK_TRIES 256

/* The stages of a connection that is routed by server name. bind.h lists the transitions. */
enum stage {
	/* The entry is free. Its contents stay until it is reused, so that late duplicate segments are recognized. */
	STAGE_DONE = 0,
	STAGE_READING, /* waiting for the server name */
	STAGE_CONNECTING, /* waiting for the target to answer the SYN */
	STAGE_REPLAYING, /* waiting for the target to acknowledge the client's buffered bytes */
};

static __always_inline struct hello *hello_at(__u32 hash, __u32 way)
{
	__u32 index = hash % HELLO_SETS * HELLO_WAYS + way;

	return way < HELLO_WAYS ? bpf_map_lookup_elem(&hellos, &index) : NULL;
}

__noinline bool set_try_lock(__u32 hash)
{
	struct hello_set *set = set_of(hash);

	if (!set)
		return false;
#pragma clang loop unroll(disable)
	for (int i = 0; i < LOCK_TRIES; i++)
		if (!READ_ONCE(set->lock))
			return !__sync_lock_test_and_set(&set->lock, 1);
	return false;
}

__noinline bool set_lock(__u32 hash)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < LOCK_TRIES; i++)
		if (set_try_lock(hash))
			return true;
	return false;
}

static __always_inline void set_unlock(__u32 hash)
{
	struct hello_set *set = set_of(hash);

	if (set)
		__sync_lock_test_and_set(&set->lock, 0);
}

/*
 * Finds the connection with these addresses and ports. Returns its index within its set (hash bucket), or HELLO_WAYS if
 * it is not in the table.
 */
__noinline int hello_find(struct flow_key *key, __u32 hash)
{
	const struct hello_set *set = set_of(hash);

	if (!key || !set)
		return HELLO_WAYS;
#pragma clang loop unroll(disable)
	for (int way = 0; way < HELLO_WAYS; way++) {
		const struct hello *hello = set->hash[way] == hash ? hello_at(hash, way) : NULL;

		if (hello && same_address(hello->arrival.key.source, key->source) &&
		    same_address(hello->arrival.key.destination, key->destination) &&
		    hello->arrival.key.source_port == key->source_port &&
		    hello->arrival.key.destination_port == key->destination_port)
			return way;
	}
	return HELLO_WAYS;
}

__noinline int count_hello(__u32 proxy, __u32 outcome)
{
	struct hello_counts none = {};
	__u32 key = proxy;
	struct hello_counts *counts = bpf_map_lookup_elem(&hello_counts, &key);

	if (!counts) {
		bpf_map_update_elem(&hello_counts, &key, &none, BPF_NOEXIST);
		counts = bpf_map_lookup_elem(&hello_counts, &key);
	}
	if (counts)
		counts->outcomes[at_most(outcome, HELLO_OUTCOMES - 1)]++;
	else
		count_reason(REASON_NO_MEMORY);
	return 0;
}

/* Frees a connection's entry. */
__noinline int hello_end(struct hello *hello, __u32 outcome)
{
	struct hello_set *set = hello ? set_of(hello->hash) : NULL;

	if (!set || hello->stage == STAGE_DONE)
		return 0;
	/* In later stages, the ClientHello's outcome has already been counted. */
	if (hello->stage == STAGE_READING)
		count_hello(hello->proxy, outcome);
	hello->stage = STAGE_DONE;
	set->waiting &= ~(1 << (hello->way & 15));
	return 0;
}

/* Returns the index of the oldest free entry in a set (hash bucket), or of the oldest entry if none is free. */
__noinline int oldest_way(struct hello_set *set)
{
	__u32 best = 0x7fffffff;

	if (!set)
		return 0;
#pragma unroll
	for (__u32 way = 0; way < HELLO_WAYS; way++)
		best = branchless_min(best, (set->waiting >> way & 1) << 20 |
						    (__u16)(set->opened_as[way] - set->opened) << 4 | way);
	return best % HELLO_WAYS;
}

/*
 * Returns the slot that remembers an evicted connection, by its SYN cookie. Weir uses it to answer the client's next
 * segment with an RST.
 */
static __always_inline __u32 *eviction_note(struct hello_set *set, __u32 hash)
{
	return &set->evicted[hash / HELLO_SETS % HELLO_EVICTED_NOTES];
}

static __always_inline bool was_evicted(__u32 hash, const struct segment *segment)
{
	struct hello_set *set = set_of(hash);
	__u32 cookie = set ? *eviction_note(set, hash) : 0;

	return cookie && is_plain_ack(segment) && segment->acknowledgment == cookie + 1;
}

/*
 * Allocates a cleared entry for a connection, and returns its index in the bucket. May evict the oldest connection.
 * "way" is the index of the connection's existing entry, or HELLO_WAYS if hello_find() found none.
 */
__noinline int hello_allocate(__u32 hash, __u32 way, __u32 cookie)
{
	struct hello_set *set = set_of(hash);
	__u64 chosen = at_most(way < HELLO_WAYS ? way : (__u32)oldest_way(set), HELLO_WAYS - 1);
	struct hello *hello = hello_at(hash, chosen);

	if (!set || !hello)
		return HELLO_WAYS;
	if (hello->owed && (hello->stage == STAGE_READING || hello->stage == STAGE_CONNECTING))
		*eviction_note(set, hello->hash) = hello->cookie;
	/*
	 * If this connection was evicted earlier, forget that. The eviction lost the client's data, but the client is
	 * now sending it again.
	 */
	if (*eviction_note(set, hash) == cookie)
		*eviction_note(set, hash) = 0;
	hello_end(hello, way < HELLO_WAYS ? HELLO_ABANDONED : HELLO_EVICTED);
	__builtin_memset((__u64 *)hello, 0, offsetof(struct hello, name) + NAME_ROOM);
	set->hash[chosen] = hash;
	set->opened_as[chosen] = set->opened++;
	set->waiting |= 1 << chosen;
	hello->hash = hash;
	hello->cookie = cookie;
	hello->way = chosen;
	hello->reader.field = FIELD_PROXY_HEADER;
	return chosen;
}

/*
 * Records a range of received bytes, and merges it with the recorded ranges that it overlaps or adjoins. Returns false
 * if there are too many gaps between the ranges.
 */
__noinline bool span_add(struct hello *hello, __u32 from, __u32 to)
{
	if (!hello)
		return false;
	for (int i = 1; i < HELLO_SPANS; i++) {
		struct span *span = &hello->spans[i];

		if (span->to && span->from <= to && from <= span->to) {
			from = min_u32(from, span->from);
			to = span->to > to ? span->to : to;
			*span = (struct span){};
		}
	}
	if (from <= hello->spans[0].to) {
		hello->spans[0].to = to;
		return true;
	}
	for (int i = 1; i < HELLO_SPANS; i++) {
		if (!hello->spans[i].to) {
			hello->spans[i] = (struct span){ .from = from, .to = to };
			return true;
		}
	}
	return false;
}

__noinline bool hello_copy(hook_context *context, struct hello *hello, __u32 from, __u32 at, __u32 length)
{
	return hello && !bpf_skb_load_bytes(context, from, hello->bytes + at_most(at, HELLO_ROOM),
					    at_most(length - 1, HELLO_PART - 1) + 1);
}

/* Adds a segment's new bytes to the buffer. Returns false if they could not be stored. */
__noinline bool hello_buffer(hook_context *context, struct hello *hello, struct segment *segment)
{
	__u32 begins, from, to;

	if (!hello || !segment)
		return false;
	begins = segment->sequence - hello->first;
	to = begins + segment->length;
	if (segment->flags & TCP_FIN && to <= HELLO_ROOM)
		hello->fin = to + 1;
	to = min_u32(to, HELLO_ROOM);
	/* Never overwrite bytes that the parser may already have read. */
	from = begins > hello->spans[0].to ? begins : hello->spans[0].to;
	if (from >= to)
		return true;
#pragma clang loop unroll(disable)
	for (__u32 done = 0; done < HELLO_ROOM && from + done < to; done += HELLO_PART)
		if (!hello_copy(context, hello, segment->from + from + done - begins, from + done, to - from - done))
			return false;
	return span_add(hello, from, to);
}

/*
 * Injects buffered bytes at ingress, as if the client had just sent them. The bytes are therefore counted and routed
 * like any other packet, even if the target is on this host or behind a tunnel.
 */
static __always_inline void hello_inject(hook_context *context, struct hello *hello, __u32 from, __u32 length)
{
	struct hello_scratch *binding = hello_scratch_find();

	if (!binding)
		return;
	binding->out = (struct segment){
		.sequence = hello->first + from,
		.acknowledgment = hello->cookie + 1,
		.window = hello->window,
		.flags = TCP_ACK | (length ? TCP_PSH : 0) | (hello->fin == from + length + 1 ? TCP_FIN : 0),
		.from = from,
		.length = length,
	};
	if (!segment_write(context, &hello->arrival, &binding->out, false, hello) ||
	    bpf_clone_redirect(context, hello->arrival.interface, BPF_F_INGRESS))
		count_reason(REASON_REWRITE_FAILED);
}

/* Replays a range of the client's buffered bytes, as TCP segments of at most hello->replay_mss bytes. */
__noinline int span_inject(hook_context *context, struct hello *hello, __u32 from, __u32 to)
{
	__u32 size;

	if (!hello)
		return 0;
	/* replay_mss is 0 if an older version of Weir created this entry before an upgrade. */
	size = min_u32(hello->replay_mss ?: MSS_DEFAULT_V4, HELLO_PART);
#pragma clang loop unroll(disable)
	for (int i = 0; i <= HELLO_ROOM / MSS_MIN && from < to; i++) {
		__u32 length = branchless_min(size, to - from);

		hello_inject(context, hello, from, length);
		from += length;
	}
	return 0;
}

#endif
