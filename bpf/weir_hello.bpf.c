// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * The programs for SNI routing; see sni/bind.h. They run at TC, because XDP cannot turn one packet into several. They
 * are loaded only if SNI routes are configured.
 */
#include "balance.h"
#include "flow/late_replica.h"
#include "hook/tc.h"
#include "output/fragment_queue.h"
#include "packet/fragment.h"
#include "proxy/handshake.h"
#include "select/rejection.h"
#include "sni/bind_client.h"
#include "sni/bind_target.h"
#include "trace.h"

#define HELLO_TIMEOUT_MS 3000 /* lets a distant client retransmit a lost ClientHello twice */

static __always_inline bool hook_proxies_handshakes(void)
{
	return true;
}

static __always_inline bool hook_made_syn(void)
{
	const struct hello_scratch *binding = hello_scratch_find();

	return binding && binding->made_syn;
}

static __always_inline const struct route *hook_route(void)
{
	const struct hello_scratch *binding = hello_scratch_find();

	return binding && binding->has_route ? &binding->route : NULL;
}

/* Does nothing, because this program has already parsed the packet. */
static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress)
{
	(void)context;
	(void)scratch;
	(void)egress;
	return STEP_FIND_CONFIRMED;
}

/*
 * Called before resetting a connection whose flow was not found. Returns true if the flow may exist after all: the
 * first lookup may have raced with another CPU, or an upgrade may still be copying flows to the new table.
 */
static __always_inline bool flow_may_appear(struct scratch *scratch)
{
	const struct settings *settings = settings_find();

	if (is_expiry_paused(settings, jiffies()))
		return true;
	entry_from_key(&scratch->entry, scratch->packet.family, &scratch->packet.key, DIRECTION_FORWARD);
	return flow_find(&scratch->entry, DIRECTION_FORWARD, CONFIRMED | HALF_OPEN | SHADOWED) >= 0;
}

/*
 * Tells the client that forwarding failed. If Weir has already completed the client's handshake for SNI routing, it
 * sends an RST.
 */
__noinline int bind_reject(hook_context *context, struct scratch *scratch)
{
	struct hello_scratch *binding = hello_scratch_find();

	if (!scratch || !binding)
		return TC_ACT_SHOT;
	if (scratch->reason == REASON_CONNECTION_UNKNOWN && flow_may_appear(scratch))
		return drop(REASON_HELLO_DROPPED);
	if (!binding->made_syn)
		return reject(context, scratch);
	if (!set_lock(binding->hash))
		return drop(scratch->reason);
	hello_end(hello_at(binding->hash, hello_find(&scratch->packet.key, binding->hash)), HELLO_ABANDONED);
	set_unlock(binding->hash);
	bind_reset(binding, REASON_REJECTED);
	return segment_answer(context, &scratch->packet, binding);
}

static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress)
{
	(void)egress;
	if (step == STEP_FRAGMENT)
		return fragment_packet(context, scratch);
	if (step == STEP_HOLD_SEGMENT)
		return segment_hold(context);
	if (step != STEP_REFUSE)
		return TC_ACT_UNSPEC;
	if (scratch->reason == REASON_CONNECTION_UNKNOWN)
		wait_for_replica(scratch);
	if (is_rejected(&scratch->packet, scratch->reason))
		return bind_reject(context, scratch);
	return tc_refuse(context, scratch);
}

/* Builds the flow's lookup key for the client-to-VIP direction. "packet" supplies only the protocol. */
static __always_inline void entry_request_key(struct flow_key *key, const struct flow_entry *entry,
					      const struct packet *packet)
{
	__builtin_memcpy(key->source, entry->addresses.client, sizeof(key->source));
	__builtin_memcpy(key->destination, entry->addresses.vip, sizeof(key->destination));
	key->source_port = entry->flow.client_port;
	key->destination_port = entry->flow.vip_port;
	key->protocol = packet->key.protocol;
}

/* Finds out whether a client or a target sent the packet. Returns BIND_BALANCE if it needs no SNI routing. */
__noinline enum bind_step find_sender(struct scratch *scratch, struct hello_scratch *binding)
{
	const struct settings *settings = settings_find();
	const struct service *service;
	struct packet *packet;

	if (!scratch || !binding)
		return BIND_DROP;
	packet = &scratch->packet;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_REPLY);
	if (from_target_port(&packet->key) && record_peek(&scratch->entry, DIRECTION_REPLY, HALF_OPEN)) {
		entry_request_key(&binding->arrival.key, &scratch->entry, packet);
		return is_binding(&scratch->entry.flow) ? BIND_MATCH_TARGET : BIND_BALANCE;
	}
	if (packet->egress)
		return BIND_BALANCE;
	entry_from_key(&scratch->entry, packet->family, &packet->key, DIRECTION_FORWARD);
	service = listener_find(packet);
	binding->flags = service ? service->flags : 0;
	binding->proxy = service ? service->proxy : 0;
	binding->timeout =
		(__u64)(service && service->hello_timeout_ms ? service->hello_timeout_ms : HELLO_TIMEOUT_MS) *
		settings->hz / 1000;
	binding->arrival.key = packet->key;
	return BIND_MATCH_CLIENT;
}

/* Parses the packet and returns the first SNI routing step. May return with a lock held (binding->is_locked). */
__noinline enum bind_step classify_packet(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	struct packet *packet;
	enum bind_step step;

	if (!scratch || !binding)
		return BIND_DROP;
	packet = &scratch->packet;
	binding->made_syn = binding->has_route = binding->reports_mss = binding->is_locked = false;
	binding->reason = REASON_HELLO_DROPPED;
	if (!parse_again(context, packet, packet->egress))
		return bind_drop(binding, REASON_REWRITE_FAILED);
	mark_unsent(context);
	if (packet->flags & PACKET_LATER_FRAGMENT)
		return fragment_load_ports(packet) ? bind_drop(binding, REASON_HELLO_DROPPED) : BIND_BALANCE;
	step = find_sender(scratch, binding);
	if (step == BIND_BALANCE)
		return step;
	if (!segment_read(context, packet, &binding->in))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	if (step == BIND_MATCH_CLIENT && is_syn(packet)) {
		if (binding->flags & SERVICE_SNI)
			return BIND_ANSWER_SYN;
		/*
		 * The listener may have used SNI routing until recently. Remove any half-open flow left from that time.
		 */
		record_remove(&scratch->entry, HALF_OPEN);
		return BIND_BALANCE;
	}
	binding->hash = tuple_hash(&binding->arrival.key, 0);
	if (!set_lock(binding->hash))
		return bind_drop(binding, REASON_HELLO_DROPPED);
	binding->is_locked = true;
	binding->way = hello_find(&binding->arrival.key, binding->hash);
	return step;
}

/*
 * Runs the steps of SNI routing. Each step returns the next one, and all are called from here, so that the BPF call
 * stack stays shallow.
 */
static __always_inline enum bind_step bind(hook_context *context, struct scratch *scratch,
					   struct hello_scratch *binding)
{
	enum bind_step step = classify_packet(context, scratch, binding);

	if (step == BIND_ANSWER_SYN)
		step = answer_syn(context, scratch, binding);

	if (step == BIND_MATCH_CLIENT)
		step = match_client(scratch, binding);
	if (step == BIND_OPEN_HELLO)
		step = open_hello(context, scratch, binding);
	if (step == BIND_RECEIVE)
		step = receive_segment(context, scratch, binding);
	if (step == BIND_CONNECT)
		step = connect_target(context, scratch, binding);

	if (step == BIND_MATCH_TARGET)
		step = match_target(context, scratch, binding);
	if (step == BIND_SPLICE)
		step = splice_flow(context, scratch, binding);
	if (step == BIND_REPLAY)
		step = replay_hello(context, binding);
	if (step == BIND_REPORT_MSS)
		step = report_mss(context, scratch, binding);

	if (binding->is_locked)
		set_unlock(binding->hash);
	return step;
}

/* Reports a refused client to user space. The client has no flow, so its address is taken from scratch->entry. */
static __always_inline void report_refused_client(struct scratch *scratch, const struct hello_scratch *binding)
{
	if (binding->reason == REASON_DENIED || binding->reason == REASON_SOURCE_LIMITED ||
	    binding->reason == REASON_HELLO_REJECTED)
		report_refusal(&scratch->entry, binding->proxy, binding->reason,
			       is_syn(&scratch->packet) ? binding->in.sequence : 0);
}

static __always_inline int hello_verdict(hook_context *context, struct scratch *scratch, struct hello_scratch *binding)
{
	enum bind_step step = bind(context, scratch, binding);

	report_refused_client(scratch, binding);
	switch (step) {
	case BIND_BALANCE:
		return balance(context, scratch, false);
	case BIND_ANSWER:
		return segment_answer(context, &scratch->packet, binding);
	case BIND_REDIRECTED:
		return TC_ACT_REDIRECT;
	default:
		/*
		 * Also drop packets that Weir has consumed, such as buffered client data. The usual verdict for those,
		 * TC_ACT_STOLEN, does not stop a packet when the program is attached with TCX.
		 */
		return drop(binding->reason);
	}
}

SEC("tc")
int weir_hello(struct __sk_buff *context)
{
	struct hello_scratch *binding = hello_scratch_find();
	struct scratch *scratch = scratch_find();

	/* trace_begin() is not needed, because the program that made the tail call has already called it. */
	return scratch && binding ? traced(context, scratch, hello_verdict(context, scratch, binding)) : TC_ACT_SHOT;
}

/*
 * Runs the timers of SNI routing. The trigger is a packet that loops through a veth pair; see sni/tick.h. A BPF timer
 * would not work, because it cannot send packets.
 */
SEC("tc")
int weir_tick(struct __sk_buff *context)
{
	struct scratch *scratch = scratch_find();

	return scratch && parse_again(context, &scratch->packet, false) ? tick(context) : TC_ACT_SHOT;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
