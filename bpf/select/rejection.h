/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Decides whether to answer a dropped packet with an RST or an ICMP error. */
#ifndef WEIR_SELECT_REJECTION_H
#define WEIR_SELECT_REJECTION_H

#include "select/maglev.h"

static __always_inline bool is_always_answered(enum reason reason)
{
	return reason == REASON_ENDED || reason == REASON_CONNECTION_UNKNOWN || reason == REASON_TOO_BIG ||
	       reason == REASON_TTL_EXPIRED || reason == REASON_SYN_CHALLENGED;
}

/* Whether to answer a dropped packet with an RST or an ICMP error. */
__noinline bool is_rejected(struct packet *packet, enum reason reason)
{
	const struct settings *settings = settings_find();
	const struct service *service;
	struct choice choice;

	if (is_always_answered(reason))
		return true;
	/*
	 * Send an error to a loopback client, so that it can try another address. For example, a client of "localhost"
	 * may try ::1 first, and fall back to 127.0.0.1 only after an error.
	 */
	if (packet &&
	    (reason == REASON_NO_TARGET_OF_FAMILY || reason == REASON_DENIED || reason == REASON_OWN_CLIENT) &&
	    address_is_loopback(packet->family, packet->key.source))
		return true;
	if (!packet || (reason != REASON_NO_TARGET && reason != REASON_NO_TARGET_OF_FAMILY &&
			reason != REASON_OWN_CLIENT && reason != REASON_TARGET_FULL))
		return false;
	service = listener_find(packet);
	/*
	 * Before sending an RST for lack of a target, confirm that the listener really has none. The packet could
	 * instead belong to a peer's working connection, whose target this node does not know.
	 */
	return service && service->flags & SERVICE_REJECT &&
	       (reason == REASON_OWN_CLIENT || reason == REASON_TARGET_FULL ||
		select_slot(packet, service, settings, &choice));
}

#endif
