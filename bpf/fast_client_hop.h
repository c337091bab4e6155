/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Looks up the next hop to a client in the XDP fast path. A flow caches that hop for only a second, so a connection
 * with pauses needs a lookup for many of its replies.
 */
#ifndef WEIR_FAST_CLIENT_HOP_H
#define WEIR_FAST_CLIENT_HOP_H

#include "fast_lookup.h"
#include "output/next_hop.h"

/*
 * Looks up the next hop from the VIP to the flow's client. Returns false if the kernel has no such hop.
 * "flow" must point into the flow table.
 */
static __always_inline bool find_hop_to_client(struct hop *hop, hook_context *context, const struct packet *packet,
					       const struct flow *flow, const struct settings *settings)
{
	const struct flow_addresses *addresses = (const void *)(flow + 1);
	struct bpf_fib_lookup fib = {};

	fib_begin(&fib, packet, packet->family);
	if (packet->family == FAMILY_V6) {
		__builtin_memcpy(fib.ipv6_src, addresses->vip, sizeof(fib.ipv6_src));
		__builtin_memcpy(fib.ipv6_dst, addresses->client, sizeof(fib.ipv6_dst));
	} else {
		fib.ipv4_src = flow->vip;
		fib.ipv4_dst = flow->client;
	}
	*hop = (struct hop){ .generation = settings->generation };
	if (address_is_loopback(packet->family, fib.ipv6_dst) || fib_lookup(context, &fib) != BPF_FIB_LKUP_RET_SUCCESS)
		return false;
	hop_from_fib(context, hop, &fib, true);
	return true;
}

/*
 * Renews an established flow's cached next hop to its client. Returns false if the hop is still fresh, or if the reply
 * needs the slow path. Does not support translation between IPv4 and IPv6.
 */
__noinline bool refresh_client_hop(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	const struct settings *settings = settings_find();
	const struct packet packet = { .family = family, .interface = context->ingress_ifindex };
	struct flow *flow = flow_at(id);
	union hop_words hop;

	if (!flow || !is_established_without_flags(word) || client_hop_read(&hop, flow, word, settings, jiffies()) ||
	    !find_hop_to_client(&hop.hop, context, &packet, flow, settings) ||
	    !flow_is_unchanged(flow, word, hop.words[0]))
		return false;
	client_hop_store(flow, word, &hop, settings);
	probe_note_reply(flow, settings);
	return true;
}

#endif
