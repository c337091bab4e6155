/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Finds the next hop in the kernel's routing table, caches it, and notes obstacles on the way. */
#ifndef WEIR_FORWARD_H
#define WEIR_FORWARD_H

#include "link.h"
#include "table.h"

#define ADDRESS_FAMILY_INET 2
#define ADDRESS_FAMILY_INET6 10

static __always_inline void hop_to_stack(struct hop *hop, __u16 reason)
{
	hop->interface = HOP_STACK;
	hop->mtu = reason;
}

/* The kernel has one answer for "nowhere" and for "here". */
static __always_inline __u16 hop_refusal(long result, const struct bpf_fib_lookup *fib, __u8 family)
{
	switch (result) {
	case BPF_FIB_LKUP_RET_NOT_FWDED:
		return is_own_address(family, fib->ipv6_dst) ? REASON_LOCAL_TARGET : REASON_NO_ROUTE;
	case BPF_FIB_LKUP_RET_FWD_DISABLED:
		return REASON_FORWARDING_OFF;
	case BPF_FIB_LKUP_RET_UNSUPP_LWT:
		return REASON_NOT_REDIRECTABLE;
	case BPF_FIB_LKUP_RET_FRAG_NEEDED:
		return REASON_MTU_EXCEEDED;
	default:
		return REASON_NO_ROUTE;
	}
}

/* The MTU of an interface; 0 if it does not exist, so that every packet is too large. */
static __always_inline __u16 interface_mtu(hook_context *context, __u32 interface)
{
	__u32 mtu = 0;

	if (!interface || bpf_check_mtu(context, interface, &mtu, 0, 0) < 0)
		return 0;
	return mtu > 0xffff ? 0xffff : mtu;
}

/* The routing table does not look up link-local addresses. Their zone names the interface. */
static __always_inline void hop_to_link(hook_context *context, __u32 index, struct hop *hop)
{
	const struct target *target = bpf_map_lookup_elem(&targets, &index);

	hop->interface = HOP_LINK;
	hop->mtu = interface_mtu(context, target ? target->interface : 0);
}

static __always_inline bool is_mac(const __u8 *mac)
{
	return mac[0] | mac[1] | mac[2] | mac[3] | mac[4] | mac[5];
}

/* Stores the result of the routing table. Kernels before March 2023 report success also for a neighbour without a MAC. */
static __always_inline void hop_take(hook_context *context, struct hop *hop, const struct bpf_fib_lookup *fib,
				     bool is_resolved)
{
	hop->interface = fib->ifindex | (link_is(fib->ifindex, LINK_REDIRECT) ? 0 : HOP_BY_TC);
	if (is_resolved && is_mac(fib->dmac)) {
		hop->mtu = fib->mtu_result;
		__builtin_memcpy(hop->destination_mac, fib->dmac, sizeof(hop->destination_mac));
		__builtin_memcpy(hop->source_mac, fib->smac, sizeof(hop->source_mac));
		return;
	}
	hop->interface |= HOP_NO_NEIGHBOUR;
	hop->mtu = interface_mtu(context, fib->ifindex);
	hop->generation--; /* never fresh: the next packet asks again */
}

/* The question for the way of this packet once the flow has translated it. */
static __always_inline void hop_ask(const struct packet *packet, const struct rewrite *rewrite,
				    struct bpf_fib_lookup *fib)
{
	fib->tot_len = 1; /* tells the path's MTU, and refuses nothing for it */
	fib->ifindex = link_owner(packet->interface);
	fib->family = packet->family == FAMILY_V4 ? ADDRESS_FAMILY_INET : ADDRESS_FAMILY_INET6;
	if (rewrite->direction == DIRECTION_FORWARD) {
		__builtin_memcpy(fib->ipv6_src, packet->key.source, sizeof(fib->ipv6_src));
		__builtin_memcpy(fib->ipv6_dst, rewrite->address, sizeof(fib->ipv6_dst));
	} else {
		__builtin_memcpy(fib->ipv6_src, rewrite->address, sizeof(fib->ipv6_src));
		__builtin_memcpy(fib->ipv6_dst, packet->key.destination, sizeof(fib->ipv6_dst));
	}
}

/*
 * Asks the kernel for that way. A global function: the verifier looks at it once, and its stack is free again when the rest
 * goes on.
 */
__noinline int hop_find(hook_context *context, struct packet *packet, struct rewrite *rewrite, struct hop *hop)
{
	struct bpf_fib_lookup fib = {};
	const struct settings *settings = settings_find();
	long result;

	if (!packet || !rewrite || !hop || !settings)
		return 0;
	__builtin_memset(hop, 0, sizeof(*hop));
	hop->generation = settings->generation;
	hop_ask(packet, rewrite, &fib);
	if (rewrite->direction == DIRECTION_FORWARD && address_is_link_local(packet->family, rewrite->address)) {
		hop_to_link(context, rewrite->target, hop);
		return 0;
	}
	/* On the loopback interface the kernel's answer would be the same for both. */
	if (address_is_loopback(packet->family, fib.ipv6_dst) ||
	    (packet->interface == LOOPBACK_INTERFACE && is_own_address(packet->family, fib.ipv6_dst))) {
		hop_to_stack(hop, REASON_LOCAL_TARGET);
		return 0;
	}
	result = bpf_fib_lookup(context, &fib, sizeof(fib), 0);
	if (result < 0)
		return 0; /* stays HOP_UNRESOLVED */
	if (result == BPF_FIB_LKUP_RET_SUCCESS || result == BPF_FIB_LKUP_RET_NO_NEIGH)
		hop_take(context, hop, &fib, result == BPF_FIB_LKUP_RET_SUCCESS);
	else
		hop_to_stack(hop, hop_refusal(result, &fib, packet->family));
	return 0;
}

/* Whether the way need not be asked for again: the routes are the same, and the neighbour is known. */
static __always_inline bool hop_is_fresh(const struct hop *hop, const struct settings *settings)
{
	return hop->interface != HOP_UNRESOLVED && hop->generation == (__u16)settings->generation;
}

#define HOP_BUSY 0xfffffffdu /* as hop.interface: another CPU writes it */

/* When a hop was asked for, in 32 jiffies. */
static __always_inline __u16 hop_moment(__u32 now)
{
	return now >> 5;
}

/*
 * Copies the way to a flow's client, which any CPU may write meanwhile. False if that has to be asked for, again once a second. Whoever
 * writes it changes "asked" between the interface and the rest: so if that is the same before and after, the rest belongs together.
 */
static __always_inline bool hop_read(const struct flow *flow, struct hop *hop, const struct settings *settings,
				     __u32 now)
{
	__u16 asked = *(const volatile __u16 *)&flow->asked;
	const struct hop *from = after(asked, &flow->hop);
	const __u16 *again;

	hop->interface = *(const volatile __u32 *)&from->interface;
	from = after(hop->interface, from);
	barrier();
	*hop = (struct hop){ .interface = hop->interface, .mtu = from->mtu, .generation = from->generation };
	__builtin_memcpy(hop->destination_mac, from->destination_mac, 2 * ETH_ALEN);
	barrier();
	again = after(hop->destination_mac[0] + hop->destination_mac[4] + hop->source_mac[2] + hop->mtu, &flow->asked);
	return hop->interface != HOP_BUSY && hop_is_fresh(hop, settings) && *(const volatile __u16 *)again == asked &&
	       (__u16)(hop_moment(now) - asked) <= settings->hz >> 5;
}

/* word: the first one of the flow whose client this is the way to. */
static __always_inline void hop_store(struct flow *flow, __u64 word, const struct hop *hop, __u32 now)
{
	__u32 before = *(volatile __u32 *)&flow->hop.interface;
	__u16 moment = hop_moment(now);

	if (before == HOP_BUSY || __sync_val_compare_and_swap(&flow->hop.interface, before, HOP_BUSY) != before)
		return;
	flow->asked = moment == flow->asked ? moment - 1 : moment;
	/* Keeps the stores in their order. An addition whose result is not used would not, on arm64. */
	__sync_lock_test_and_set(&flow->hop.interface, HOP_BUSY);
	__builtin_memcpy(flow->hop.destination_mac, hop->destination_mac, 2 * ETH_ALEN);
	flow->hop.mtu = hop->mtu;
	flow->hop.generation = hop->generation;
	__sync_lock_test_and_set(&flow->hop.interface, hop->interface);
	if (!flow_stays(flow, word, 0))
		flow->hop.interface = HOP_UNRESOLVED;
}

/*
 * Gives a rewrite its hop. The way to a target is shared by its flows and asked for once a second, so that a SYN flood does not pay
 * for it; a refusal may be about the interface that a packet came in by. The way to a client is its flow's own.
 */
static __always_inline void route(hook_context *context, struct packet *packet, struct rewrite *rewrite,
				  struct flow *flow, const struct settings *settings, __u32 now)
{
	struct target_counters *shared = NULL;
	__u32 target =
		rewrite->target; /* a copy: kernels before 6.2 take no map key from a global function's argument */
	__u64 word = flow ? flow_word(flow) : 0;
	struct hop hop = {}; /* kernels before 6.3 let a global function have no memory that was never written */

	if (rewrite->direction == DIRECTION_FORWARD) {
		shared = counters_of(target);
		if (shared && hop_is_fresh(&shared->hop, settings) && now - shared->asked < settings->hz &&
		    (shared->hop.interface != HOP_STACK || shared->from == packet->interface)) {
			rewrite->hop = shared->hop;
			return;
		}
	} else if (flow && hop_read(flow, &hop, settings, now)) {
		rewrite->hop = hop;
		return;
	}
	hop_find(context, packet, rewrite, &hop);
	rewrite->hop = hop;
	if (shared) {
		shared->hop = hop;
		shared->asked = now;
		shared->from = packet->interface;
	} else if (flow) {
		hop_store(flow, word, &hop, now);
	}
}

#endif
