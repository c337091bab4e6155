/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Full NAT replaces both the destination and the source of a client's packets. The target replies to an address of this
 * host, so it needs no route to the client through this host. Connection tracking works as in plain NAT (nat.h).
 *
 * Full NAT can also connect IPv4 clients to IPv6 targets, or the reverse (:cross-family, MODE_CROSS_FAMILY). Each
 * target group has one Maglev table for IPv4 clients and one for IPv6 clients. With :cross-family, a group that has
 * only IPv6 targets, for example, puts them in both tables. See the Java class engine/plan/GroupPlan.
 *
 * In a cluster, the nodes divide the source ports among themselves (see node/peers/ClusterService). A node replicates a
 * flow only to peers that announce support for it. Full NAT needs version 4 of the replication format, and cross-family
 * flows need version 7. See flow/FlowKind, flow/ChangesWriter and cluster/link/Identity.
 *
 * If this host's address changes, UDP flows switch to the new address. TCP connections from the old address hang, just
 * as the host's own connections do.
 */
#ifndef WEIR_MODE_FULL_NAT_H
#define WEIR_MODE_FULL_NAT_H

#include "flow/reply_cache.h"
#include "mode/nat.h"
#include "mode/source_port.h"

/*
 * The smallest path MTU that Weir reports to a target in full NAT. The target caches one MTU per address, and clients
 * share a NAT source address. So one client's tiny MTU would slow them all (RFC 1191 section 6.2).
 */
#define SHARED_MTU_MIN 1280

static __always_inline bool is_full_nat(const struct flow *flow)
{
	return flow->mode & MODE_FULL_NAT;
}

/* Whether an address is in a target's subnet. Always false if this host is not directly connected to that subnet. */
static __always_inline bool is_in_network_of(const struct target *target, const __be32 *address)
{
	__u64 high = bpf_be64_to_cpu(word_at(target->address, 0) ^ ((__u64)address[1] << 32 | address[0]));
	__u64 low = bpf_be64_to_cpu(word_at(target->address, 8) ^ ((__u64)address[3] << 32 | address[2]));
	__u32 bits = target->network_bits;

	return bits > 64 ? !high && !(low >> (128 - bits)) : bits && !(high >> (64 - bits));
}

__noinline bool is_on_this_host(struct target *target)
{
	return target && (address_is_loopback(target->family, target->address) ||
			  is_own_address(target->family, target->address));
}

/* Whether a connection from this client to this target needs source NAT. "flags" are the listener's flags. */
static __always_inline bool translates_source(__u32 flags, const struct target *target, __u8 family,
					      const __be32 *client)
{
	if (!(flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN)))
		return false;
	/*
	 * A target on this host normally needs no source NAT if it has the client's IP version. The exception is a
	 * client with the same address as the target. Without source NAT, a failover would break its connection:
	 * 1. The VIP moves to a peer, so the client's packets now go to the peer.
	 * 2. The peer forwards them back to this host, where the target runs.
	 * 3. This host's kernel sees its own address as their source, and drops them as spoofed.
	 */
	if (target->family == family && is_on_this_host((struct target *)target))
		/* A loopback client's packets never leave this host, so that client needs no source NAT. */
		return same_address(target->address, client) && !address_is_loopback(target->family, client);
	return flags & SERVICE_FULL_NAT || !nat_can_answer(target, client) || is_in_network_of(target, client);
}

/*
 * Returns a VIP that can serve as the NAT source address for IPv4/IPv6 translation, or SOURCE_NONE. The candidate is
 * the proxy's first VIP in the target's address family, and it must be in the target's subnet. The result is an index
 * in the map "sources".
 */
static __always_inline __u8 vip_for_other_family(const struct service *service, const struct target *target)
{
	__u32 index = target->family == FAMILY_V6 ? service->vips[1] : service->vips[0];
	const struct own_address *vip = index ? bpf_map_lookup_elem(&sources, &index) : NULL;

	return vip && is_in_network_of(target, vip->address) ? index : SOURCE_NONE;
}

/*
 * Sets up a new flow for full NAT and chooses its NAT source address. may_be_local is false if the target is known to
 * be on another host.
 */
static __always_inline enum reason full_nat_begin(struct flow_entry *entry, const struct service *service,
						  const struct target *target, bool may_be_local)
{
	struct flow *flow = &entry->flow;
	const bool crosses = target->family != flow->family;

	flow->mode |= MODE_FULL_NAT | (crosses ? MODE_CROSS_FAMILY : 0);
	flow->source = listed_source(service, flow, 0);
	if (!flow->source && crosses)
		flow->source = vip_for_other_family(service, target);
	if (flow->source)
		return REASON_NONE;
	/* Use the VIP as the source address if the target is in the VIP's subnet or on this host. */
	if (!crosses &&
	    (is_in_network_of(target, entry->addresses.vip) ||
	     /* Weir normally takes the source address from the route, but local targets have no route. */
	     (may_be_local && is_on_this_host((struct target *)target))) &&
	    /* A wildcard listener accepts any destination, so check that the address belongs to this host. */
	    (service->flags & SERVICE_HAS_VIP || is_own_address(flow->family, entry->addresses.vip))) {
		flow->source = SOURCE_VIP;
		return REASON_NONE;
	}
	flow->mode |= MODE_HOST_SOURCE;
	flow->source = target->source;
	return flow->source ? REASON_NONE : REASON_UNROUTABLE;
}

/*
 * Builds the flow table key for a reply in full NAT. Returns false if no flow uses the reply's NAT port.
 *
 * The flow table is keyed by client address, but a full NAT reply does not contain that address. So this function finds
 * the flow by its NAT port, and copies the client address from there.
 *
 * No lock is needed: if another CPU removes the flow meanwhile, the key just matches nothing.
 */
__noinline bool full_nat_reply_key(struct flow_entry *entry, __u32 family, struct flow_key *key)
{
	const struct flow_addresses *addresses;
	const struct flow_bucket *bucket;
	const struct flow *flow;
	struct port_key wanted;
	__u32 id;

	if (!entry || !key)
		return false;
	wanted = port_key_of_reply(family, key);
	id = flow_of_port(&wanted);
	bucket = bucket_of(id);
	if (!bucket)
		return false;
	flow = &bucket->flows[way_of(id)];
	addresses = addresses_in(bucket, id);
	if (flow->state == FLOW_NONE || !has_ports(flow, &wanted) ||
	    (family == FAMILY_V6 && !same_address(addresses->target, key->source)))
		return false;
	if (flow->family == FAMILY_V6)
		entry_set_client(entry, FAMILY_V6, key->protocol, addresses->client, flow->client_port);
	else
		entry_set_client(entry, FAMILY_V4, key->protocol, (__be32[4]){ flow->client }, flow->client_port);
	entry_set_target(entry, key->source, key->source_port);
	/*
	 * If the flow's NAT source address is the VIP, the reply is addressed to the VIP. Otherwise the value set here
	 * is unused.
	 */
	entry_set_vip(entry, key->destination, 0);
	entry->flow.source = flow->source;
	entry->flow.source_port = key->destination_port;
	if (entry->flow.source != SOURCE_VIP)
		return has_source(&entry->flow, entry->addresses.vip, 4, key);
	return family == FAMILY_V6 ? same_address(addresses->vip, key->destination) : flow->vip == key->destination[0];
}

static __always_inline void full_nat_rewrite_words(struct rewrite *rewrite, const struct flow *flow, int words,
						   const __be32 *client, const __be32 *vip, enum direction direction)
{
	__be32 source[4];

	source_address(source, flow, vip, words);
	if (direction == DIRECTION_FORWARD)
		end_rewrite_set(&rewrite->source, words, client, flow->client_port, source, flow->source_port);
	else
		end_rewrite_set(&rewrite->destination, words, source, flow->source_port, client, flow->client_port);
}

/* Adds source NAT to "rewrite". Call nat_rewrite() first, which sets up the destination NAT. */
static __always_inline void full_nat_rewrite(struct rewrite *rewrite, const struct flow *flow,
					     const struct flow_addresses *addresses, __u8 family,
					     enum direction direction)
{
	if (family == FAMILY_V6)
		full_nat_rewrite_words(rewrite, flow, 4, addresses->client, addresses->vip, direction);
	else
		full_nat_rewrite_words(rewrite, flow, 1, &flow->client, &flow->vip, direction);
}

/*
 * Applies source NAT to an ICMP error. With its original source address, the forwarded error might be dropped as
 * spoofed.
 */
static __always_inline void full_nat_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet)
{
	rewrite->source.address_delta = checksum_address_delta(packet->key.source, rewrite->source.address, 4);
}

/*
 * Lets a half-open flow survive one RST from its client, and returns true if the flow is kept. This lets a client
 * connect even if the target still has a stale connection from the same NAT port:
 *
 * 1. The client sends a SYN.
 * 2. The target answers with a plain ACK for the stale connection.
 * 3. The client rejects that ACK with an RST, which closes the stale connection.
 * 4. The client repeats its SYN, and the target accepts it.
 */
static __always_inline bool full_nat_outlives_reset(const struct packet *packet, struct flow_entry *entry)
{
	if (!is_full_nat(&entry->flow) || !(packet->tcp_flags & TCP_RST) || entry->flow.state != FLOW_SYN_SENT ||
	    entry->flow.answered & ANSWERED_RESET)
		return false;
	/* Keep the flow despite the RST, so that the client's next SYN gets the same NAT port. */
	entry->flow.answered |= ANSWERED_RESET;
	record_write(entry, HALF_OPEN);
	return true;
}

/*
 * Whether a client's packet must be dropped because the target has not sent its SYN-ACK yet. The target may still have
 * an old connection from the same NAT port, and could accept the packet on that connection. SYNs and RSTs are exempt.
 */
static __always_inline bool full_nat_may_reach_earlier(const struct packet *packet, const struct flow *flow)
{
	return is_full_nat(flow) && flow->state == FLOW_SYN_SENT && !(flow->answered & ANSWERED_UNPROVEN) &&
	       !(packet->flags & PACKET_LATER_FRAGMENT) && !(packet->tcp_flags & (TCP_SYN | TCP_RST));
}

/*
 * Handles a FIN. If the target closes first, its socket enters TIME-WAIT. Record that, so that this flow's NAT source
 * port is not reused too early.
 */
static __always_inline void full_nat_note_fin(hook_context *context, const struct packet *packet, struct flow *flow,
					      enum direction direction, bool acknowledges_fin)
{
	const struct tcphdr *tcp = tcp_header(context, packet);

	if (!tcp || !is_full_nat(flow) || !(packet->tcp_flags & TCP_FIN))
		return;
	if (direction == DIRECTION_REPLY ? !acknowledges_fin : (flow->flags & BOTH_FINS) == FLOW_FIN_TARGET)
		port_note_time_wait(flow, bpf_ntohl(direction == DIRECTION_REPLY ? tcp->ack_seq : tcp->seq));
}

#endif
