/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Connections to listeners with SNI routes, until they have their target: read bind.h first. The programs of weir_tc.bpf.c jump here with
 * their packets. It is at TC because one packet has to become several, which XDP cannot do; and it is an object of its own, so that hosts
 * without SNI routes neither verify it nor have its tables.
 */
#include "balance.h"
#include "hook/tc.h"
#include "packet/fragment.h"
#include "select/rejection.h"
#include "sni/bind_client.h"
#include "sni/bind_target.h"

static __always_inline bool hook_proxies_handshakes(void)
{
	return true;
}

static __always_inline bool hook_made_syn(void)
{
	const struct hello_scratch *work = hello_scratch_find();

	return work && work->calling;
}

static __always_inline const struct route *hook_route(void)
{
	const struct hello_scratch *work = hello_scratch_find();

	return work && work->routed ? &work->route : NULL;
}

/* bind_packet() has parsed the packet. */
static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress)
{
	(void)context;
	(void)scratch;
	(void)egress;
	return STEP_FIND_CONFIRMED;
}

/* A connection that no table has cannot go on, unless it is just being confirmed on another CPU, or copied from earlier maps. */
static __always_inline bool may_turn_up(struct packet *packet, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *scratch = scratch_find();

	if (!settings || !scratch || is_expiry_paused(settings, now))
		return true;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_FORWARD);
	return flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED | HALF_OPEN | SHADOWED) >= 0;
}

__noinline int bind_reject(hook_context *context, struct packet *packet, __u32 reason)
{
	struct hello_scratch *work = hello_scratch_find();
	struct hello *hello;

	if (!packet || !work)
		return drop(reason);
	if (reason == REASON_CONNECTION_UNKNOWN && may_turn_up(packet, bpf_jiffies64()))
		return drop(REASON_HELLO_DROPPED);
	if (!work->calling)
		return reject(context, packet, reason);
	if (!set_lock(work->hash))
		return drop(reason);
	hello = hello_at(work->hash, hello_find(&packet->key, work->hash));
	if (hello)
		hello_end(hello, HELLO_ABANDONED);
	set_unlock(work->hash);
	return bind_reset(context, packet, work, REASON_REJECTED);
}

static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress)
{
	(void)egress;
	if (step != STEP_REFUSE)
		return TC_ACT_UNSPEC;
	if (is_rejected(&scratch->packet, scratch->reason))
		return bind_reject(context, &scratch->packet, scratch->reason);
	return tc_refuse(context, scratch);
}

enum sender {
	SENDER_OTHER, /* its flow was confirmed meanwhile */
	SENDER_CLIENT,
	SENDER_TARGET,
};

/* Fills the scratch memories with what is known of a packet's connection. */
__noinline int sender_find(struct packet *packet)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();
	const struct service *service;

	if (!packet || !work || !scratch)
		return SENDER_OTHER;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_REPLY);
	if (from_target_port(&packet->key) && record_peek(&scratch->entry, DIRECTION_REPLY, HALF_OPEN)) {
		key_reverse(&work->arrival.key, &packet->key);
		__builtin_memcpy(work->arrival.key.destination, scratch->entry.addresses.vip,
				 sizeof(packet->key.destination));
		work->arrival.key.destination_port = scratch->entry.flow.vip_port;
		return is_binding(&scratch->entry.flow) ? SENDER_TARGET : SENDER_OTHER;
	}
	if (packet->egress)
		return SENDER_OTHER;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_FORWARD);
	service = listener_find(packet);
	work->has_sni = service && service->flags & SERVICE_SNI;
	work->proxy = service ? service->proxy : 0;
	work->arrival.key = packet->key;
	return SENDER_CLIENT;
}

static __always_inline int bind(hook_context *context, struct packet *packet, struct hello_scratch *work,
				struct scratch *scratch)
{
	__u32 now = bpf_jiffies64();
	int sender, verdict;

	if (packet->flags & PACKET_LATER_FRAGMENT)
		return fragment_load_ports(packet) ? drop(REASON_HELLO_DROPPED) : BIND_ON;
	sender = sender_find(packet);
	if (sender == SENDER_OTHER)
		return BIND_ON;
	if (!segment_read(context, packet, &work->in))
		return drop(REASON_HELLO_DROPPED);
	if (sender == SENDER_CLIENT && is_syn(packet)) {
		if (work->has_sni)
			return bind_greet(context, packet, now);
		record_remove(&scratch->entry, HALF_OPEN); /* a spliced one, from when the listener had SNI routes */
		return BIND_ON;
	}
	work->hash = ends_hash(&work->arrival.key, 0);
	if (!set_lock(work->hash))
		return drop(REASON_HELLO_DROPPED);
	verdict = sender == SENDER_CLIENT ? bind_client(context, packet, work, scratch, now) :
					    bind_target(context, packet, work, scratch, now);
	set_unlock(work->hash);
	return verdict;
}

/* A global function: the verifier looks at it once. */
__noinline int packet_read(hook_context *context, struct packet *packet, __u32 egress)
{
	struct hello_scratch *work = hello_scratch_find();

	if (!packet || !work)
		return 0;
	tc_begin(context, packet, egress);
	if (parse_any(context, packet))
		return 0;
	work->transport = packet->transport;
	return 1;
}

__noinline int bind_packet(hook_context *context, struct packet *packet)
{
	struct hello_scratch *work = hello_scratch_find();
	struct scratch *scratch = scratch_find();
	int verdict;

	if (!packet || !work || !scratch || !packet_read(context, packet, packet->egress))
		return drop(REASON_REWRITE_FAILED);
	work->calling = false;
	work->routed = false;
	mark_unsent(context);
	verdict = bind(context, packet, work, scratch);
	return verdict == BIND_ON && work->calling && !packet_read(context, packet, false) ?
		       drop(REASON_REWRITE_FAILED) :
		       verdict;
}

SEC("tc")
int weir_hello(struct __sk_buff *context)
{
	struct scratch *scratch = scratch_find();
	int verdict;

	if (!scratch)
		return TC_ACT_SHOT;
	verdict = bind_packet(context, &scratch->packet);
	return verdict == BIND_ON ? balance(context, scratch, false) : verdict;
}

/* Where the interface ends by which the tick goes round. */
SEC("tc")
int weir_tick(struct __sk_buff *context)
{
	struct scratch *scratch = scratch_find();

	return scratch && packet_read(context, &scratch->packet, false) ? tick(context, bpf_jiffies64()) : TC_ACT_SHOT;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
