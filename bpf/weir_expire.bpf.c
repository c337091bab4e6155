/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Expires flows with a BPF timer, so that expiry continues while the daemon is not running. The timer scans the flow
 * table in memory order. Each run covers only a few buckets (a "slice"), because a whole scan would block a CPU for too
 * long.
 *
 * An idle flow can resume as long as its record exists. Records are kept for 2 h 4 min for TCP (RFC 5382), and 2 min
 * for UDP (RFC 4787). retention_of() has the exceptions.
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

#define SLICE 128 /* buckets per timer run; each bucket holds 30 flows */
#define ROUND_NS 5000000000LL /* the duration of one scan of the table; a huge table takes longer */
#define MIN_PAUSE_NS 2000000LL
#define MAX_PAUSE_NS 50000000LL
#define CLOCK_MONOTONIC 1

#define LASTING_SECONDS 10

/*
 * Whether a flow's client address may be forged. Such flows expire first when the table fills up.
 *
 * This is always true for UDP. For TCP with direct server return, it is true until the connection has been active for
 * LASTING_SECONDS.
 */
static __always_inline bool may_be_forged(const struct flow *flow, const struct settings *settings)
{
	return flow->protocol == IPPROTO_UDP ||
	       (is_forgeable(flow) && elapsed(flow->created, flow->seen) < LASTING_SECONDS * settings->hz);
}

/*
 * Whether the table is too full to keep this flow beyond its idle timeout. Flows that may be forged have a
 * lower threshold, so that a flood displaces them before real connections.
 *
 * - A flow that may be forged is removed if the table is 50% full.
 * - Any flow is removed if the table is 75% full (the high watermark).
 * - Any flow is removed if verified flows alone fill 50% of the table. Only TCP flows in the NAT modes have a
 *   verified client address.
 */
static __always_inline bool is_under_pressure(const struct expiry *expiry, const struct flow *flow,
					      const struct settings *settings)
{
	__s64 flows = expiry->flows, half = settings->high_watermark / 3 * 2;

	return may_be_forged(flow, settings) ? flows >= half :
					       flows - expiry->datagrams >= half || flows >= settings->high_watermark;
}

/*
 * Whether TCP flows fill at least three quarters of the table (the high watermark). Above this mark, Weir trusts a
 * client's RST and expires the flow early.
 *
 * UDP and direct server return flows (expiry->datagrams) do not count, because they are easy to forge. Otherwise an
 * attacker could fill the table with them, and make Weir trust forged RSTs.
 */
static __always_inline bool is_above_high_watermark(const struct expiry *expiry, const struct settings *settings)
{
	return expiry->flows - expiry->datagrams >= settings->high_watermark;
}

/*
 * Returns how long an idle flow stays in the table. The main cases are, from longest to shortest:
 *
 * - By default: the retention time of RFC 5382 or RFC 4787, because the target may still answer.
 * - If the table is filling up, or the client has sent an RST: the idle timeout.
 * - If the client has sent an RST and the table is above its high watermark: the closing timeout.
 *
 * A client's RST does not end the flow at once, because the RST may be forged.
 */
static __always_inline __u32 retention_of(const struct flow *flow, __u64 word, const struct settings *settings,
					  const struct expiry *expiry)
{
	__u8 protocol = flow->protocol;
	__u32 timeout = flow_timeout(flow_proxy(flow), state_of(word), protocol);
	__u32 retention = protocol == IPPROTO_UDP ? settings->udp_retention : settings->tcp_retention;

	if (is_open(flow, word) && resets_when_idle(flow, settings))
		return ~0u; /* never expires: flow_examine() resets the idle connection instead (:on-idle :reset) */
	if (flags_of(word) & FLOW_RESET)
		return is_above_high_watermark(expiry, settings) ? settings->closing_timeout : timeout;
	/*
	 * In direct server return (DSR), Weir never sees the target's FIN. So a flow normally keeps its full idle
	 * timeout after the client's FIN.
	 *
	 * To free space, use the short closing timeout once UDP and DSR flows (expiry->datagrams) fill a quarter of the
	 * table. high_watermark is three quarters of the table.
	 */
	if (is_closed_unseen(flow, word))
		return expiry->datagrams >= settings->high_watermark / 3 ? settings->closing_timeout : timeout;
	return state_of(word) == FLOW_CLOSING || retention < timeout || is_under_pressure(expiry, flow, settings) ?
		       timeout :
		       retention;
}

/*
 * Returns how long a flow may be idle before it moves to the state FLOW_SILENT (timed out, but still in the table). A
 * client's RST shortens this time. That is safe even if the RST is forged, because a flow in FLOW_SILENT still forwards
 * packets.
 */
static __always_inline __u32 active_timeout(const struct flow *flow, __u64 word, const struct settings *settings)
{
	__u32 timeout = flow_timeout(flow_proxy(flow), state_of(word), flow->protocol);
	bool seems_over = flags_of(word) & FLOW_RESET || is_closed_unseen(flow, word);

	return seems_over && settings->closing_timeout < timeout ? settings->closing_timeout : timeout;
}

/*
 * Whether to report a failed handshake when this half-open flow times out.
 *
 * In the NAT modes, ANSWERED_UNPROVEN means that a reply arrived on an unexpected interface, so the handshake may have
 * succeeded. In direct server return, every flow has that flag, so the flag is ignored.
 */
static __always_inline bool has_failed(const struct flow *flow)
{
	return is_in(IN_HANDSHAKE, flow->state) && (!(flow->answered & ANSWERED_UNPROVEN) || flow->mode & MODE_DSR);
}

static __always_inline struct flow_entry *expiry_entry(void)
{
	return bpf_map_lookup_elem(&expiry_scratch, &(__u32){ 0 });
}

/*
 * If this flow's handshake has failed, copies the flow to the scratch buffer expiry_entry() and returns true. The
 * caller needs the copy, because it removes the flow from the table before it reports the failure.
 */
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

/*
 * Frees a half-open flow that has timed out.
 *
 * An unfinished TCP handshake is blamed on the target, unless the flow has an ANSWERED_* flag (see abi/flow.h). A DSR
 * target is never blamed, because its replies bypass this host.
 */
static __always_inline void half_open_expire(__u32 id, const struct flow *flow, __u64 word, __u32 seen)
{
	const __u32 proxy = flow_proxy(flow), target = flow->target; /* read before the record is freed */
	struct target_counters *counters = counters_of(target);
	bool late = !flow->answered && (state_of(word) == FLOW_SYN_SENT || state_of(word) == FLOW_SYN_RECEIVED);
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
	 * Read flow->seen after the flow's state, because track_close() writes it before the state. A flow that has
	 * just closed could otherwise show an old timestamp and expire too early.
	 *
	 * Read it only once: record_free() compares this value with flow->seen, and keeps the flow if a packet has
	 * arrived since.
	 */
	seen = *(const volatile __u32 *)load_after(word, &flow->seen);
	idle = elapsed(seen, now);
	if (is_in(HALF_OPEN, state_of(word))) {
		expiry->counting++;
		/*
		 * Expire the half-open flow if it has timed out. With direct server return (DSR), Weir sees no replies,
		 * so has_timed_out() uses the long idle timeout. If a DSR client has sent only a SYN, apply the shorter
		 * SYN timeout.
		 */
		if (has_timed_out(flow, settings, now) ||
		    (flow->mode & MODE_DSR && state_of(word) == FLOW_SYN_SENT && idle > settings->syn_timeout))
			half_open_expire(id, flow, word, seen);
	} else if (state_of(word) == FLOW_REPLACED) {
		if (!was_deleted(flow, word) || protocol != IPPROTO_TCP || is_under_pressure(expiry, flow, settings) ||
		    idle > settings->tcp_retention)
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

/*
 * Asks user space to send a TCP keepalive probe for a flow, if a probe is due and may_send is true. Returns whether a
 * probe was requested.
 *
 * Only open flows and aborted flows (see deleted.h) are probed. Probing stops when the endpoints answer or the retry
 * limit is reached.
 *
 * If "mark" is true, probing restarts for an open flow that has been idle for a second. The command ORDER_PROBE_ALL
 * uses this.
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
	if (mark && flow->state != FLOW_REPLACED && elapsed(flow->seen, jiffies()) >= settings->hz)
		probe_inherited(flow);
	return may_send && probe_if_due(id, flow, settings);
}

/*
 * Requests a TCP keepalive probe for the first flow in the bucket that needs one. The other flows wait for later scans,
 * which spreads the probes over time. If "mark" is true, also schedules new probes for the bucket's idle flows.
 */
__noinline int bucket_probe(__u32 index, bool mark)
{
	const struct flow_bucket *bucket = bucket_find(index);
	__u32 sent = 0;

#pragma clang loop unroll(disable)
	for (int way = 0; bucket && way < FLOW_WAYS; way++) {
		const struct flow *flow = &bucket->flows[way];

		if (bucket->tag[way] > TAG_V6_ADDRESSES && flow->state != FLOW_SHADOWED &&
		    (mark || flow->probes & PROBES_LEFT))
			sent |= flow_probe(flow_id(index, way), mark, !sent);
	}
	return 0;
}

/*
 * Applies the timeouts to the flows of a bucket. As a shortcut, an established flow is usually skipped if its timestamp
 * shows a recent packet.
 */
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
		 * Cap the flow's age at MAX_AGE, so that the age cannot wrap around.
		 *
		 * Both sides of the comparison include one extra second (hz). This prevents an unsigned underflow if
		 * another CPU created the flow just after "now" was read.
		 */
		if (now + settings->hz - flow->created > MAX_AGE + settings->hz &&
		    is_in(CONFIRMED | SHADOWED, flow->state))
			flow->created = now - MAX_AGE;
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

static int expire_slice(void *map, __u32 *key, struct expiry *expiry)
{
	const struct settings *settings = settings_find();
	__u32 now = jiffies();

	(void)map;
	(void)key;
	expiry->jiffies = now;
	expiry->slices++;
	for (__u32 i = 0; i < SLICE && i < settings->buckets && !is_expiry_paused(settings, now); i++) {
		bucket_probe(expiry->cursor, expiry->unmarked > 0);
		if (expiry->unmarked > 0)
			__sync_fetch_and_add(&expiry->unmarked, -1);
		bucket_examine(expiry->cursor++);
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
 * Starts the expiry timer, and returns 0 or an errno. User space runs this program after each load, so that the timer
 * calls the newly loaded code. The start can fail if the timer's memory cannot be allocated without blocking, or if the
 * timer is firing on another CPU.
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
