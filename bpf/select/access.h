/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Implements :allow and :deny. Only packets that would open a flow are checked. */
#ifndef WEIR_SELECT_ACCESS_H
#define WEIR_SELECT_ACCESS_H

#include "packet/packet.h"

/* A mask of the listener flags that is_denied() checks. If none is set, the fast path skips the call. */
#define SERVICE_MAY_DENY SERVICE_ACCESS

/*
 * Whether the listener's access list refuses the client. Every list has a catch-all prefix for each address family, so
 * the lookup can fail only while the list is being removed. In that case the client is refused.
 */
__noinline bool is_denied(struct packet *packet, struct service *service)
{
	struct access_key key;
	const __u32 *allows;

	if (!packet || !service)
		return false;
	if (!(service->flags & SERVICE_ACCESS))
		return false;
	key = (struct access_key){
		.prefix_length = ACCESS_BITS + (packet->family == FAMILY_V4 ? 32 : 128),
		.list = { service->access_list[0], service->access_list[1] },
		.family = packet->family,
	};
	__builtin_memcpy(key.client, packet->key.source, sizeof(key.client));
	allows = bpf_map_lookup_elem(&access_lists, &key);
	return !allows || !*allows;
}

#endif
