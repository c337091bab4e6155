/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Counts failed connections, and reports them to user space. The counters are in a pinned map, so they survive a
 * restart of the process.
 *
 * A connection has failed if it is refused, or if its handshake times out. A timeout is detected when the half-open
 * record expires. So it goes unnoticed if the record is evicted earlier, or reused for a new connection.
 *
 * To keep floods cheap, the reports for each kind of failure are rate-limited. A failure that is not reported costs
 * only two map lookups.
 */
#ifndef WEIR_FLOW_FAILURE_H
#define WEIR_FLOW_FAILURE_H

#include "abi/counters.h"
#include "abi/diagnosis_maps.h"
#include "flow/table.h"

#define FAILURES_PER_SECOND 100 /* the most reports per second for each kind of failure */
/*
 * How long a failure is remembered, so that a retransmitted SYN does not count as a new failure. This time exceeds the
 * longest interval between a client's SYN retransmissions.
 */
#define REPEAT_SECONDS 70

/*
 * Whether a handshake began while an address hook was moving addresses to or from this node. During a move, a SYN and
 * its SYN-ACK can reach different nodes. So such a handshake can time out although its target is healthy.
 */
static __always_inline bool began_during_move(const struct flow *flow, const struct settings *settings)
{
	__u32 began;

	if (!settings->address_move_end)
		return false;
	began = bpf_ktime_get_ns() / 1000000000 - elapsed(flow->created, jiffies()) / settings->hz;
	return began >= settings->address_move_start && began <= settings->address_move_end;
}

static __always_inline void count_omitted(__u32 number)
{
	__u64 *counter = bpf_map_lookup_elem(&omitted, &number);

	if (counter)
		(*counter)++;
}

static __always_inline bool budget_allows(__u32 number, __u32 most, const struct settings *settings)
{
	const struct budget *budget = bpf_map_lookup_elem(&budgets, &number);

	return budget && (budget->used < most || budget->second != jiffies() / settings->hz);
}

/*
 * Counts one event against a per-second limit. Returns false if the limit is reached. Racing CPUs may exceed the limit
 * slightly.
 */
static __always_inline bool budget_take(__u32 number, __u32 most, const struct settings *settings)
{
	struct budget *budget = bpf_map_lookup_elem(&budgets, &number);
	__u32 second = jiffies() / settings->hz;

	if (!budget)
		return false;
	if (budget->second != second)
		*budget = (struct budget){ .second = second };
	if (budget->used >= most)
		return false;
	budget->used++;
	return true;
}

static __always_inline void ends_from_entry(struct flow_ends *ends, const struct flow_entry *entry, __u32 proxy)
{
	__builtin_memcpy(ends->client, entry->addresses.client, sizeof(ends->client));
	__builtin_memcpy(ends->vip, entry->addresses.vip, sizeof(ends->vip));
	__builtin_memcpy(ends->target, entry->addresses.target, sizeof(ends->target));
	ends->client_port = entry->flow.client_port;
	ends->vip_port = entry->flow.vip_port;
	ends->target_port = entry->flow.port;
	ends->protocol = entry->flow.protocol;
	ends->family = entry->flow.family;
	ends->proxy = proxy;
	ends->index = entry->flow.target;
	ends->target_family = target_family(&entry->flow);
}

/*
 * Whether this connection attempt has already been counted as failed, according to a cache of recent failures. A flood
 * can push an attempt out of the cache. The only harm is that the attempt may be counted again.
 */
static __always_inline bool is_repeated_failure(const struct flow_entry *entry, __u32 attempt,
						const struct settings *settings)
{
	const struct flow *flow = &entry->flow;
	__u64 hash = hash_mix(hash_mix(settings->table_key, flow_word(flow) << 16 | flow->vip_port),
			      (__u64)attempt << 32 | flow->vip);
	__u32 index = (hash >> 20) % FAILURE_MARKS, now = jiffies();
	struct failure_mark *mark = bpf_map_lookup_elem(&failure_marks, &index);
	bool is_repeat;

	if (!mark)
		return false;
	is_repeat = mark->hash == hash >> 32 && now - mark->seen < REPEAT_SECONDS * settings->hz;
	*mark = (struct failure_mark){ .hash = hash >> 32, .seen = now };
	return is_repeat;
}

static __always_inline void count_failure(struct failure_key key)
{
	__u64 *count = bpf_map_lookup_elem(&failure_counts, &key), first = 1;

	if (count)
		(*count)++;
	else if (bpf_map_update_elem(&failure_counts, &key, &first, BPF_ANY))
		count_reason(REASON_NO_MEMORY);
}

/*
 * Counts and reports a failure, once per connection. "attempt" is an id that distinguishes connections from the same
 * client port.
 */
__noinline int report_failure(struct flow_entry *entry, __u32 proxy, enum failure_kind kind, enum reason reason,
			      __u32 attempt)
{
	const struct settings *settings = settings_find();
	struct failure *failure;

	if (!entry || is_repeated_failure(entry, attempt, settings))
		return 0;
	count_failure((struct failure_key){ .proxy = proxy, .target = entry->flow.target, .kind = kind });
	failure = budget_take(kind, FAILURES_PER_SECOND, settings) ?
			  bpf_ringbuf_reserve(&failures, sizeof(*failure), 0) :
			  NULL;
	if (!failure) {
		count_omitted(kind);
		return 0;
	}
	ends_from_entry(&failure->ends, entry, proxy);
	failure->time = bpf_ktime_get_ns();
	/* Timeouts are detected late, so report the connection's start time instead of the current time. */
	if (kind == FAILURE_UNANSWERED || kind == FAILURE_INCOMPLETE)
		failure->time -= (__u64)elapsed(entry->flow.created, jiffies()) * 1000000000 / settings->hz;
	failure->kind = kind;
	failure->reason = reason;
	bpf_ringbuf_submit(failure, BPF_RB_NO_WAKEUP);
	return 0;
}

/* Reports that a half-open flow failed to connect to its target. */
static __always_inline void report_failed_flow(struct flow_entry *entry, enum failure_kind kind, enum reason reason)
{
	report_failure(entry, flow_proxy(&entry->flow), kind, reason, entry->flow.created + entry->flow.target);
}

/*
 * Reports that Weir has refused a client's connection. A temporary refusal, such as a SYN challenge, is not reported,
 * because the client's retransmission will succeed.
 */
static __always_inline void report_refusal(struct flow_entry *entry, __u32 proxy, enum reason reason, __u32 attempt)
{
	enum failure_kind kind = FAILURE_NO_TARGET;

	if (reason == REASON_SYN_CHALLENGED || reason == REASON_FLOW_PENDING)
		return;
	if (reason == REASON_DENIED || reason == REASON_HELLO_REJECTED)
		kind = FAILURE_DENIED;
	if (reason == REASON_SOURCE_LIMITED || reason == REASON_TARGET_LIMITED || reason == REASON_TARGET_FULL ||
	    reason == REASON_NO_ROOM)
		kind = FAILURE_LIMITED;
	if (reason == REASON_NO_SOURCE_PORT)
		kind = FAILURE_NO_PORT;
	/* These two reasons are unrelated to the chosen target, so leave the target out of the report. */
	if (reason == REASON_SOURCE_LIMITED || reason == REASON_NO_ROOM)
		entry->flow.target = 0;
	report_failure(entry, proxy, kind, reason, attempt);
}

#endif
