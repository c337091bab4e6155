/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The table of connections that wait for their target, with the bytes that their clients have sent. Only a client that has proven its
 * address gets a place. Where a set is full its oldest gives way: most stay for less than a millisecond, so that those who hold places
 * on purpose push out each other.
 *
 * A set and its hellos are read and written under the set's lock. That is a word of ours, since the kernel's allows no call while it is held.
 */
#ifndef WEIR_SNI_HELLO_TABLE_H
#define WEIR_SNI_HELLO_TABLE_H

#include "sni/client_hello.h"
#include "sni/segment.h"

#define LOCK_TRIES \
	256 /* of as many looks each: a tenth of a millisecond, where the lock is held for some microseconds */

/* Without a hello, and after it, all packets go the usual way. */
enum stage {
	STAGE_OVER = 0, /* remembered until the place is needed, so that a late copy of a segment begins nothing */
	STAGE_READING, /* until it is known where it goes */
	STAGE_CALLING, /* until the target has answered the SYN */
	STAGE_OWING, /* until the target has acknowledged what this host has */
};

static __always_inline struct hello_set *set_of(__u32 hash)
{
	__u32 index = hash % HELLO_SETS;

	return bpf_map_lookup_elem(&hello_sets, &index);
}

static __always_inline struct hello *hello_at(__u32 hash, __u32 way)
{
	__u32 index = hash % HELLO_SETS * HELLO_WAYS + way;

	return way < HELLO_WAYS ? bpf_map_lookup_elem(&hellos, &index) : NULL;
}

__noinline int set_try(__u32 hash)
{
	struct hello_set *set = set_of(hash);

	if (!set)
		return 0;
#pragma clang loop unroll(disable)
	for (int i = 0; i < LOCK_TRIES; i++)
		if (!*(volatile __u32 *)&set->lock)
			return !__sync_lock_test_and_set(&set->lock, 1);
	return 0;
}

__noinline int set_lock(__u32 hash)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < LOCK_TRIES; i++)
		if (set_try(hash))
			return 1;
	return 0;
}

static __always_inline void set_unlock(__u32 hash)
{
	struct hello_set *set = set_of(hash);

	if (set)
		__sync_lock_test_and_set(&set->lock, 0);
}

/* The way of the hello with these ends; HELLO_WAYS if there is none. */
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

/* outcome: counted if the hello has had none yet. */
__noinline int hello_end(struct hello *hello, __u32 outcome)
{
	struct hello_set *set = hello ? set_of(hello->hash) : NULL;

	if (!set || hello->stage == STAGE_OVER)
		return 0;
	if (hello->stage == STAGE_READING)
		count_hello(hello->proxy, outcome);
	hello->stage = STAGE_OVER;
	set->waiting &= ~(1 << (hello->way & 15));
	return 0;
}

/* The oldest of those that are over, else the oldest. */
__noinline int way_to_take(struct hello_set *set)
{
	__u32 best = 0x7fffffff;

	if (!set)
		return 0;
#pragma unroll
	for (__u32 way = 0; way < HELLO_WAYS; way++)
		best = branchless_min(best, (set->waiting >> way & 1) << 20 |
						    (__u16)(set->turn[way] - set->turns) << 4 | way);
	return best % HELLO_WAYS;
}

/*
 * Where a set remembers the cookie of a hello that gave way with acknowledged bytes. Its client will not send these again, and would wait
 * in vain. An empty place holds 0.
 */
static __always_inline __u32 *loss_of(struct hello_set *set, __u32 hash)
{
	return &set->losses[hash / HELLO_SETS % HELLO_LOSSES];
}

/* Whether a segment is of such a client. */
__noinline int hello_is_lost(__u32 hash, struct segment *segment)
{
	struct hello_set *set = set_of(hash);
	__u32 cookie = set ? *loss_of(set, hash) : 0;

	return cookie && segment && (segment->flags & (TCP_SYN | TCP_RST | TCP_ACK)) == TCP_ACK &&
	       segment->acknowledgment == cookie + 1;
}

/* An empty hello. way: of an earlier one with the same ends, as hello_find() gives it. */
static __always_inline struct hello *hello_take(__u32 hash, __u32 way, __u32 cookie)
{
	struct hello_set *set = set_of(hash);
	__u64 taken = at_most(way < HELLO_WAYS ? way : (__u32)way_to_take(set), HELLO_WAYS - 1);
	struct hello *hello = hello_at(hash, taken);

	if (!set || !hello)
		return NULL;
	if (hello->owed && (hello->stage == STAGE_READING || hello->stage == STAGE_CALLING))
		*loss_of(set, hello->hash) = hello->cookie;
	if (*loss_of(set, hash) == cookie) /* it has missed the acknowledgment, and begins again */
		*loss_of(set, hash) = 0;
	hello_end(hello, way < HELLO_WAYS ? HELLO_ABANDONED : HELLO_EVICTED);
	__builtin_memset((__u64 *)hello, 0, offsetof(struct hello, name) + NAME_ROOM);
	set->hash[taken] = hash;
	set->turn[taken] = set->turns++;
	set->waiting |= 1 << taken;
	hello->hash = hash;
	hello->cookie = cookie;
	hello->way = taken;
	hello->stage = STAGE_READING;
	reader_begin(&hello->reader);
	return hello;
}

/* Joins a span with all that it touches. 0: there are too many gaps. */
__noinline int span_add(struct hello *hello, __u32 from, __u32 to)
{
	if (!hello)
		return 0;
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
		return 1;
	}
	for (int i = 1; i < HELLO_SPANS; i++) {
		if (!hello->spans[i].to) {
			hello->spans[i] = (struct span){ .from = from, .to = to };
			return 1;
		}
	}
	return 0;
}

__noinline int hello_copy(hook_context *context, struct hello *hello, __u32 from, __u32 at, __u32 length)
{
	return hello && !bpf_skb_load_bytes(context, from, hello->bytes + at_most(at, HELLO_ROOM),
					    at_most(length - 1, HELLO_PART - 1) + 1);
}

/* Keeps what is new of a segment: what may have been read is never written again. 0: the client has to send it once more. */
__noinline int hello_keep(hook_context *context, struct hello *hello, struct segment *segment)
{
	__u32 begins, from, to;

	if (!hello || !segment)
		return 0;
	begins = segment->sequence - hello->first;
	to = begins + segment->length;
	if (segment->flags & TCP_FIN && to <= HELLO_ROOM)
		hello->fin = to + 1;
	to = min_u32(to, HELLO_ROOM);
	from = begins > hello->spans[0].to ? begins : hello->spans[0].to;
	if (from >= to)
		return 1;
#pragma clang loop unroll(disable)
	for (__u32 done = 0; done < HELLO_ROOM && from + done < to; done += HELLO_PART)
		if (!hello_copy(context, hello, segment->from + from + done - begins, from + done, to - from - done))
			return 0;
	return span_add(hello, from, to);
}

/* So many of the kept bytes, as the client would send them. */
__noinline int hello_feed(hook_context *context, struct hello *hello, __u32 from, __u32 length)
{
	struct hello_scratch *work = hello_scratch_find();

	if (!hello || !work)
		return 0;
	work->out = (struct segment){
		.sequence = hello->first + from,
		.acknowledgment = hello->cookie + 1,
		.window = hello->window,
		.flags = TCP_ACK | (length ? TCP_PSH : 0) | (hello->fin == from + length + 1 ? TCP_FIN : 0),
		.from = from,
		.length = length,
	};
	segment_feed(context, hello, &work->out);
	return 0;
}

__noinline int span_feed(hook_context *context, struct hello *hello, __u32 from, __u32 to, __u32 size)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i <= HELLO_ROOM / MSS_LEAST && from < to; i++, from += size)
		hello_feed(context, hello, from, min_u32(size, to - from));
	return 0;
}

/* Sends the target all that is kept, in segments of this size. The first of them completes its handshake. */
static __always_inline void hello_replay(hook_context *context, struct hello *hello, __u32 size)
{
	size = size < MSS_LEAST ? MSS_LEAST : min_u32(size, HELLO_PART);
	if (!hello->spans[0].to)
		hello_feed(context, hello, 0, 0);
	for (int i = 0; i < HELLO_SPANS; i++)
		span_feed(context, hello, hello->spans[i].from, hello->spans[i].to, size);
}

#endif
