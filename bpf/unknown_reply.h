/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Recovers a NAT connection that a failed peer never replicated, even if its client only waits for the server.
 *
 * This node can pick a connection up from a client's packet. A target's reply is not enough, because it does not
 * contain the VIP. So this node makes the client send a packet:
 *
 * 1. A reply matches no flow. This node reports it, and passes it on untranslated. The reply must not be dropped: it
 *    may belong to a direct connection (flow/direct.h) whose client reaches the target by another route.
 * 2. If this node has just become master, user space probes the client from each VIP that leads to the target
 *    (EndpointProbes.java).
 * 3. The client answers the probe from its connection's VIP with an ACK, and pick_up() creates the flow.
 *
 * The client has no socket for the untranslated reply. If the client's RST reaches the target, the target answers the
 * later ACK with an RST. The connection then breaks, but the client does not hang.
 */
#ifndef WEIR_UNKNOWN_REPLY_H
#define WEIR_UNKNOWN_REPLY_H

#include "flow/direct.h"
#include "flow/event.h"
#include "flow/failure.h"
#include "output/guard.h"

#define UNKNOWN_REPLIES_PER_SECOND 5000 /* leaves room in the ring buffer for the events that replication needs */
#define REPORT_INTERVAL_SECONDS 10 /* for each connection; the probes for one report take 4 s */

static __always_inline void report_unknown_reply(const struct packet *packet)
{
	struct event *event = bpf_ringbuf_reserve(&events, sizeof(*event), 0);

	if (!event) {
		count_lost_event();
		return;
	}
	__builtin_memset(event, 0, sizeof(*event));
	__builtin_memcpy(event->client, packet->key.destination, sizeof(event->client));
	__builtin_memcpy(event->vip, packet->key.source, sizeof(event->vip));
	event->client_port = packet->key.destination_port;
	event->vip_port = packet->key.source_port;
	event->protocol = IPPROTO_TCP;
	event->family = packet->family;
	event->type = EVENT_UNKNOWN_REPLY;
	bpf_ringbuf_submit(event, 0);
}

/* Reports a TCP packet without a flow, if it is a target's reply to a remote client. */
__noinline int note_unknown_reply(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	const __u32 now = jiffies(), *reported;
	struct flow_key key;

	if (!packet || !from_target_port(&packet->key) || is_own_address(packet->family, packet->key.destination))
		return 0;
	key = packet->key;
	reported = bpf_map_lookup_elem(&unknown_replies, &key);
	if (reported && now - *reported < REPORT_INTERVAL_SECONDS * settings->hz)
		return 0;
	if (!is_target(packet->family, key.source, key.source_port) || is_known_direct_reply(context, packet) ||
	    !is_from_target_host(context, packet) ||
	    !budget_take(BUDGET_UNKNOWN_REPLY, UNKNOWN_REPLIES_PER_SECOND, settings))
		return 0;
	bpf_map_update_elem(&unknown_replies, &key, &now, BPF_ANY);
	report_unknown_reply(packet);
	return 0;
}

/* Whether an incoming packet that Weir passes on unchanged could be a reply of an unreplicated connection. */
static __always_inline bool may_be_unknown_reply(const struct scratch *scratch)
{
	const struct packet *packet = &scratch->packet;

	return settings_find()->replicates && scratch->reason == REASON_NOT_SERVICE &&
	       packet->key.protocol == IPPROTO_TCP && (packet->tcp_flags & (TCP_ACK | TCP_RST)) == TCP_ACK &&
	       !(packet->flags & PACKET_LATER_FRAGMENT);
}

#endif
