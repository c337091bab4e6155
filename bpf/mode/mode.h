/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Everything that depends on a flow's mode. The pipeline calls only these functions; the table, the choice of a target, expiry,
 * replication and the output are the same for all modes. A mode supplies, in one file:
 *
 * - how a reply finds its record,
 * - when a flow is confirmed and when it is closed,
 * - the rewrite of its packets, which may change both ends,
 * - the rewrite of ICMP errors about it.
 *
 * nat.h is the way of forwarding. splice.h is a layer on top of it, for flows whose handshake this host has proxied.
 */
#ifndef WEIR_MODE_MODE_H
#define WEIR_MODE_MODE_H

#include "mode/nat.h"
#include "mode/splice.h"

/* Finding the record. */

/* Makes the key of a lookup from the key of a packet that travels in this direction. */
static __always_inline void mode_key(struct flow_entry *entry, __u8 family, const struct flow_key *key,
				     enum direction direction, const struct settings *settings)
{
	if (direction == DIRECTION_FORWARD) {
		entry_set_client(entry, family, key->protocol, key->source, key->source_port);
		entry_set_vip(entry, key->destination, key->destination_port);
	} else {
		nat_reply_key(entry, family, key);
	}
	entry->direction = direction;
	entry_locate(entry, settings);
}

/* mode_key() as a global function, for the paths that few packets take. */
__noinline int entry_from_key(struct flow_entry *entry, __u32 family, struct flow_key *key, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (entry && key && settings)
		mode_key(entry, family, key, direction, settings);
	return 0;
}

/* Proxied handshakes. */

/* Whether the client of this flow made its handshake with this host, so that its SYN never passed. */
static __always_inline bool mode_proxies_handshake(const struct flow *flow)
{
	return is_spliced(flow);
}

/* Whether this host answers the SYNs for a listener. Such a listener cannot pick connections up. */
static __always_inline bool mode_proxies_listener(const struct service *service)
{
	return service && service->flags & SERVICE_SNI;
}

/* Whether a listener's packets without a confirmed flow must be handed over to weir_hello. */
static __always_inline bool mode_hands_over_listener(const struct service *service)
{
	return !hook_proxies_handshakes() && mode_proxies_listener(service);
}

/* Whether a packet of a half-open flow must be handed over to weir_hello. This also holds if the listener has changed since. */
static __always_inline bool mode_hands_over_flow(const struct packet *packet, const struct flow *flow,
						 enum direction direction)
{
	return !hook_proxies_handshakes() &&
	       (is_binding(flow) || (is_spliced(flow) && direction == DIRECTION_FORWARD && is_syn(packet)));
}

/* Opening, confirming and closing. */

/* Whether a flow's handshake is a SYN, a SYN-ACK and an ACK that all pass here, and only get their addresses and ports changed. */
static __always_inline bool mode_has_plain_handshake(const struct flow *flow)
{
	return flow->mode == MODE_NAT;
}

/* Gives a new flow its mode, and applies its first packet to it. */
static __always_inline void mode_begin(hook_context *context, const struct packet *packet, struct flow_entry *entry)
{
	entry->flow.mode = MODE_NAT;
	entry->flow.scales = 0;
	if (hook_made_syn())
		splice_begin(&entry->flow);
	nat_note_early_fin(context, packet, entry);
}

/* Applies a client's packet to its half-open flow, and returns whether it confirms the flow. */
static __always_inline bool mode_request_confirms(hook_context *context, const struct packet *packet,
						  struct flow_entry *entry, const struct settings *settings)
{
	return !splice_ignores(packet, &entry->flow, DIRECTION_FORWARD) &&
	       nat_request_confirms(context, packet, entry, settings);
}

/* Whether a target's packet would change its half-open flow. */
static __always_inline bool mode_reply_matters(const struct packet *packet, const struct flow *flow,
					       const struct settings *settings)
{
	return nat_reply_matters(packet, flow, settings);
}

/* Applies a reply that has passed the reverse path check to its half-open flow, and returns whether it confirms the flow. */
static __always_inline bool mode_reply_confirms(hook_context *context, const struct packet *packet,
						struct flow_entry *entry, const struct settings *settings)
{
	return !splice_ignores(packet, &entry->flow, DIRECTION_REPLY) &&
	       nat_reply_confirms(context, packet, entry, settings);
}

/* Whether a target's packet acknowledges the client's FIN. A spliced flow need not know: only a proven handshake replaces it. */
static __always_inline bool mode_acknowledges_fin(hook_context *context, const struct packet *packet,
						  const struct flow *flow)
{
	return !is_spliced(flow) && acknowledges_client_fin(context, packet, flow);
}

/* Returns the event and the flags that a FIN or an RST applies to its flow. */
static __always_inline struct closing mode_close(hook_context *context, const struct packet *packet, struct flow *flow,
						 enum direction direction)
{
	if (direction == DIRECTION_FORWARD && !is_spliced(flow))
		note_client_fin(context, packet, flow);
	return nat_closing(packet->tcp_flags, direction,
			   direction == DIRECTION_REPLY && mode_acknowledges_fin(context, packet, flow));
}

/* The rewrite. */

/* Fills all of a rewrite but its hop. The addresses are read only for IPv6. */
static __always_inline void mode_rewrite(struct rewrite *rewrite, const struct flow *flow,
					 const struct flow_addresses *addresses, __u8 family, enum direction direction)
{
	*rewrite = (struct rewrite){
		.direction = direction,
		.target = flow->target,
		.mode = flow->mode,
		.sequence_offset = flow->sequence_offset,
		.scales = flow->scales,
	};
	nat_rewrite(rewrite, flow, addresses, family, direction);
}

static __always_inline void mode_rewrite_entry(struct scratch *scratch, enum direction direction)
{
	const struct flow_entry *entry = &scratch->entry;

	mode_rewrite(&scratch->rewrite, &entry->flow, &entry->addresses, entry->flow.family, direction);
}

/* A number that depends on everything that mode_rewrite() has read, for flow_is_unchanged(). */
static __always_inline __u32 rewrite_dependency(const struct rewrite *rewrite)
{
	return rewrite_address_delta(rewrite) + rewrite_port_delta(rewrite) + rewrite->target + rewrite->mode +
	       rewrite->sequence_offset + rewrite->scales;
}

/* Changes what the mode changes in a packet besides addresses and ports, and returns the checksum's delta. */
static __always_inline __u32 mode_translate(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	return rewrite->mode & MODE_SPLICED ? splice_packet(context, packet, rewrite) : 0;
}

/* The same for the fast path. Returns false, and has changed nothing, if the packet needs mode_translate(). */
static __always_inline bool mode_translate_fast(hook_context *context, const struct packet *packet,
						const struct rewrite *rewrite, __u32 *delta)
{
	const bool forward = rewrite->direction == DIRECTION_FORWARD;
	struct tcphdr *tcp;

	if (!(rewrite->mode & MODE_SPLICED))
		return true;
	tcp = tcp_header(context, packet);
	if (!tcp || (forward && tcp->doff * 4 > sizeof(*tcp))) /* the options may have SACK blocks */
		return false;
	*delta = splice_header(tcp, rewrite, forward);
	return true;
}

/* ICMP errors. */

/* The same as mode_translate() for the packet that an error quotes. */
static __always_inline __u32 mode_translate_quote(hook_context *context, const struct quote *quote,
						  const struct rewrite *rewrite)
{
	return rewrite->mode & MODE_SPLICED ? splice_quote(context, quote, rewrite) : 0;
}

/* Turns the flow's rewrite into that of the error's own IP header. */
static __always_inline void mode_icmp_rewrite(struct rewrite *rewrite, const struct packet *packet,
					      const struct quote *quote)
{
	nat_icmp_rewrite(rewrite, packet, quote);
}

#endif
