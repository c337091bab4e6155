/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Expiry runs in the kernel, so that it continues when the node's process is dead. A timer walks the flow table in the order of its
 * memory, a slice at a time: a walk at once would block a CPU for its whole duration. Most records need a look at their time alone.
 */
#include <asm-generic/errno-base.h>
#include <linux/pkt_cls.h>
#include "flow/capacity.h"
#include "flow/record.h"

#define SLICE 128 /* buckets at once, of 30 flows each */
#define ROUND_NS 5000000000LL /* every flow is passed once in this time, while the table is not huge */
#define SHORTEST_NS 2000000LL
#define LONGEST_NS 50000000LL
#define CLOCK_MONOTONIC 1

/*
 * Whether flows that fell silent have to make room for others: from half of the table on. Datagrams alone, which may be forged, do not
 * push connections out.
 */
static __always_inline bool is_under_pressure(const struct expiry *expiry, __u8 protocol,
					      const struct settings *settings)
{
	__s64 flows = expiry->flows, half = settings->high_watermark / 3 * 2;

	return protocol == IPPROTO_UDP ? flows >= half :
					 flows - expiry->datagrams >= half || flows >= settings->high_watermark;
}

/* Whether the RST of a client is believed, to make room. Datagrams do not count: whoever forges both would end connections. */
static __always_inline bool is_above_high_watermark(const struct expiry *expiry, const struct settings *settings)
{
	return expiry->flows - expiry->datagrams >= settings->high_watermark;
}

/*
 * How long a flow is remembered without packets. The timeouts are what it is granted when room is short. While there is room, a
 * flow stays for as long as RFC 5382 and RFC 4787 ask: a target may work on its answer for longer than the timeout. A client's RST
 * may be forged. So it only takes away what is more than the timeout; and that as well once connections crowd the table.
 */
static __always_inline __u32 retention_of(__u64 word, __u8 protocol, const struct settings *settings,
					  const struct expiry *expiry)
{
	__u32 granted = flow_timeout(settings, state_of(word), protocol);
	__u32 memory = protocol == IPPROTO_UDP ? settings->udp_retention : settings->tcp_retention;

	if (flags_of(word) & FLOW_RESET)
		return is_above_high_watermark(expiry, settings) ? settings->closing_timeout : granted;
	return state_of(word) == FLOW_CLOSING || memory < granted || is_under_pressure(expiry, protocol, settings) ?
		       granted :
		       memory;
}

/* How long a flow without packets counts as open: a client's RST is believed that much. */
static __always_inline __u32 active_timeout(__u64 word, __u8 protocol, const struct settings *settings)
{
	__u32 granted = flow_timeout(settings, state_of(word), protocol);

	return flags_of(word) & FLOW_RESET && settings->closing_timeout < granted ? settings->closing_timeout : granted;
}

/* A flow that is half open, and over its time: a handshake that was not completed counts against its target. */
static __always_inline void half_open_expire(__u32 id, const struct flow *flow, __u64 word, __u32 seen)
{
	struct target_counters *counters = counters_of(flow->target);
	bool late = !flow->answered && (state_of(word) == FLOW_SYN_SENT || state_of(word) == FLOW_SYN_RECEIVED);

	if (record_free(id, word, seen) < 0 || !counters)
		return;
	counters->half_open--;
	counters->handshake_timeouts += late;
}

/* The end of a flow, or what is left of one that has ended before. */
static __always_inline void flow_expire(__u32 id, struct flow *flow, __u64 word, struct expiry *expiry)
{
	__u8 protocol = flow->protocol;

	if (state_of(word) != FLOW_REPLACED) {
		flow_change(id, word, ON_END, 0);
		word = flow_word(flow);
	}
	if (state_of(word) != FLOW_REPLACED || record_free(id, word, flow->seen) < 0)
		return;
	expiry->expired++;
	count_flows(expiry, protocol, -1);
}

/* Not static: the verifier looks at a global function once, not for each record of a bucket. */
__noinline int flow_examine(__u32 id, __u32 now)
{
	const struct settings *settings = settings_find();
	struct expiry *expiry = expiry_find();
	struct flow *flow = flow_at(id);
	__u32 seen, idle, presence;
	__u8 protocol;
	__u64 word;

	if (!settings || !expiry || !flow)
		return 0;
	word = flow_word(flow);
	protocol = flow->protocol;
	/* After the state, see note_close(); and once, so that a record which is renewed from now on stays. */
	seen = *(const volatile __u32 *)load_after(word, &flow->seen);
	idle = elapsed(seen, now);
	if (is_in(HALF_OPEN, state_of(word))) {
		expiry->counting++;
		if (has_timed_out(flow, settings, now))
			half_open_expire(id, flow, word, seen);
	} else if (state_of(word) == FLOW_REPLACED) {
		if (!was_deleted(word) || protocol != IPPROTO_TCP || is_under_pressure(expiry, protocol, settings) ||
		    idle > settings->tcp_retention)
			flow_expire(id, flow, word, expiry);
	} else if (is_in(CONFIRMED, state_of(word))) {
		presence = active_timeout(word, protocol, settings);
		if (idle > retention_of(word, protocol, settings, expiry))
			flow_expire(id, flow, word, expiry);
		else if (idle <= presence)
			flow_change(id, word, ON_ACTIVE, 0); /* a packet came while it fell silent */
		else if (state_of(word) == FLOW_ESTABLISHED)
			flow_change(id, word, ON_IDLE, 0);
	}
	return 0;
}

#define OLDEST 0x70000000u /* jiffies: below half of what they count to, where a time would be taken for one to come */

/* The flows of a bucket. Most are simply established and in use. Ways without a record are not read: most are free. */
__noinline int bucket_examine(__u32 number, __u32 now)
{
	const struct settings *settings = settings_find();
	__u32 index = number, timeout;
	struct flow_bucket *bucket = bpf_map_lookup_elem(&flows, &index);

	if (!bucket || !settings)
		return 0;
	timeout = settings->udp_timeout < settings->established_timeout ? settings->udp_timeout :
									  settings->established_timeout;
	for (int way = 0; way < FLOW_WAYS; way++) {
		struct flow *flow = &bucket->flows[way];

		if (bucket->tag[way] <= TAG_SECOND)
			continue;
		if (now - flow->created > OLDEST && is_in(CONFIRMED | SHADOWED, flow->state))
			flow->created = now - OLDEST;
		if (flow_word(flow) >> 48 != FLOW_ESTABLISHED || elapsed(flow->seen, now) > timeout)
			flow_examine(flow_id(index, way), now);
	}
	return 0;
}

static __always_inline __u64 pause(const struct settings *settings)
{
	__s64 pause = settings->buckets ? ROUND_NS * SLICE / settings->buckets : LONGEST_NS;

	return pause < SHORTEST_NS ? SHORTEST_NS : pause > LONGEST_NS ? LONGEST_NS : pause;
}

static int slice(void *map, __u32 *key, struct expiry *expiry)
{
	const struct settings *settings = settings_find();
	__u32 now = bpf_jiffies64();

	(void)map;
	(void)key;
	if (!settings)
		return 0;
	expiry->jiffies = now;
	expiry->slices++;
	for (__u32 i = 0; i < SLICE && i < settings->buckets && !is_expiry_paused(settings, now); i++) {
		bucket_examine(expiry->cursor++, now);
		if (expiry->cursor >= settings->buckets) {
			expiry->cursor = 0;
			expiry->half_open = expiry->counting;
			expiry->counting = 0;
			expiry->rounds++;
		}
	}
	bpf_timer_start(&expiry->timer, pause(settings), 0);
	return 0;
}

/*
 * Run once by the node after every load: the timer holds this very program from then on. 0, or the errno: a timer that is new
 * takes memory that can't be waited for here, and one that fires on another CPU can't always be changed.
 */
SEC("tc")
int weir_expire(struct __sk_buff *context)
{
	struct expiry *expiry = expiry_find();
	long error;

	(void)context;
	if (!expiry)
		return ENOENT;
	expiry->jiffies = bpf_jiffies64();
	error = bpf_timer_init(&expiry->timer, &expiry_state, CLOCK_MONOTONIC);
	if (error == -EBUSY) /* an earlier program made it */
		error = 0;
	if (!error)
		error = bpf_timer_set_callback(&expiry->timer, slice);
	if (!error)
		error = bpf_timer_start(&expiry->timer, SHORTEST_NS, 0);
	return -error;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
