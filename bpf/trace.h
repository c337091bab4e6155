/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Captures packets for "weir trace", before and after the data path handles them. It captures only the traffic of
 * Weir's listeners, and treats each IP fragment as a separate packet.
 *
 * Tracing ends at the deadline settings.trace_until. The daemon extends the deadline while someone reads the trace, so
 * tracing stops if the daemon dies. When tracing is off, it costs one comparison per packet.
 */
#ifndef WEIR_TRACE_H
#define WEIR_TRACE_H

#include <linux/pkt_cls.h>
#include "flow/failure.h"
#include "mode/mode.h"
#ifndef HOOK_XDP
#include "packet/icmp.h"
#endif

#define TRACES_PER_SECOND 1000

static __always_inline struct tracing *tracing_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&tracings, &zero);
}

static __always_inline bool is_tracing(void)
{
	const struct settings *settings = settings_find();

	return settings->trace_until;
}

/*
 * Copies the start of the frame, and returns its full length. Kernels before 5.18 lack the XDP helper for this, so on
 * those kernels XDP fills the copy with zeros.
 */
static __always_inline __u32 frame_copy(hook_context *context, __u8 *copy)
{
	__u32 length = hook_length(context);
	__u64 some = at_most(length - 1, TRACE_BYTES - 1) + 1;

#ifdef HOOK_XDP
	if (bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_xdp_load_bytes))
		bpf_xdp_load_bytes(context, 0, copy, some);
	else
		__builtin_memset(copy, 0, TRACE_BYTES);
#else
	bpf_skb_load_bytes(context, 0, copy, some);
#endif
	return length;
}

/* If the packet belongs to a deleted TCP flow, copies that flow to scratch->entry. */
static __always_inline bool trace_peek_deleted(struct scratch *scratch, enum direction direction)
{
	const struct flow *flow;
	int id;

	if (is_udp(&scratch->packet) || is_syn(&scratch->packet))
		return false;
	id = flow_find(&scratch->entry, direction, REPLACED);
	flow = id < 0 ? NULL : flow_at(id);
	if (!flow || !was_deleted(flow, flow_word(flow)))
		return false;
	scratch->entry.id = id;
	return record_copy(&scratch->entry, direction, REPLACED, false);
}

/*
 * Fills in the trace's endpoints from the flow whose key is in scratch->entry. Returns false if there is no such flow.
 */
__noinline bool trace_find_flow(struct scratch *scratch, enum direction direction)
{
	struct tracing *tracing = tracing_find();

	if (!scratch || !tracing ||
	    !(record_peek(&scratch->entry, direction, CONFIRMED) ||
	      record_peek(&scratch->entry, direction, HALF_OPEN | SHADOWED) || trace_peek_deleted(scratch, direction)))
		return false;
	ends_from_entry(&tracing->trace.ends, &scratch->entry, flow_proxy(&scratch->entry.flow));
	tracing->trace.direction = direction;
	return true;
}

/* For a packet without a flow, fills in the trace from the matching listener. Returns false if none matches. */
__noinline bool trace_find_listener(struct scratch *scratch)
{
	const struct service *service = scratch ? listener_find(&scratch->packet) : NULL;
	struct tracing *tracing = tracing_find();

	if (!service || !tracing)
		return false;
	ends_from_entry(&tracing->trace.ends, &scratch->entry, service->proxy);
	tracing->trace.direction = DIRECTION_FORWARD;
	return true;
}

/*
 * Finds the packet's flow or listener, and copies its addresses into the trace record. Returns false if there is no
 * match. At the egress hook, only replies can match, because client packets were already traced at ingress.
 */
static __always_inline bool trace_identify(struct scratch *scratch, bool egress)
{
	struct packet *packet = &scratch->packet;

	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_REPLY);
	if (trace_find_flow(scratch, DIRECTION_REPLY) ||
	    (record_read_per_datagram(&scratch->entry, DIRECTION_REPLY) && trace_find_flow(scratch, DIRECTION_REPLY)))
		return true;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_FORWARD);
	return !egress && (trace_find_flow(scratch, DIRECTION_FORWARD) || trace_find_listener(scratch));
}

/* Whether the current packet matches the trace filter. is_handled is true once Weir has processed the packet. */
__noinline bool trace_matches(bool is_handled)
{
	const struct trace_filter *filter = bpf_map_lookup_elem(&trace_filters, &(__u32){ 0 });
	const struct tracing *tracing = tracing_find();
	const struct flow_ends *ends;
	__u32 difference = 0;

	if (!filter || !tracing)
		return false;
	ends = &tracing->trace.ends;
	for (int i = 0; i < 4; i++)
		difference |= (ends->client[i] ^ filter->client[i]) & filter->mask[i];
	if (difference || (filter->family && filter->family != ends->family) ||
	    (filter->proxy != NO_PROXY && filter->proxy != ends->proxy))
		return false;
	/* A new connection has no target until Weir has processed the packet, so skip the target filter until then. */
	return !filter->target_family || (!ends->target_port && !is_handled) ||
	       (same_address(filter->target, ends->target) &&
		(!filter->target_port || filter->target_port == ends->target_port));
}

/*
 * Detects whether the traced packet was counted under "reason", by comparing the counter before and after. This method
 * adds no cost to untraced packets.
 *
 * Call this function twice:
 * 1. Before processing the packet, to save the counter's value.
 * 2. Afterwards, to record "reason" in the trace if the counter has changed.
 */
__noinline bool trace_sample_reason(__u32 reason)
{
	const __u64 *counter = bpf_map_lookup_elem(&verdicts, &(__u32){ reason });
	struct tracing *tracing = tracing_find();
	__u32 *before;

	if (!counter || !tracing)
		return false;
	before = &tracing->verdicts[at_most(reason, REASON_COUNT - 1)];
	if (*before == (__u32)*counter)
		return false;
	*before = *counter;
	if (!is_drop(tracing->trace.reason)) /* never overwrite the reason for a drop */
		tracing->trace.reason = reason;
	return true;
}

__noinline int trace_sample_reasons(void)
{
#pragma clang loop unroll(disable)
	for (__u32 reason = 1; reason < REASON_COUNT; reason++)
		trace_sample_reason(reason);
	return 0;
}

/*
 * If the packet is an ICMP error, replaces its flow key with the key of the packet that it quotes, and returns true. In
 * the XDP program this always returns false, because only the TC program handles ICMP errors.
 */
__noinline bool trace_unquote(hook_context *context, struct scratch *scratch)
{
#ifdef HOOK_XDP
	(void)context;
	(void)scratch;
	return false;
#else
	if (!scratch)
		return false;
	__builtin_memset(&scratch->quote, 0, sizeof(scratch->quote));
	if (!icmp_is_error(context, &scratch->packet) || parse_quote(context, &scratch->packet, &scratch->quote))
		return false;
	scratch->packet.key = scratch->quote.key;
	return true;
#endif
}

/* Stops a trace that has timed out, and returns whether tracing is still on. */
static __always_inline bool trace_is_active(void)
{
	struct settings *settings = (struct settings *)settings_find();

	if ((__s32)(settings->trace_until - jiffies()) < 0)
		settings->trace_until = 0;
	return settings->trace_until;
}

/*
 * Starts tracing a packet, unless the trace filter already rules it out. Overwrites *scratch, so call this before
 * processing the packet.
 */
__noinline bool trace_begin(hook_context *context, struct scratch *scratch, enum trace_hook hook)
{
	struct tracing *tracing = tracing_find();
	const struct settings *settings = settings_find();
	enum step step;

	if (!scratch || !tracing)
		return false;
	tracing->is_active = false;
	if (!trace_is_active())
		return false;
	step = hook_parse(context, scratch, hook == TRACE_EGRESS);
	if ((step != STEP_FIND_CONFIRMED && (step != STEP_ICMP || !trace_unquote(context, scratch))) ||
	    !trace_identify(scratch, hook == TRACE_EGRESS) || !trace_matches(false))
		return false;
	tracing->trace.length_in = 0;
	/*
	 * If the trace rate limit is reached, do not capture the packet. Set is_active anyway, so that trace_end()
	 * counts the packet as omitted.
	 */
	if (!budget_allows(BUDGET_TRACE, TRACES_PER_SECOND, settings))
		return tracing->is_active = true;
	trace_sample_reasons();
	tracing->trace.reason = REASON_NONE;
	tracing->trace.hook = hook;
	tracing->trace.interface = scratch->packet.interface;
	tracing->trace.length_in = frame_copy(context, tracing->trace.in);
	return tracing->is_active = true;
}

/* Completes a packet's trace with the verdict and the rewritten packet, and sends the trace to user space. */
__noinline int trace_end(hook_context *context, struct scratch *scratch, enum trace_verdict verdict)
{
	const struct settings *settings = settings_find();
	struct tracing *tracing = tracing_find();
	struct trace *trace;

	if (!scratch || !tracing || !tracing->is_active)
		return 0;
	tracing->is_active = false;
	trace = &tracing->trace;
	if (scratch->entry.flow.state == FLOW_PER_DATAGRAM) { /* use the target just chosen for this datagram */
		ends_from_entry(&trace->ends, &scratch->entry, flow_proxy(&scratch->entry.flow));
	} else if (trace->direction == DIRECTION_FORWARD) {
		/* Look the flow up again, because the packet may have opened it or changed its target. */
		entry_set_client(&scratch->entry, trace->ends.family, trace->ends.protocol, trace->ends.client,
				 trace->ends.client_port);
		entry_set_vip(&scratch->entry, trace->ends.vip, trace->ends.vip_port);
		entry_locate(&scratch->entry, settings);
		trace_find_flow(scratch, DIRECTION_FORWARD);
	}
	if (!trace_matches(true))
		return 0;
	if (!trace->length_in || !budget_take(BUDGET_TRACE, TRACES_PER_SECOND, settings)) {
		count_omitted(BUDGET_TRACE);
		return 0;
	}
	trace_sample_reasons();
	trace->time = bpf_ktime_get_ns();
	trace->verdict = verdict;
	trace->length_out = verdict == TRACE_DROPPED ? 0 : frame_copy(context, trace->out);
	if (bpf_ringbuf_output(&traces, trace, sizeof(*trace), BPF_RB_NO_WAKEUP))
		count_omitted(BUDGET_TRACE);
	return 0;
}

#ifndef HOOK_XDP
/* Completes the packet's trace at the TC hook if tracing is on. Returns "verdict" unchanged. */
static __always_inline int traced(hook_context *context, struct scratch *scratch, int verdict)
{
	if (is_tracing())
		trace_end(context, scratch,
			  verdict == TC_ACT_REDIRECT ? TRACE_SENT :
			  verdict == TC_ACT_SHOT     ? TRACE_DROPPED :
						       TRACE_PASSED);
	return verdict;
}
#endif

#endif
