/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Connections to listeners with SNI routes, until they have their target: read bind.h first. The programs of weir_tc.bpf.c jump here with
 * their packets. It is at TC because one packet has to become several, which XDP cannot do; and it is an object of its own, so that hosts
 * without SNI routes neither verify it nor have its tables.
 */
#define HOOK_BINDS 1

#include "hello_maps.h"
#include "packet.h"

/* Whether the packet is the SYN that bind_call() has made. */
static __always_inline bool hook_calls(void)
{
	const struct hello_scratch *work = hello_scratch_find();

	return work && work->calling;
}

/* The SNI route of that SYN. */
static __always_inline const struct route *hook_route(void)
{
	const struct hello_scratch *work = hello_scratch_find();

	return work && work->routed ? &work->route : NULL;
}

#include "tc.h"
#include "bind_client.h"
#include "bind_target.h"

/* A connection that no table has cannot go on, unless it is just being confirmed on another CPU, or copied from earlier maps. */
static __always_inline bool may_turn_up(const struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = scratch_find();

	if (!settings || !new || is_resting(settings, now))
		return true;
	entry_describe(&new->entry, packet->family, &packet->key, BY_VIP);
	return flow_find(&new->entry, BY_VIP, CONFIRMED | HALF_OPEN | SHADOWED, now) >= 0;
}

__noinline int hook_reject(hook_context *context, struct packet *packet, __u32 reason)
{
	struct hello_scratch *work = hello_scratch_find();
	struct hello *hello;

	if (!packet || !work)
		return refuse(reason);
	if (reason == REASON_CONNECTION_UNKNOWN && may_turn_up(packet, bpf_jiffies64()))
		return refuse(REASON_HELLO_DROPPED);
	if (!work->calling)
		return reject(context, packet, reason);
	if (!set_lock(work->hash))
		return refuse(reason);
	hello = hello_at(work->hash, hello_find(&packet->key, work->hash));
	if (hello)
		hello_end(hello, HELLO_ABANDONED);
	set_unlock(work->hash);
	return bind_reset(context, packet, work, REASON_REJECTED);
}

#include "pipeline.h"

enum sender {
	SENDER_OTHER, /* its flow was confirmed meanwhile */
	SENDER_CLIENT,
	SENDER_TARGET,
};

/* Fills the scratch memories with what is known of a packet's connection. */
__noinline int sender_find(struct packet *packet, __u32 now)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *new = scratch_find();
	const struct service *service;

	if (!packet || !work || !new)
		return SENDER_OTHER;
	entry_describe(&new->entry, packet->family, &packet->key, BY_TARGET);
	if (from_target_port(&packet->key) && record_read(&new->entry, BY_TARGET | QUOTED, HALF_OPEN, now)) {
		key_reverse(&work->arrival.key, &packet->key);
		__builtin_memcpy(work->arrival.key.destination, new->entry.addresses.vip,
				 sizeof(packet->key.destination));
		work->arrival.key.destination_port = new->entry.flow.vip_port;
		return is_binding(&new->entry.flow) ? SENDER_TARGET : SENDER_OTHER;
	}
	if (packet->egress)
		return SENDER_OTHER;
	entry_describe(&new->entry, packet->family, &packet->key, BY_VIP);
	service = service_find(packet);
	work->has_sni = service && service->flags & SERVICE_SNI;
	work->proxy = service ? service->proxy : 0;
	work->arrival.key = packet->key;
	return SENDER_CLIENT;
}

static __always_inline int bind(hook_context *context, struct packet *packet, struct hello_scratch *work,
				struct scratch *new)
{
	__u32 now = bpf_jiffies64();
	int sender, verdict;

	if (packet->flags & PACKET_LATER_FRAGMENT)
		return fragment_recall(packet) ? refuse(REASON_HELLO_DROPPED) : BIND_ON;
	sender = sender_find(packet, now);
	if (sender == SENDER_OTHER)
		return BIND_ON;
	if (!segment_read(context, packet, &work->in))
		return refuse(REASON_HELLO_DROPPED);
	if (sender == SENDER_CLIENT && is_opening(packet)) {
		if (work->has_sni)
			return bind_greet(context, packet, now);
		half_open_mark(&new->entry, FLOW_NONE, now); /* a spliced one, from when the listener had SNI routes */
		return BIND_ON;
	}
	work->hash = ends_hash(&work->arrival.key, 0);
	if (!set_lock(work->hash))
		return refuse(REASON_HELLO_DROPPED);
	verdict = sender == SENDER_CLIENT ? bind_client(context, packet, work, new, now) :
					    bind_target(context, packet, work, new, now);
	set_unlock(work->hash);
	return verdict;
}

/* A global function: the verifier looks at it once. */
__noinline int packet_read(hook_context *context, struct packet *packet, __u32 egress)
{
	struct hello_scratch *work = hello_scratch_find();

	if (!packet || !work)
		return 0;
	*packet = packet_of(context, egress);
	linearize(context);
	if (parse_any(context, packet))
		return 0;
	work->transport = packet->transport;
	return 1;
}

__noinline int bind_packet(hook_context *context, struct packet *packet)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *new = scratch_find();
	int verdict;

	if (!packet || !work || !new || !packet_read(context, packet, new->egress))
		return drop_unwritten();
	work->calling = false;
	work->routed = false;
	mark_unsent(context);
	verdict = bind(context, packet, work, new);
	return verdict == BIND_ON && work->calling && !packet_read(context, packet, false) ? drop_unwritten() : verdict;
}

SEC("tc")
int weir_hello(struct __sk_buff *context)
{
	struct packet packet = {};
	int verdict = bind_packet(context, &packet);

	return verdict == BIND_ON ? guard_passing(context, &packet, balance(context, &packet, false)) : verdict;
}

/* Where the interface ends by which the tick goes round. */
SEC("tc")
int weir_tick(struct __sk_buff *context)
{
	struct packet packet = {};

	return packet_read(context, &packet, false) ? tick(context, bpf_jiffies64()) : TC_ACT_SHOT;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
