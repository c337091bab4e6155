/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Flow lookup for each forwarding mode. See mode.h for an overview. */
#ifndef WEIR_MODE_MODE_LOOKUP_H
#define WEIR_MODE_MODE_LOOKUP_H

#include "mode/full_nat.h"
#include "mode/nat.h"
#include "mode/splice.h"

/*
 * Builds the lookup key for a packet. Do not use this for a target's reply in full NAT mode, because such a reply does
 * not contain the client's address.
 */
static __always_inline void mode_plain_key(struct flow_entry *entry, __u8 family, const struct flow_key *key,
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

/* Builds the lookup key for any packet. The fast path uses mode_plain_key() instead. */
__noinline int entry_from_key(struct flow_entry *entry, __u32 family, struct flow_key *key, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (!entry || !key)
		return 0;
	if (direction == DIRECTION_REPLY && may_be_for_source(settings, key) &&
	    full_nat_reply_key(entry, family, key)) {
		entry->direction = direction;
		entry_locate(entry, settings);
	} else {
		mode_plain_key(entry, family, key, direction, settings);
	}
	return 0;
}

/* SYN proxy functions. */

/* Whether this host answered the client's handshake itself, so that the client's SYN was never forwarded. */
static __always_inline bool mode_proxies_handshake(const struct flow *flow)
{
	return is_spliced(flow);
}

/*
 * Whether Weir itself answers the TCP handshakes of this listener, which it does for SNI routing. If so, Weir must see
 * each connection from its start, and cannot create a flow from a packet in mid-stream.
 */
static __always_inline bool mode_proxies_listener(const struct service *service)
{
	return service && service->flags & SERVICE_SNI;
}

/*
 * Whether to pass a packet for this listener to the SYN proxy. Call this only if the packet matches no established
 * flow.
 */
static __always_inline bool mode_hands_over_listener(const struct service *service)
{
	return !hook_proxies_handshakes() && mode_proxies_listener(service);
}

/*
 * Whether a packet of a half-open flow must be passed to the SYN proxy (weir_hello). This checks the flow instead of
 * its listener, because the listener may have gained or lost SNI routes since the flow began.
 */
static __always_inline bool mode_hands_over_flow(const struct packet *packet, const struct flow *flow,
						 enum direction direction)
{
	return !hook_proxies_handshakes() &&
	       (is_binding(flow) || (is_spliced(flow) && direction == DIRECTION_FORWARD && is_syn(packet)));
}

#endif
