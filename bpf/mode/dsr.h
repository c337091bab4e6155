/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Direct server return (DSR). The target has the VIP as a local address. It receives the client's packets untranslated,
 * addressed to its MAC or through a tunnel, and replies to the client directly. So a connection's state is derived from
 * the client's packets alone:
 *
 * - The flow becomes established with the ACK that follows the SYN. If Weir saw no SYN, the flow becomes established
 *   with the first packet that arrives after the flow is one second old.
 * - The client's FIN closes the flow. The flow's record stays, because the target may still be sending.
 * - The client's RST is handled as in nat.h.
 *
 * This host never sees the SYN-ACK, so it cannot check the client's ACK. An attacker can thus create DSR flows from
 * forged addresses, just like UDP flows. For that reason, DSR and UDP flows together may fill only part of the flow
 * table, unless all proxies use DSR; see flow/capacity.h.
 *
 * A packet whose flow is not in the table is still forwarded. Every node selects the same target for it, by a hash.
 */
#ifndef WEIR_MODE_DSR_H
#define WEIR_MODE_DSR_H

#include "mode/nat.h"
#include "packet/tunnel.h"
#include "select/listener.h"

/*
 * The assumed size of the initial TCP window, in bytes. If the last ACK of a handshake is lost, Weir accepts a data
 * segment from this window instead.
 */
#define FIRST_WINDOW 65536

static __always_inline bool is_dsr(const struct flow *flow)
{
	return flow->mode & MODE_DSR;
}

/* Sets up a new flow for direct server return. tcp is the TCP header of its first packet, or NULL. */
static __always_inline void dsr_begin(struct flow *flow, const struct service *service, const struct target *target,
				      const struct tcphdr *tcp)
{
	flow->mode = MODE_DSR;
	flow->client_hop = 0;
	if (service->flags & SERVICE_TUNNEL)
		flow->tunnel = (struct tunnel){
			.port = service->gue_port,
			.family = target->family,
			.source = nth_source(service, target->family, tunnel_entropy(flow->client, flow->client_port)),
		};
	/*
	 * Two flows from one client port to one target normally conflict. In DSR they do not if their VIPs differ.
	 * SOURCE_VIP makes the conflict check compare the VIPs.
	 */
	flow->source = SOURCE_VIP;
	/* DSR replies bypass Weir, so Weir can never tell whether the target has answered. */
	flow->answered = ANSWERED_UNPROVEN;
	flow->syn_time = 0;
	if (tcp && flow->state == FLOW_SYN_SENT)
		flow->acknowledgment = bpf_ntohl(tcp->seq) + 1;
}

/*
 * Whether a client's ACK completes the handshake. Its sequence number must be within FIRST_WINDOW bytes after the SYN.
 */
static __always_inline bool dsr_follows_syn(hook_context *context, const struct packet *packet, const struct flow *flow)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	return tcp && flow->state == FLOW_SYN_SENT && (packet->tcp_flags & (TCP_ACK | TCP_SYN | TCP_RST)) == TCP_ACK &&
	       bpf_ntohl(tcp->seq) - flow->acknowledgment < FIRST_WINDOW;
}

static __always_inline struct closing dsr_closing(__u8 tcp_flags)
{
	return tcp_flags & TCP_RST ? (struct closing){ ON_CLOSE, FLOW_RESET } : (struct closing){ ON_FLAGS, BOTH_FINS };
}

/*
 * Records whether a connection that exceeded the table's limit (FLOW_GUEST) has closed or reopened. No reply will end
 * its flow, so a drain would otherwise wait for the idle timeout. An RST is not recorded, because the target may
 * ignore it, and nothing would clear the flag.
 */
static __always_inline void dsr_track_guest(const struct packet *packet, struct flow_entry *entry)
{
	if (entry->flow.state != FLOW_GUEST || !(packet->tcp_flags & (TCP_SYN | TCP_FIN)))
		return;
	if (packet->tcp_flags & TCP_SYN)
		entry_apply(entry, ON_RESTART, 0);
	else
		entry_apply(entry, ON_FLAGS, BOTH_FINS);
	record_store(entry, GUESTS);
}

/* Updates a half-open flow when a TCP packet from its client arrives. Returns whether the flow is now established. */
static __always_inline bool dsr_request_confirms(hook_context *context, const struct packet *packet,
						 struct flow_entry *entry, const struct settings *settings)
{
	dsr_track_guest(packet, entry);
	if (packet->tcp_flags & (TCP_RST | TCP_SYN))
		return nat_request_confirms(context, packet, entry, settings);
	if (nat_note_early_fin(context, packet, entry))
		record_write(entry, HALF_OPEN);
	if (!dsr_follows_syn(context, packet, &entry->flow))
		return entry->flow.state == FLOW_GUEST || is_a_second_old(&entry->flow, settings);
	entry_apply(entry, ON_SYN_ACK, 0); /* the SYN-ACK bypassed this host, but the client's ACK implies it */
	return true;
}

/*
 * Fills in "rewrite" for direct server return. The target's address in rewrite->destination is used only for routing
 * and for the tunnel's outer header. The packet's own destination remains the VIP.
 */
static __always_inline void dsr_rewrite(struct rewrite *rewrite, const struct flow *flow,
					const struct flow_addresses *addresses, __u8 family)
{
	rewrite->tunnel = flow->tunnel;
	rewrite->destination.changes = true;
	if ((rewrite->tunnel.family ?: family) == FAMILY_V6)
		__builtin_memcpy(rewrite->destination.address, addresses->target, sizeof(addresses->target));
	else
		rewrite->destination.address[0] = flow->address;
}

/*
 * The direct server return version of rewrite_packet(). It decrements the TTL, adds a tunnel header if needed, and
 * writes the MAC addresses for the next hop.
 */
static __always_inline bool dsr_forward(hook_context *context, const struct packet *packet,
					const struct rewrite *rewrite, const struct hop *hop)
{
	const struct end_rewrite unchanged = {};
	const __be32 *source;

	if (!rewrite_network(context, packet->family, packet->network, &unchanged, &unchanged, true))
		return false;
	if (rewrite->tunnel.family) {
		source = tunnel_source(rewrite->tunnel.source, rewrite->target, rewrite->tunnel.family);
		if (!source || !tunnel_wrap(context, packet, rewrite->tunnel, source, rewrite->destination.address))
			return false;
	}
	return rewrite_macs(context, hop);
}

#endif
