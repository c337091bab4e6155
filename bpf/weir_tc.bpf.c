/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The data path at TC, where packets may be split later (GSO) and have incomplete checksums; the kernel's own checksum
 * functions handle both. Ingress handles all packets that XDP did not send. Egress translates replies that the kernel's stack
 * sends: from local targets, or because only the stack can send them. Packets that are not ours, or that the stack will
 * forward, continue to the next program on the interface (TC_ACT_UNSPEC).
 */
#include "tc.h"

#define hook_reject reject

#include "pipeline.h"
#include "wait.h"
#include "icmp.h"

/* arm64 can jump from a program that has functions since 6.0, which has brought this helper too. */
static __always_inline int jump_to_hello(hook_context *context, bool egress)
{
	struct scratch *new = scratch_find();

	if (new && (bpf_core_type_exists(struct cpuinfo_x86) ||
		    bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_tcp_raw_gen_syncookie_ipv4))) {
		new->egress = egress;
		bpf_tail_call(context, &hello_program, 0);
	}
	return refuse(REASON_HELLO_DROPPED);
}

/* The kernel knows one MAC of an interface; there may be more, as with VRRP. */
__noinline int is_for_others(hook_context *context)
{
	const void *frame;

	if (context->pkt_type != PACKET_TO_OTHERS)
		return false;
	frame = packet_at(context, 0, sizeof(__u64));
	return frame && !is_known_station(station_of(frame, context->ifindex));
}

static __always_inline int balance_parsed(hook_context *context, struct packet *packet, bool egress)
{
	if (packet->key.protocol != IPPROTO_TCP && packet->key.protocol != IPPROTO_UDP)
		return translate_icmp(context, packet);
	if (packet->flags & PACKET_FIRST_FRAGMENT)
		fragment_remember(packet, bpf_jiffies64());
	if (packet->flags & PACKET_LATER_FRAGMENT && fragment_recall(packet))
		return egress ? refuse(REASON_FRAGMENT_UNKNOWN) : wait_begin(context, packet);
	return balance(context, packet, egress);
}

static __always_inline int balance_skb(hook_context *context, bool egress)
{
	struct packet packet = packet_of(context, egress);
	int reason, verdict;

	linearize(context);
	if (!egress && is_for_others(context)) {
		count_reason(REASON_OTHER_STATION);
		return TC_ACT_UNSPEC;
	}
	reason = parse(context, &packet);
	if (is_from_nowhere(&packet) || is_buried(context, &packet, reason))
		return refuse(REASON_LOOPBACK);
	verdict = reason ? refuse(reason) : balance_parsed(context, &packet, egress);
	return verdict == HOOK_TO_HELLO ? jump_to_hello(context, egress) : guard_passing(context, &packet, verdict);
}

/* What deliver() sent to the loopback interface is translated already. */
SEC("tc")
int weir_ingress(struct __sk_buff *context)
{
	return context->ifindex == LOOPBACK_INTERFACE && is_sent(context) ? TC_ACT_UNSPEC : balance_skb(context, false);
}

/* Where the interface ends by which fragments wait: see wait.h. */
SEC("tc")
int weir_wait(struct __sk_buff *context)
{
	struct packet packet = { .interface = context->ifindex };

	linearize(context);
	return parse(context, &packet) || !(packet.flags & PACKET_LATER_FRAGMENT) ? TC_ACT_SHOT :
										    wait_on(context, &packet);
}

SEC("tc")
int weir_egress(struct __sk_buff *context)
{
	return is_sent(context) ? TC_ACT_UNSPEC : balance_skb(context, true);
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
