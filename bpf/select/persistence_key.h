/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Helpers shared by select/persistence.h, which reads the persistence table, and flow/persistence.h, which writes it.
 */
#ifndef WEIR_SELECT_PERSISTENCE_KEY_H
#define WEIR_SELECT_PERSISTENCE_KEY_H

#include "packet/packet.h"

static __always_inline __be32 prefix_mask(int bits)
{
	return bpf_htonl(0xffffffff00000000ULL >> min_u32(bits < 0 ? 0 : bits, 32));
}

static __always_inline void persistence_key_set(struct persistence_key *key, const struct proxy_options *options,
						__u8 family, const __be32 *client)
{
	key->group = options->persistence_group;
	key->family = family;
	key->prefix = family == FAMILY_V6 ? options->persistence_prefix[1] : options->persistence_prefix[0];
	for (int i = 0; i < 4; i++)
		key->client[i] = client[i] & prefix_mask(key->prefix - 32 * i);
}

static __always_inline bool has_expired(const struct persistence *stored)
{
	return (__s32)(jiffies() - stored->expires) >= 0;
}

#endif
