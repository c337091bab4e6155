/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Expires flows with a BPF timer, so that expiry continues while the daemon is not running. The timer scans the flow
 * table in memory order. Each run covers only a few buckets (a "slice"), because a whole scan would block a CPU for too
 * long. flow/retention.h decides how long a record is kept.
 *
 * With :on-idle :reset, the timer also aborts idle connections. An RST needs the current sequence numbers, which Weir
 * does not store. So the daemon sends a keepalive probe to both ends, and the data path takes the numbers from a reply
 * (see deleted.h). If the daemon is not running, both ends are reset at the connection's next packet.
 */
#include <asm-generic/errno-base.h>
#include <linux/pkt_cls.h>
#include "flow/capacity.h"
#include "flow/failure.h"
#include "flow/persistence.h"
#include "flow/record.h"
#include "flow/retention.h"

#define SLICE 128 /* buckets per timer run; each bucket holds 30 flows */
#define ROUND_NS 5000000000LL /* the duration of one scan of the table; a huge table takes longer */
#define MIN_PAUSE_NS 2000000LL
#define MAX_PAUSE_NS 50000000LL
#define CLOCK_MONOTONIC 1

/* Whether to report this timed-out flow as a failed handshake. */
static __always_inline bool has_failed(const struct flow *flow)
{
	/*
	 * ANSWERED_UNPROVEN means that the target may have answered, so the handshake does not count as failed. In DSR
	 * that flag is always set, and must be ignored.
	 */
	return is_in(IN_HANDSHAKE, flow->state) && (!(flow->answered & ANSWERED_UNPROVEN) || flow->mode & MODE_DSR);
}

static __always_inline struct flow_entry *expiry_entry(void)
{
	return bpf_map_lookup_elem(&expiry_scratch, &(__u32){ 0 });
}

/* If the flow's handshake has failed, copies the flow to expiry_entry() and returns true. */
__noinline bool load_if_failed(__u32 id)
{
	const struct flow_bucket *bucket = bucket_of(id);
	struct flow_entry *entry = expiry_entry();

	if (!bucket || !entry || !has_failed(&bucket->flows[way_of(id)]))
		return false;
	*entry = (struct flow_entry){ .addresses.client[0] = bucket->flows[way_of(id)].client };
	entry_load(entry, bucket, way_of(id));
	return true;
}

/* Frees a half-open flow that has timed out. */
static __always_inline void half_open_expire(__u32 id, const struct flow *flow, __u64 word, __u32 seen)
{
	const __u32 proxy = flow_proxy(flow), target = flow->target; /* read before the record is freed */
	struct target_counters *counters = counters_of(target);
	/* Count a timeout against the target only if there is no sign that it has answered. */
	bool late = !flow->answered && (state_of(word) == FLOW_SYN_SENT || state_of(word) == FLOW_SYN_RECEIVED) &&
		    !began_during_move(flow, settings_find());
	struct flow_entry *failed = load_if_failed(id) ? expiry_entry() : NULL;

	if (record_free(id, word, seen) < 0 || !counters)
		return;
	if (failed)
		report_failed_flow(failed, state_of(word) == FLOW_SYN_SENT ? FAILURE_UNANSWERED : FAILURE_INCOMPLETE,
				   REASON_NONE);
	counters->half_open--;
	if (late)
		count_handshake(counters, proxy, target, HANDSHAKE_TIMED_OUT);
}

/* Ends a flow unless it has ended already, and frees its record. */
static __always_inline void flow_expire(__u32 id, struct flow *flow, __u64 word, struct expiry *expiry)
{
	bool forgeable = is_forgeable(flow);

	if (state_of(word) != FLOW_REPLACED) {
		flow_change(id, word, ON_END, 0);
		word = flow_word(flow);
	}
	if (state_of(word) != FLOW_REPLACED || record_free(id, word, flow->seen) < 0)
		return;
	expiry->expired++;
	count_flows(expiry, forgeable, -1);
}

/*
 * Applies the timeouts to a flow record. This is a global BPF function, so the verifier checks it only once, rather
 * than once for each record of a bucket.
 */
__noinline int flow_examine(__u32 id)
{
	const struct settings *settings = settings_find();
	struct expiry *expiry = expiry_find();
	struct flow *flow = flow_at(id);
	__u32 now = jiffies(), seen, idle, active_for;
	__u8 protocol;
	__u64 word;

	if (!expiry || !flow)
		return 0;
	word = flow_word(flow);
	protocol = flow->protocol;
	/*
	 * Read the state first and the timestamp second, exactly once. track_close() writes them in the opposite order.
	 * So if we see a closing flow, we also see its fresh timestamp, and do not expire it too early.
	 */
	seen = *(const volatile __u32 *)load_after(word, &flow->seen);
	idle = elapsed(seen, now);
	if (is_in(HALF_OPEN, state_of(word))) {
		expiry->counting++;
		/*
		 * Check the SYN timeout separately for DSR. has_timed_out() gives all DSR flows the long timeout,
		 * because Weir cannot see whether the target has answered.
		 */
		if (has_timed_out(flow, settings, now) ||
		    (flow->mode & MODE_DSR && state_of(word) == FLOW_SYN_SENT && idle > settings->syn_timeout))
			half_open_expire(id, flow, word, seen);
	} else if (state_of(word) == FLOW_REPLACED) {
		if (!was_deleted(flow, word) || protocol != IPPROTO_TCP ||
		    is_deleted_flow_expired(flow, idle, expiry, settings))
			flow_expire(id, flow, word, expiry);
	} else if (is_in(CONFIRMED, state_of(word))) {
		active_for = active_timeout(flow, word, settings);
		if (is_open(flow, word) && is_due_for_idle_reset(flow, idle, settings))
			flow_delete(id, flow, word, FLOW_TIMED_OUT);
		else if (idle > retention_of(flow, word, settings, expiry))
			flow_expire(id, flow, word, expiry);
		else if (idle <= active_for)
			/*
			 * The flow has had a recent packet, so mark it as active. An earlier scan may have raced with
			 * that packet and wrongly marked the flow as idle.
			 */
			flow_change(id, word, ON_ACTIVE, 0);
		else if (state_of(word) == FLOW_ESTABLISHED)
			flow_change(id, word, ON_IDLE, 0);
		if (settings->proxy_options && is_open(flow, flow_word(flow)))
			persistence_note(id);
	}
	return 0;
}

#define MAX_AGE 0x70000000u /* in jiffies; a greater age would soon wrap around and look like a future time */

/* Whether ORDER_PROBE_ALL applies to an open flow. */
static __always_inline bool needs_probes(const struct flow *flow, const struct settings *settings)
{
	const struct expiry *expiry = expiry_find();

	return expiry && !elapsed(expiry->mark_created_until, flow->created) &&
	       elapsed(flow->seen, jiffies()) >= settings->hz;
}

/*
 * Handles a flow's keepalive probes. Returns true if it has asked user space to send one.
 *
 * - mark: start a new series of probes, provided that the flow is idle and old enough
 * - may_send: allow a probe to be sent during this call
 */
__noinline bool flow_probe(__u32 id, bool mark, bool may_send)
{
	const struct settings *settings = settings_find();
	struct flow *flow = flow_at(id);

	if (!flow || flow->protocol != IPPROTO_TCP || !is_in(CONFIRMED | REPLACED, flow->state))
		return false;
	if (!is_open(flow, flow_word(flow)) && !was_deleted(flow, flow_word(flow))) {
		probe_cancel(flow);
		return false;
	}
	if (mark && flow->state != FLOW_REPLACED && needs_probes(flow, settings))
		probe_inherited(flow);
	/* With :on-idle :reset, a closed flow ends by itself, and the answers to probes would postpone a reset. */
	if (!resets_when_idle(flow, settings))
		start_second_series_if_due(flow, settings);
	return may_send && probe_if_due(id, flow, settings);
}

/*
 * Requests at most one TCP keepalive probe for this bucket, to avoid bursts. If "mark" is true, first marks idle flows
 * as needing a probe.
 */
__noinline int bucket_probe(__u32 index, bool mark)
{
	const struct flow_bucket *bucket = bucket_find(index);
	__u32 sent = 0;

#pragma clang loop unroll(disable)
	for (int way = 0; bucket && way < FLOW_WAYS; way++) {
		const struct flow *flow = &bucket->flows[way];

		if (bucket->tag[way] > TAG_V6_ADDRESSES && flow->state != FLOW_SHADOWED &&
		    (mark || flow->probes & (PROBES_LEFT | PROBE_SECOND_SERIES)))
			sent |= flow_probe(flow_id(index, way), mark, !sent);
	}
	return 0;
}

/* Checks each flow in a bucket for a timeout. */
__noinline int bucket_examine(__u32 number)
{
	const struct settings *settings = settings_find();
	__u32 index = number, now = jiffies(), timeout;
	struct flow_bucket *bucket = bpf_map_lookup_elem(&flows, &index);

	if (!bucket)
		return 0;
	timeout = settings->udp_timeout < settings->established_timeout ? settings->udp_timeout :
									  settings->established_timeout;
	for (int way = 0; way < FLOW_WAYS; way++) {
		struct flow *flow = &bucket->flows[way];

		if (bucket->tag[way] <= TAG_V6_ADDRESSES)
			continue;
		/*
		 * Cap the flow's age at MAX_AGE, so that the 32-bit value never wraps around.
		 *
		 * The extra second (hz) prevents an underflow if another CPU created the flow after we read "now".
		 */
		if (now + settings->hz - flow->created > MAX_AGE + settings->hz &&
		    is_in(CONFIRMED | SHADOWED, flow->state))
			flow->created = now - MAX_AGE;
		/*
		 * Skip the common case: an established flow with recent traffic and no flags. This shortcut uses the
		 * global timeouts, so it is disabled when proxies may have their own.
		 */
		if (settings->proxy_options || flow_word(flow) >> 48 != FLOW_ESTABLISHED ||
		    elapsed(flow->seen, now) > timeout)
			flow_examine(flow_id(index, way));
	}
	return 0;
}

static __always_inline __u64 pause(const struct settings *settings)
{
	__s64 pause = settings->buckets ? ROUND_NS * SLICE / settings->buckets : MAX_PAUSE_NS;

	return pause < MIN_PAUSE_NS ? MIN_PAUSE_NS : pause > MAX_PAUSE_NS ? MAX_PAUSE_NS : pause;
}

/*
 * Requests a keepalive probe for the cursor's bucket, if one is due. This function and advance_cursor() are global, so
 * that the verifier checks their branches once and not for each bucket.
 */
__noinline int probe_at_cursor(void)
{
	struct expiry *expiry = expiry_find();

	if (!expiry)
		return 0;
	bucket_probe(expiry->cursor, expiry->unmarked > 0);
	if (expiry->unmarked > 0)
		__sync_fetch_and_add(&expiry->unmarked, -1);
	return 0;
}

/* Moves on to the next bucket. After the last bucket, publishes the round's count of half-open flows. */
__noinline int advance_cursor(void)
{
	struct expiry *expiry = expiry_find();

	if (!expiry || ++expiry->cursor < settings_find()->buckets)
		return 0;
	expiry->cursor = 0;
	expiry->half_open = expiry->counting;
	expiry->counting = 0;
	expiry->rounds++;
	return 0;
}

static int expire_slice(void *map, __u32 *key, struct expiry *expiry)
{
	const struct settings *settings = settings_find();
	__u32 now = jiffies();

	(void)map;
	(void)key;
	expiry->jiffies = now;
	expiry->slices++;
	for (__u32 i = 0; i < SLICE && i < settings->buckets && !is_expiry_paused(settings, now); i++) {
		probe_at_cursor();
		bucket_examine(expiry->cursor);
		advance_cursor();
	}
	bpf_timer_start(&expiry->timer, pause(settings), 0);
	return 0;
}

/*
 * Starts the expiry timer. User space runs this program after each load, so that the timer calls the newly loaded code.
 *
 * Returns 0 or an errno. Two failures are temporary: the kernel has no memory for the timer right now, or the timer is
 * firing on another CPU.
 */
SEC("tc")
int weir_expire(struct __sk_buff *context)
{
	struct expiry *expiry = expiry_find();
	long error;

	(void)context;
	if (!expiry)
		return ENOENT;
	expiry->jiffies = jiffies();
	error = bpf_timer_init(&expiry->timer, &expiry_state, CLOCK_MONOTONIC);
	if (error == -EBUSY) /* the timer exists from an earlier load of this program */
		error = 0;
	if (!error)
		error = bpf_timer_set_callback(&expiry->timer, expire_slice);
	if (!error)
		error = bpf_timer_start(&expiry->timer, MIN_PAUSE_NS, 0);
	return -error;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
