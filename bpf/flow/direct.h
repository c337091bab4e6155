/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Tracks direct connections: TCP connections that are routed through this host to a target's own address, without a
 * VIP. (This is unrelated to direct server return.)
 *
 * A client may use one source port both for a direct connection and for a connection to the VIP. If both reach the same
 * target, their replies have identical addresses and ports. So the TC program records each direct connection when it
 * sees a packet from the client. The record solves two problems:
 *
 * 1. The VIP connection came first, and its flow is still in the table. The direct connection's SYN-ACK matches that
 *    flow, and would wrongly be translated. With the record, Weir leaves the SYN-ACK unchanged.
 *
 * 2. The direct connection came first, and Weir now forwards the VIP connection's SYN. The target takes the SYN for
 *    part of the direct connection, and answers with a bare ACK. The client would answer that unexpected ACK with an
 *    RST (RFC 9293 section 3.5.1), which would kill the direct connection. With the record, Weir prevents this
 *    exchange, and sends the client's next SYN to another target.
 *
 * A direct connection has no record, and so no protection, in these cases:
 * - The client's packets bypass this host.
 * - The connection has been idle since before Weir started.
 * - The LRU map was full and has evicted the record.
 *
 * UDP is not tracked, because its replies cannot be told apart.
 *
 * A client can avoid all of these conflicts by using two different source ports. For TCP, it also helps to make sure
 * that the direct connection does not bypass this host.
 */
#ifndef WEIR_FLOW_DIRECT_H
#define WEIR_FLOW_DIRECT_H

#include "flow/entry.h"
#include "flow/lookup.h"
#include "flow/state.h"
#include "select/listener.h"

static __always_inline bool is_target(__u8 family, const __be32 *address, __be16 port)
{
	struct target_key key = { .port = port, .family = family };

	__builtin_memcpy(key.address, address, sizeof(key.address));
	if (bpf_map_lookup_elem(&target_indices, &key))
		return true;
	key.port = 0;
	return may_be_in_range(port) && bpf_map_lookup_elem(&target_indices, &key);
}

/*
 * Stops an old flow from capturing the replies of a connection that bypasses the VIP:
 *
 * 1. A client connects to a target through the VIP.
 * 2. The target closes the connection, but the flow stays in the table for a while.
 * 3. The client connects to the target's own address, from the same source port.
 *
 * The target's replies would now match the old flow, and be translated by mistake. So this function ends the old flow
 * in step 3. A flow that the target has not closed is left alone.
 */
static __always_inline void end_closed_flow(struct flow_entry *entry, const struct packet *packet,
					    const struct settings *settings)
{
	const struct flow_key *key = &packet->key;
	const struct flow *flow;
	int id;

	entry_set_client(entry, packet->family, key->protocol, key->source, key->source_port);
	entry_set_target(entry, key->destination, key->destination_port);
	entry_locate(entry, settings);
	id = flow_find(entry, DIRECTION_REPLY, CONFIRMED);
	flow = id < 0 ? NULL : flow_at(id);
	if (flow && flow->flags & FLOW_CLOSED_BY_TARGET)
		flow_change(id, flow_word(&entry->flow), ON_END, 0);
}

/* Tracks TCP connections that go directly to a target instead of through a VIP. Ignores all other packets. */
__noinline int direct_note(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct tcphdr *tcp = scratch ? tcp_header(context, &scratch->packet) : NULL;
	struct flow_key key = { .protocol = IPPROTO_TCP };
	struct direct_connection first = {}, *known;
	const struct packet *packet;

	if (!tcp)
		return 0;
	packet = &scratch->packet;
	first.seen = jiffies();
	first.syn_acknowledgment = bpf_ntohl(tcp->seq) + 1;
	first.is_closing = packet->tcp_flags & TCP_FIN;
	if (!is_target(packet->family, packet->key.destination, packet->key.destination_port))
		return 0;
	key_reverse(&key, &packet->key);
	known = bpf_map_lookup_elem(&direct_connections, &key);
	if (packet->tcp_flags & TCP_RST) {
		bpf_map_delete_elem(&direct_connections, &key);
	} else if (!known || is_syn(packet)) {
		bpf_map_update_elem(&direct_connections, &key, &first, BPF_ANY);
	} else if (first.is_closing || elapsed(known->seen, first.seen) >= settings->hz) {
		known->seen = first.seen;
		known->is_closing |= first.is_closing;
	}
	if (is_syn(packet))
		end_closed_flow(&scratch->entry, packet, settings);
	return 0;
}

/*
 * Whether a TCP packet is addressed to a socket on this host. The map "direct_connections" cannot answer this,
 * because it does not record connections that this host opens.
 */
static __always_inline bool is_for_own_socket(hook_context *context, const struct packet *packet, struct flow_key *copy)
{
	struct bpf_sock_tuple *tuple = (void *)copy; /* struct flow_key begins with the same layout as tuple->ipv6 */
	__u32 size = sizeof(tuple->ipv6), state;
	struct bpf_sock *socket;

	if (packet->family == FAMILY_V4) {
		tuple->ipv4.daddr = packet->key.destination[0];
		tuple->ipv4.sport = packet->key.source_port;
		tuple->ipv4.dport = packet->key.destination_port;
		size = sizeof(tuple->ipv4);
	}
	socket = bpf_skc_lookup_tcp(context, tuple, size, BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return false;
	state = socket->state;
	bpf_sk_release(socket);
	return packet->tcp_flags & TCP_SYN ? state == BPF_TCP_SYN_SENT :
					     state != BPF_TCP_LISTEN && state != BPF_TCP_TIME_WAIT;
}

__noinline bool has_local_socket(hook_context *context, struct packet *packet)
{
	struct flow_key key;

	if (!packet)
		return false;
	key = packet->key;
	return is_for_own_socket(context, packet, &key);
}

/*
 * Whether a target's TCP packet belongs to a connection that was made to the target's own address instead of a VIP.
 * Looks in the map "direct_connections" first, and then among this host's own sockets.
 */
static __always_inline bool matches_direct_connection(hook_context *context, struct packet *packet,
						      const struct tcphdr *tcp)
{
	const struct settings *settings = settings_find();
	const struct direct_connection *known;
	struct flow_key key;

	key = packet->key;
	known = bpf_map_lookup_elem(&direct_connections, &key);
	if (!known ||
	    elapsed(known->seen, jiffies()) > (known->is_closing ? settings->closing_timeout : settings->tcp_retention))
		return is_for_own_socket(context, packet, &key);
	return !(packet->tcp_flags & TCP_SYN) || bpf_ntohl(tcp->ack_seq) == known->syn_acknowledgment;
}

/*
 * Whether a target's reply belongs to a direct connection, which the client made without the VIP. Call this only for a
 * SYN-ACK, or while the connection through the VIP is still in its handshake.
 */
__noinline bool is_direct_reply(hook_context *context, struct packet *packet)
{
	const struct tcphdr *tcp = packet ? tcp_header(context, packet) : NULL;

	if (!tcp)
		return false;
	/*
	 * The target cannot send data on our flow before the handshake is complete. So a data segment must belong to
	 * another connection, which bypasses the VIP.
	 */
	if (!(packet->tcp_flags & TCP_SYN) && tcp_payload_length(packet, tcp))
		return true;
	return matches_direct_connection(context, packet, tcp);
}

/*
 * Whether a target's reply belongs to a known connection that bypasses the VIP. This test is valid at any stage of a
 * connection, whereas is_direct_reply() is valid only during a handshake.
 */
__noinline bool is_known_direct_reply(hook_context *context, struct packet *packet)
{
	const struct tcphdr *tcp = packet ? tcp_header(context, packet) : NULL;

	return tcp && matches_direct_connection(context, packet, tcp);
}

#endif
