/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Full NAT: destination NAT, and the client's address and port are replaced too. The target replies to an address of this host, so
 * its route to the client need not lead through here. A flow is confirmed and closed as in nat.h.
 */
#ifndef WEIR_MODE_FULL_NAT_H
#define WEIR_MODE_FULL_NAT_H

#include "mode/nat.h"
#include "mode/source_port.h"

/*
 * The smallest path MTU that is reported to a target. A target keeps one path MTU per source address (RFC 1191 section
 * 6.2), and clients share these addresses, so one client's small MTU would apply to all.
 */
#define SHARED_MTU_MIN 1280

static __always_inline bool is_full_nat(const struct flow *flow)
{
	return flow->mode & MODE_FULL_NAT;
}

/* Whether an address is in a target's network, as far as this host knows that. */
static __always_inline bool is_in_network_of(const struct target *target, const __be32 *address)
{
	__u64 high = bpf_be64_to_cpu(word_at(target->address, 0) ^ ((__u64)address[1] << 32 | address[0]));
	__u64 low = bpf_be64_to_cpu(word_at(target->address, 8) ^ ((__u64)address[3] << 32 | address[2]));
	__u32 bits = target->network_bits;

	return bits > 64 ? !high && !(low >> (128 - bits)) : bits && !(high >> (64 - bits));
}

/*
 * Whether a target is on this host. Such a target needs no full NAT: its replies pass through the data path anyway, and
 * the kernel would drop a request whose source is one of its own addresses.
 */
__noinline bool is_on_this_host(struct target *target)
{
	return target && (address_is_loopback(target->family, target->address) ||
			  is_own_address(target->family, target->address));
}

/* Whether a listener with these flags translates the source of a client's packets to a target. */
static __always_inline bool translates_source(__u32 flags, const struct target *target, const __be32 *client)
{
	if (!(flags & (SERVICE_FULL_NAT | SERVICE_HAIRPIN)))
		return false;
	/*
	 * A local target may be its own client, as when a Kubernetes node calls its own API server. Such a flow needs a
	 * translated source. Otherwise, after the VIP has moved to a peer, the requests would come back with this host's own
	 * address as their source and be dropped. Loopback clients are exempt, because their packets never leave this host.
	 */
	if (is_on_this_host((struct target *)target))
		return same_address(target->address, client) && !address_is_loopback(target->family, client);
	return flags & SERVICE_FULL_NAT || !nat_can_answer(target, client) || is_in_network_of(target, client);
}

/*
 * Sets up a new flow for full NAT and chooses its source address. The VIP is used as the source only if it belongs to
 * this host, which must be checked because a listener without an address also accepts packets for other hosts'
 * addresses.
 */
static __always_inline enum reason full_nat_begin(struct flow_entry *entry, const struct service *service,
						  const struct target *target)
{
	struct flow *flow = &entry->flow;

	flow->mode |= MODE_FULL_NAT;
	flow->source = listed_source(service, flow, 0);
	if (flow->source)
		return REASON_NONE;
	/*
	 * Use the VIP as the source if it is in the target's network. Also use it for a target on this host, which has no
	 * route to take a source from. Such a target gets here only as its own client, so it can reach the VIP.
	 */
	if ((is_in_network_of(target, entry->addresses.vip) || is_on_this_host((struct target *)target)) &&
	    (service->flags & SERVICE_HAS_VIP || is_own_address(flow->family, entry->addresses.vip))) {
		flow->source = SOURCE_VIP;
		return REASON_NONE;
	}
	flow->mode |= MODE_HOST_SOURCE;
	flow->source = target->source;
	return flow->source ? REASON_NONE : REASON_UNROUTABLE;
}

/*
 * Builds a reply's lookup key from the record in the port index, and returns false if there is none. The record is read
 * without a lock. If it changes concurrently, the lookup with this key finds nothing.
 */
__noinline bool full_nat_reply_key(struct flow_entry *entry, __u32 family, struct flow_key *key)
{
	const struct flow_addresses *addresses;
	const struct flow_bucket *bucket;
	const struct flow *flow;
	struct port_key wanted;
	struct port_slot slot;

	if (!entry || !key)
		return false;
	wanted = port_key_of_reply(family, key);
	slot = slot_at(port_search(&wanted));
	bucket = slot.port ? bucket_of(slot.flow) : NULL;
	if (!bucket)
		return false;
	flow = &bucket->flows[way_of(slot.flow)];
	addresses = addresses_in(bucket, slot.flow);
	if (flow->state == FLOW_NONE || !has_ports(flow, &wanted))
		return false;
	if (family == FAMILY_V6)
		entry_set_client(entry, FAMILY_V6, key->protocol, addresses->client, flow->client_port);
	else
		entry_set_client(entry, FAMILY_V4, key->protocol, (__be32[4]){ flow->client }, flow->client_port);
	entry_set_target(entry, key->source, key->source_port);
	entry_set_vip(entry, key->destination, 0); /* the VIP is compared only if the source is SOURCE_VIP */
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

/* Adds the translation of the client's address and port to a rewrite that nat_rewrite() has filled. */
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
 * Gives an ICMP error the translated source address, whoever sent it, because networks drop packets with a foreign
 * source.
 */
static __always_inline void full_nat_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet)
{
	rewrite->source.address_delta = checksum_address_delta(packet->key.source, rewrite->source.address, 4);
}

/*
 * Keeps a half-open flow despite its client's first RST, and returns whether it did. If the target still has an old
 * connection from this source port, as after a flood, it answers the SYN with an ACK. The client's RST then ends that
 * old connection. The port is now known to be free at the target, so the flow keeps it for the client's next SYN.
 */
static __always_inline bool full_nat_outlives_reset(const struct packet *packet, struct flow_entry *entry)
{
	if (!is_full_nat(&entry->flow) || !(packet->tcp_flags & TCP_RST) || entry->flow.state != FLOW_SYN_SENT ||
	    entry->flow.answered & ANSWERED_RESET)
		return false;
	entry->flow.answered |= ANSWERED_RESET;
	record_write(entry, HALF_OPEN);
	return true;
}

/*
 * Whether a client's packet could reach another client's old connection, which the target may still have on this source
 * port. That is possible until the target sends a SYN-ACK. The target's data on such a connection is not translated
 * either; see is_direct_reply().
 */
static __always_inline bool full_nat_may_reach_earlier(const struct packet *packet, const struct flow *flow)
{
	return is_full_nat(flow) && flow->state == FLOW_SYN_SENT && !(flow->answered & ANSWERED_UNPROVEN) &&
	       !(packet->flags & PACKET_LATER_FRAGMENT) && !(packet->tcp_flags & (TCP_SYN | TCP_RST));
}

/*
 * Marks the source port as in TIME-WAIT if a FIN shows that the target closes first. acknowledges_fin is true if the
 * packet comes from the target and acknowledges the client's FIN.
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
