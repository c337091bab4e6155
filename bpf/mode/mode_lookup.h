/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The part of mode.h that finds a packet's record, and decides which packets weir_hello handles. */
#ifndef WEIR_MODE_MODE_LOOKUP_H
#define WEIR_MODE_MODE_LOOKUP_H

#include "mode/full_nat.h"
#include "mode/nat.h"
#include "mode/splice.h"

/*
 * Builds the lookup key for a packet in this direction that contains the client's real address, unlike a full-NAT
 * reply.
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

/* Builds the lookup key for any packet. The fast paths use mode_plain_key() instead. */
__noinline int entry_from_key(struct flow_entry *entry, __u32 family, struct flow_key *key, enum direction direction)
{
	const struct settings *settings = settings_find();

	if (!entry || !key || !settings)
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

/* Proxied handshakes. */

/* Whether this host answered the client's handshake itself, so that the client's SYN was never forwarded. */
static __always_inline bool mode_proxies_handshake(const struct flow *flow)
{
	return is_spliced(flow);
}

/* Whether this host answers the SYNs for a listener. Such a listener cannot adopt connections mid-stream. */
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

#endif
