/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* :allow and :deny. Only a packet that would open a flow is looked up. */
#ifndef WEIR_SELECT_ACCESS_H
#define WEIR_SELECT_ACCESS_H

#include "packet/packet.h"

/* Each list has a prefix of length 0 for each family, so a client is not found only while its list is being removed. */
__noinline bool is_denied(struct packet *packet, struct service *service)
{
	struct access_key key;
	const __u32 *allows;

	if (!packet || !service || !(service->flags & SERVICE_ACCESS))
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
