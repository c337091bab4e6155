/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Predicts what would happen to a connection, for "weir explain". This code calls the same functions as the packet
 * pipeline, except those with side effects: inserting a flow, taking a rate limit token, advancing round robin or
 * updating counters.
 */
#ifndef WEIR_EXPLAIN_H
#define WEIR_EXPLAIN_H

#include "confirmed.h"
#include "flow/failure.h"
#include "open_flow.h"
#include "output/send.h"

#define SYN_BYTES 60

static __always_inline struct question *question_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&questions, &zero);
}

/* Simulates the first packet of the connection that "weir explain" asks about. */
static __always_inline void packet_from_question(struct packet *packet, const struct question *question)
{
	*packet = (struct packet){
		.key.source_port = question->ends.client_port,
		.key.destination_port = question->ends.vip_port,
		.key.protocol = question->ends.protocol,
		.bytes = SYN_BYTES,
		.interface = question->interface,
		.network = ETH_HLEN,
		.transport = ETH_HLEN + sizeof(struct iphdr),
		.family = question->ends.family,
		.tcp_flags = question->ends.protocol == IPPROTO_TCP ? TCP_SYN : 0,
		.ttl = 64,
	};
	__builtin_memcpy(packet->key.source, question->ends.client, sizeof(packet->key.source));
	__builtin_memcpy(packet->key.destination, question->ends.vip, sizeof(packet->key.destination));
}

/*
 * Copies the packet's listener to scratch->service. If the server name matches an SNI route, the copy gets that route's
 * group of targets. Returns false if there is no listener.
 */
__noinline bool explain_listener(struct scratch *scratch)
{
	const struct service *service = scratch ? listener_find(&scratch->packet) : NULL;
	struct question *question = question_find();
	const struct route *route;

	if (!service || !question)
		return false;
	scratch->service = *service;
	question->ends.proxy = question->name.proxy = question->wildcard.proxy = service->proxy;
	if (!mode_proxies_listener(service))
		return true;
	route = bpf_map_lookup_elem(&sni_routes, &question->name);
	question->named = route ? 1 : 2;
	route = route ?: bpf_map_lookup_elem(&sni_routes, &question->wildcard);
	if (!route) {
		question->named = 0;
		return true;
	}
	scratch->service.group = route->group;
	scratch->service.flags = (service->flags & ~(SERVICE_ROUTES | SERVICE_PERSISTENT)) | route->flags;
	return true;
}

static __always_inline enum choice_by choice_of(struct scratch *scratch)
{
	struct choice choice = scratch->choice;

	if (scratch->service.flags & SERVICE_STORED &&
	    persistent_target(&scratch->packet, &scratch->service, &choice) >= 0)
		return BY_STORED;
	if (scratch->choice.is_by_client)
		return BY_CLIENT;
	if (scratch->service.flags & SERVICE_PER_DATAGRAM &&
	    !(scratch->choice.has_turn && scratch->service.flags & SERVICE_ROUND_ROBIN))
		return BY_DATAGRAM;
	return scratch->service.flags & SERVICE_LEAST ? BY_LOAD : scratch->choice.has_turn ? BY_TURN : BY_HASH;
}

/* Selects the target as open_flow() would, but without side effects. */
__noinline enum reason explain_target(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct question *question = question_find();
	enum reason reason;

	if (!scratch || !question)
		return REASON_NO_TARGET;
	reason = assign_target(scratch) ?: flow_begin(context, scratch, settings);
	if (reason)
		return reason;
	question->choice = choice_of(scratch);
	question->group_offset = scratch->choice.slice.offset;
	question->group_size = scratch->choice.slice.size;
	return REASON_NONE;
}

__noinline enum reason explain_limits(struct scratch *scratch)
{
	const struct settings *settings = settings_find();

	if (!scratch)
		return REASON_NONE;
	if (settings->flags & SETTINGS_LIMIT_SOURCES && limit_applies(true, &scratch->entry, settings) &&
	    !limit_source(&scratch->entry, settings, LIMIT_PEEK))
		return REASON_SOURCE_LIMITED;
	if (settings->flags & SETTINGS_LIMIT_TARGETS && limit_applies(false, &scratch->entry, settings) &&
	    !limit_target(scratch->entry.flow.target, settings, LIMIT_PEEK))
		return REASON_TARGET_LIMITED;
	return REASON_NONE;
}

/*
 * Looks up the next hop to the target. Returns the reason why a packet could not be redirected there, or REASON_NONE.
 */
__noinline enum reason explain_hop(hook_context *context, struct scratch *scratch)
{
	struct question *question = question_find();
	struct bpf_fib_lookup fib = {};
	long result;

	if (!scratch || !question)
		return REASON_NONE;
	fib_parameters(&fib, &scratch->packet, &scratch->rewrite);
	result = fib_lookup(context, &fib);
	if (result == BPF_FIB_LKUP_RET_SUCCESS || result == BPF_FIB_LKUP_RET_NO_NEIGH) {
		question->hop_interface = fib.ifindex;
		question->next_hop_family = fib.family == ADDRESS_FAMILY_INET ? FAMILY_V4 : FAMILY_V6;
		__builtin_memcpy(question->next_hop, fib.ipv6_dst, sizeof(question->next_hop));
	}
	return obstacle_of(context, &scratch->packet, &scratch->rewrite);
}

__noinline bool assign_unless_in_conflict(struct scratch *scratch, __u32 index)
{
	return scratch && !assignment_conflicts(scratch, index);
}

/*
 * Predicts whether a new flow would conflict with an existing flow, and if so, which other target it would get. Two
 * flows conflict if their replies would have the same addresses and ports.
 */
__noinline enum reason explain_conflict(struct scratch *scratch)
{
	__u32 chosen = scratch ? scratch->entry.flow.target : 0;

	if (!scratch || assign_unless_in_conflict(scratch, chosen))
		return REASON_NONE;
#pragma clang loop unroll(disable)
	for (int i = 0; i < OTHER_SLOTS; i++) {
		int other = nth_other_target(&scratch->choice, i);

		if (other >= 0 && assign_unless_in_conflict(scratch, other))
			return REASON_NONE;
	}
	assign_unless_in_conflict(scratch, chosen);
	return REASON_REPLY_TAKEN;
}

static __always_inline enum reason explain_new(hook_context *context, struct scratch *scratch,
					       const struct question *question)
{
	enum reason reason;

	if (!explain_listener(scratch))
		return REASON_NOT_SERVICE;
	reason = explain_target(context, scratch);
	if (reason != REASON_DENIED && mode_proxies_listener(&scratch->service) &&
	    scratch->service.flags & SERVICE_REJECT_UNNAMED && !question->name.name[0])
		return REASON_HELLO_REJECTED;
	reason = reason ?: explain_conflict(scratch) ?: explain_limits(scratch);
	return reason ?: mode_finds_source(scratch) ? REASON_NONE : REASON_NO_SOURCE_PORT;
}

/*
 * Whether the flow in scratch->entry has ended. A TCP flow ends when its connection closes. A UDP flow ends when its
 * target goes out of service.
 */
__noinline bool explain_has_ended(struct scratch *scratch)
{
	const struct flow *flow = scratch ? &scratch->entry.flow : NULL;

	if (!scratch || !is_in(CONFIRMED, flow->state))
		return false;
	if (is_udp(&scratch->packet))
		return !may_serve(&scratch->packet, flow->target, SERVES_DATAGRAMS);
	return !is_open(flow, flow_word(flow)) || is_closed_unseen(flow, flow_word(flow));
}

/*
 * Whether the client's next connection would reuse the existing flow record in scratch->entry. This predicts the
 * decision of track_syn().
 */
__noinline bool explain_is_reused(struct scratch *scratch)
{
	struct service *service = scratch ? listener_find(&scratch->packet) : NULL;
	bool is_stale;

	if (!scratch || is_udp(&scratch->packet) || mode_proxies_listener(service))
		return false;
	is_stale = is_past_timeout(&scratch->entry.flow);
	return !syn_replaces(&scratch->entry.flow, is_stale) && !is_denied(&scratch->packet, service) &&
	       !syn_opens_second_flow(&scratch->packet, &scratch->entry.flow, service, is_stale);
}

static __always_inline void explain(hook_context *context, struct scratch *scratch, struct question *question)
{
	struct flow_entry *entry = &scratch->entry;
	struct flow *flow = &entry->flow;
	bool is_new = true;

	packet_from_question(&scratch->packet, question);
	entry_from_key(entry, scratch->packet.family, &scratch->packet.key, DIRECTION_FORWARD);
	if (record_peek(entry, DIRECTION_FORWARD, CONFIRMED) ||
	    record_peek(entry, DIRECTION_FORWARD, HALF_OPEN | SHADOWED)) {
		question->ends.proxy = flow_proxy(flow);
		question->state = flow->state;
		question->is_over = explain_has_ended(scratch);
		question->owner = flow->state == FLOW_SHADOWED ? flow->owner : 0;
		question->age = elapsed(flow->created, jiffies());
		question->idle = elapsed(flow->seen, jiffies());
		is_new = question->is_over && !explain_is_reused(scratch);
	}
	if (is_new) {
		question->ends.proxy = NO_PROXY;
		__builtin_memset(entry, 0, sizeof(*entry));
		entry_from_key(entry, scratch->packet.family, &scratch->packet.key, DIRECTION_FORWARD);
		question->reason = explain_new(context, scratch, question);
	} else {
		question->choice = BY_RECORD;
		question->source_port = flow->source_port;
	}
	ends_from_entry(&question->ends, entry, question->ends.proxy);
	if (question->reason)
		return;
	question->mode = flow->mode;
	if (mode_translates_source(flow))
		source_address(question->source, flow, entry->addresses.vip, 4);
	mode_rewrite_entry(scratch, DIRECTION_FORWARD);
	hop_lookup(context, scratch);
	question->reason = explain_hop(context, scratch);
}

#endif
