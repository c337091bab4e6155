// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * The TC programs. Ingress handles the packets that XDP passed on. Egress translates replies that come from this host's
 * network stack.
 *
 * The two hooks share most of their code. So that the kernel verifies this code only once, weir_ingress contains the
 * pipelines of both hooks. weir_egress only marks its packet as outgoing and tail-calls weir_ingress, because a TC
 * program cannot find out at which hook it runs.
 */
#include "announced_address.h"
#include "balance.h"
#include "explain.h"
#include "flow/late_replica.h"
#include "hook/tc.h"
#include "icmp_error.h"
#include "output/check.h"
#include "output/fragment_queue.h"
#include "output/reject.h"
#include "output/retry.h"
#include "peer_translated.h"
#include "proxy/handshake.h"
#include "select/rejection.h"
#include "trace.h"
#include "two_masters.h"
#include "unknown_reply.h"

/* The value of PACKET_OTHERHOST. Including <linux/if_packet.h> would pull in the C library. */
#define PACKET_TO_OTHER_HOST 3

/*
 * Whether the frame is addressed to another host. The kernel's pkt_type is not enough, because it considers only the
 * interface's primary MAC. This host can have further MACs, such as a VRRP virtual MAC.
 */
static __always_inline bool is_for_other_host(hook_context *context)
{
	const void *frame;

	if (context->pkt_type != PACKET_TO_OTHER_HOST)
		return false;
	frame = packet_at(context, 0, sizeof(__u64));
	return frame && !is_local_mac(local_mac_key(frame, context->ifindex));
}

__noinline enum step tc_parse(hook_context *context, struct scratch *scratch, bool egress)
{
	struct packet *packet;
	enum reason reason;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	tc_begin(context, packet, egress);
	if (!egress && is_for_other_host(context))
		return refuse(scratch, REASON_OTHER_STATION);
	reason = parse(context, packet);
	if (is_loopback_martian(packet) || (reason && has_excess_priority_tags(context, packet, reason)))
		return refuse(scratch, REASON_LOOPBACK);
	if (reason)
		return refuse(scratch, reason);
	if (packet->key.protocol != IPPROTO_TCP && !is_udp(packet))
		return STEP_ICMP;
	if (packet->flags & PACKET_FIRST_FRAGMENT)
		fragment_store_ports(packet);
	if (packet->flags & PACKET_LATER_FRAGMENT && fragment_load_ports(packet))
		return STEP_HOLD_FRAGMENT;
	return STEP_FIND_CONFIRMED;
}

static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress)
{
	return tc_parse(context, scratch, egress);
}

/* Tail-calls weir_hello, the SNI routing program. Drops the packet if the tail call is not possible. */
static __always_inline int hand_over(hook_context *context)
{
	/*
	 * Before Linux 6.0, arm64 cannot make tail calls from a program that has BPF subprograms. Detect 6.0 by a
	 * helper that was added in that version.
	 */
	if (is_x86() || bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_tcp_raw_gen_syncookie_ipv4))
		bpf_tail_call(context, &hello_program, 0);
	return drop(REASON_HELLO_DROPPED);
}

static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress)
{
	if (step == STEP_HAND_OVER)
		return hand_over(context);
	if (step == STEP_FRAGMENT && !egress)
		return fragment_packet(context, scratch);
	if (step == STEP_HOLD_SEGMENT)
		return segment_hold(context);
	if (step == STEP_HOLD_FRAGMENT) {
		if (!egress && fragment_hold(context, &scratch->packet))
			return TC_ACT_REDIRECT;
		step = refuse(scratch, REASON_FRAGMENT_UNKNOWN);
	}
	if (step == STEP_ICMP) {
		step = egress ? icmp_find_at_egress(context, scratch) : icmp_find_at_ingress(context, scratch);
		if (step == STEP_TRANSLATE)
			step = icmp_translate(context, scratch);
	} else if (!egress && step == STEP_REFUSE && scratch->reason == REASON_NOT_SERVICE &&
		   find_translated_reply(context, scratch)) {
		step = hook_translate(context, scratch);
	} else if (!egress && step == STEP_REFUSE && scratch->reason == REASON_NOT_SERVICE &&
		   is_translated_for_this_host(context, scratch)) {
		count_reason(REASON_LOCAL_TARGET);
		return send_to_loopback(context);
	}
	if (step == STEP_SEND)
		return hook_send(context, scratch);
	if (step == STEP_RETRY)
		return retry_syn(context, scratch);
	if (step == STEP_REFUSE && scratch->reason == REASON_NOT_SERVICE)
		step = check_translate(context, scratch);
	if (step != STEP_REFUSE)
		/* TC_ACT_UNSPEC lets the next TC program on this interface see the packet. */
		return TC_ACT_UNSPEC;
	if (scratch->reason == REASON_NOT_IP || scratch->reason == REASON_PROTOCOL) {
		if (egress)
			note_announced_address(context, &scratch->packet);
		if (is_left_to_other_master(context, &scratch->packet))
			return drop(REASON_OTHER_MASTER);
	}
	/*
	 * Keep one client's tiny path MTU from slowing down other clients. A target caches one MTU per address, and in
	 * full NAT many clients share an address. So if the MTU is below SHARED_MTU_MIN, drop the oversized reply
	 * without sending the target an ICMP error.
	 */
	if (scratch->reason == REASON_TOO_BIG &&
	    !mode_may_report_mtu(&scratch->rewrite, scratch->rewrite.direction == DIRECTION_REPLY,
				 scratch->rewrite.hop.mtu))
		return drop(REASON_TOO_BIG);
	if (scratch->reason == REASON_CONNECTION_UNKNOWN)
		wait_for_replica(scratch);
	if (!egress && may_be_unknown_reply(scratch))
		note_unknown_reply(context, &scratch->packet);
	if (!egress && is_drop(scratch->reason) && is_rejected(&scratch->packet, scratch->reason))
		return reject(context, scratch);
	return tc_refuse(context, scratch);
}

static __always_inline bool hook_proxies_handshakes(void)
{
	return false;
}

static __always_inline bool hook_made_syn(void)
{
	return false;
}

static __always_inline const struct route *hook_route(void)
{
	return NULL;
}

static __always_inline __u32 *egress_flag_find(void)
{
	return bpf_map_lookup_elem(&egress_flag, &(__u32){ 0 });
}

static __always_inline int handle_egress(hook_context *context, struct scratch *scratch)
{
	if (is_tracing())
		trace_begin(context, scratch, TRACE_EGRESS);
	return traced(context, scratch, balance(context, scratch, true));
}

SEC("tc")
int weir_ingress(struct __sk_buff *context)
{
	struct scratch *scratch = scratch_find();
	__u32 *is_egress = egress_flag_find();

	if (!scratch || !is_egress)
		return TC_ACT_UNSPEC;
	if (*is_egress) {
		*is_egress = false;
		return handle_egress(context, scratch);
	}
	/* Skip packets from send_to_loopback(), because they are already translated. */
	if (context->ifindex == LOOPBACK_INTERFACE && is_sent(context))
		return TC_ACT_UNSPEC;
	if (is_being_split(context) && !cut_next_fragment(context))
		return drop(REASON_REWRITE_FAILED);
	if (is_tracing())
		trace_begin(context, scratch, TRACE_INGRESS);
	return traced(context, scratch, balance(context, scratch, false));
}

/*
 * Handles packets that must wait, such as early IP fragments. A BPF program cannot store a packet, so these packets
 * circulate through a veth pair. This program runs at the pair's receiving end; see output/fragment_queue.h.
 */
SEC("tc")
int weir_wait(struct __sk_buff *context)
{
	struct scratch *scratch = scratch_find();

	if (!scratch)
		return TC_ACT_SHOT;
	tc_begin(context, &scratch->packet, false);
	return parse_any(context, &scratch->packet) ? TC_ACT_SHOT : queue_poll(context, scratch);
}

SEC("tc")
int weir_egress(struct __sk_buff *context)
{
	__u32 *is_egress = is_sent(context) ? NULL : egress_flag_find();

	if (!is_egress)
		return TC_ACT_UNSPEC;
	*is_egress = true;
	bpf_tail_call(context, &tc_program, 0);
	/* The kernel empties tc_program if its pin is removed. Dropping here would cut this host off the network. */
	*is_egress = false;
	return TC_ACT_UNSPEC;
}

/* Answers "weir explain". User space writes a struct question, and then runs this program with an empty frame. */
SEC("tc")
int weir_explain(struct __sk_buff *context)
{
	struct scratch *scratch = bpf_map_lookup_elem(&explain_scratch, &(__u32){ 0 });
	struct question *question = question_find();

	if (scratch && question)
		explain(context, scratch, question);
	return 0;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
