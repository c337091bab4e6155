/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Implements :retries. Until a target has accepted a connection, Weir can send the client's SYN to another
 * target. It does so in two cases:
 *
 * 1. The target does not answer in time (see is_retry_due()). The client's next retransmission of the SYN
 *    then goes to another target.
 * 2. The target refuses with an RST or an ICMP error. If a retry is left, Weir hides the refusal from the
 *    client, and at once sends a cached copy of the SYN to another target (see output/retry.h). If there is
 *    no copy, Weir waits for the client's retransmission.
 *
 * Exception: a listener with SNI routes treats an ICMP error as if the target had not answered.
 *
 * In state FLOW_SYN_SENT, flow.retries holds the number of retries left (top 4 bits) and the last two targets
 * tried (14 bits each).
 */
#ifndef WEIR_FLOW_RETRY_H
#define WEIR_FLOW_RETRY_H

#include "abi/scratch.h"
#include "flow/failure.h"
#include "flow/record.h"

#define TARGET_BITS 14
#define TARGET_MASK ((1 << TARGET_BITS) - 1)
#define RETRIES_SHIFT (2 * TARGET_BITS)

_Static_assert(WEIR_TARGETS <= 1 << TARGET_BITS, "two targets and a count share a word");

static __always_inline __u32 retries_of(const struct flow *flow)
{
	return flow->state == FLOW_SYN_SENT && !(flow->mode & MODE_DSR) && flow->retries >> RETRIES_SHIFT ?
		       flow->retries :
		       0;
}

/* Computes flow.retries for the next attempt: one retry fewer, and the current target marked as tried. */
static __always_inline __u32 retries_after(const struct flow *flow)
{
	__u32 retries = retries_of(flow);

	return retries ? ((retries >> RETRIES_SHIFT) - 1) << RETRIES_SHIFT | (retries & TARGET_MASK) << TARGET_BITS |
				 flow->target :
			 0;
}

static __always_inline bool was_tried(__u32 retries, __u32 target)
{
	return target == (retries & TARGET_MASK) || target == (retries >> TARGET_BITS & TARGET_MASK);
}

/*
 * Whether it is time to try another target for this connection. Weir waits longer if session persistence applies,
 * because the client would lose its session on another target.
 */
static __always_inline bool is_retry_due(const struct scratch *scratch, const struct flow *flow,
					 const struct settings *settings)
{
	bool is_persistent = scratch->service.flags & SERVICE_STORED || scratch->choice.is_by_client;
	bool is_sticky_target = is_persistent && !(flow->retries & TARGET_MASK);
	/* Whether the SYN timeout is long enough to wait for the client's second retransmission, after 3 s. */
	bool has_time = settings->syn_timeout > 3 * settings->hz;
	/*
	 * The time after which a silent target is given up: 0.5 s, or 1.5 s for a client's sticky target. The retry
	 * then happens with the client's next SYN.
	 */
	__u32 timeout = settings->hz / 2 + (is_sticky_target && has_time ? settings->hz : 0);

	if (!retries_of(flow))
		return false;
	if (flow->answered)
		return flow->answered & ANSWERED_REFUSED;
	return elapsed(flow->created, jiffies()) >= timeout && !(is_sticky_target && began_during_move(flow, settings));
}

static __always_inline void note_retried_refusal(struct flow_entry *entry)
{
	if (!(entry->flow.answered & ANSWERED_REFUSED))
		count_flow_handshake(&entry->flow, HANDSHAKE_REFUSED);
	report_failed_flow(entry, FAILURE_REFUSED, REASON_RETRIED);
	entry->flow.answered |= ANSWERED_REFUSED;
	record_write(entry, HALF_OPEN);
}

static __always_inline struct saved_syn *saved_syn_of(const struct flow_entry *entry)
{
	__u32 index = (entry->home.bucket ^ entry->home.tag >> 2) % SAVED_SYNS;

	return bpf_map_lookup_elem(&saved_syns, &index);
}

/*
 * Returns a per-flow seed for the checksum of a saved SYN. Flows share the slots of the SYN cache, so the checksum must
 * also prove which flow the SYN belongs to.
 */
static __always_inline __u32 saved_syn_seed(const struct flow_entry *entry)
{
	return hash_mix(flow_word(&entry->flow) << 16, entry->flow.vip | (__u64)entry->flow.vip_port << 32) >> 32;
}

__noinline int syn_save(hook_context *context, struct packet *packet, struct flow_entry *entry)
{
	struct saved_syn *saved = entry ? saved_syn_of(entry) : NULL;
	const struct tcphdr *tcp = packet ? tcp_header(context, packet) : NULL;
	const __u32 *macs = packet_at(context, 0, sizeof(saved->macs)), *words = (const void *)tcp;
	const void *end = packet_pointer(context, data_end);
	__u32 sum, length;

	if (!saved || !tcp || !macs)
		return 0;
	sum = saved_syn_seed(entry) + (saved->interface = packet->interface);
	length = tcp->doff;
#pragma unroll
	for (int i = 0; i < 3; i++)
		sum += saved->macs[i] = macs[i];
	for (__u32 i = 0; i < SYN_WORDS; i++) {
		const __u32 *word = words + i;

		/* Keep clang from recomputing "word" after the bounds check, or the verifier rejects the read. */
		barrier_var(word);
		if (i >= length || (const void *)(word + 1) > end)
			break;
		sum += saved->header[i] = *word;
	}
	saved->sum = sum;
	return 0;
}

#endif
