/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Translates ICMP errors about flows, so that path MTU discovery and "unreachable" messages work. An error quotes a packet that was
 * translated here. Reversed, that quote is the key of a packet in the other direction, and the error is rewritten like that packet.
 * It changes nothing about its flow.
 */
#ifndef WEIR_ICMP_ERROR_H
#define WEIR_ICMP_ERROR_H

#include "confirmed.h"
#include "output/send.h"
#include "packet/icmp.h"

/* Fills scratch->rewrite from the flow that has the quote's key in this direction. */
static __always_inline bool quote_find_flow(struct scratch *scratch, enum direction direction)
{
	struct flow_entry *entry = &scratch->entry;
	int id;

	entry_from_key(entry, scratch->packet.family, &scratch->quote.key, direction);
	id = flow_find(entry, direction, CONFIRMED);
	if (id >= 0)
		return confirmed_read(scratch, id, direction);
	if (!record_peek(entry, direction, HALF_OPEN) && !shadow_read(entry, direction))
		return false;
	mode_rewrite_quoted(scratch, direction);
	return true;
}

/* Finds the flow that an ICMP error is about. */
__noinline enum step icmp_find_flow(hook_context *context, struct scratch *scratch)
{
	struct quote *quote;
	enum reason reason;

	if (!scratch)
		return STEP_DEFER;
	quote = &scratch->quote;
	__builtin_memset(quote, 0, sizeof(*quote));
	reason = icmp_is_error(context, &scratch->packet) ? parse_quote(context, &scratch->packet, quote) :
							    REASON_PROTOCOL;
	if (reason)
		return refuse(scratch, reason);
	if (!to_listener_port(&quote->key) && !from_target_port(&quote->key))
		return refuse(scratch, REASON_ICMP_UNMATCHED);
	if (quote_find_flow(scratch, DIRECTION_REPLY) ||
	    (!scratch->packet.egress && quote_find_flow(scratch, DIRECTION_FORWARD)))
		return STEP_TRANSLATE;
	return refuse(scratch, REASON_ICMP_UNMATCHED);
}

/* Rewrites the quote, the outer header and the ICMP checksum. */
static __always_inline bool icmp_rewrite(hook_context *context, struct scratch *scratch, bool routed)
{
	const struct packet *packet = &scratch->packet;
	struct rewrite *rewrite = &scratch->rewrite;
	int delta = quote_rewrite(context, packet, &scratch->quote, rewrite,
				  mode_translate_quote(context, &scratch->quote, rewrite));

	mode_icmp_rewrite(rewrite, packet, &scratch->quote);
	return delta >= 0 &&
	       rewrite_network(context, packet->family, packet->network, &rewrite->source, &rewrite->destination,
			       routed) &&
	       icmp_fix_checksum(context, packet, delta,
				 packet->family == FAMILY_V6 ? rewrite_address_delta(rewrite) : 0);
}

/* Does for an ICMP error what hook_translate() does for other packets. */
__noinline enum step icmp_translate(hook_context *context, struct scratch *scratch)
{
	struct packet *packet;
	enum reason obstacle;
	bool routed;

	if (!scratch)
		return STEP_DEFER;
	packet = &scratch->packet;
	if (!packet->egress)
		hop_lookup(context, scratch);
	obstacle = obstacle_of(context, packet, &scratch->rewrite);
	scratch->obstacle = obstacle;
	if (is_drop(obstacle) || stays_untranslated(obstacle))
		return refuse(scratch, obstacle);
	routed = is_routed(packet, obstacle);
	if (routed && (!pop_vlan_tag(context, packet) || !rewrite_macs(context, &scratch->rewrite.hop)))
		return refuse(scratch, REASON_REWRITE_FAILED);
	return icmp_rewrite(context, scratch, routed) ? STEP_SEND : refuse(scratch, REASON_REWRITE_FAILED);
}

#endif
