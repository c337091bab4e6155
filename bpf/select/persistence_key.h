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

/* Fills in the key of a client. *key must be WORD_ALIGNED. */
static __always_inline void persistence_key_set(struct persistence_key *key, const struct proxy_options *options,
						__u8 family, const __be32 *client)
{
	const int prefix = family == FAMILY_V6 ? options->persistence_prefix[1] : options->persistence_prefix[0];

	if (family == FAMILY_V6) {
		store_pair(&key->client[0], client[0] & prefix_mask(prefix), client[1] & prefix_mask(prefix - 32));
		store_pair(&key->client[2], client[2] & prefix_mask(prefix - 64), client[3] & prefix_mask(prefix - 96));
	} else {
		store_pair(&key->client[0], client[0] & prefix_mask(prefix), 0);
		store_pair(&key->client[2], 0, 0);
	}
	_Static_assert(offsetof(struct persistence_key, family) == 20, "the last word must hold family and prefix");
	store_pair(&key->group, options->persistence_group, family | prefix << 16);
}

static __always_inline bool has_expired(const struct persistence *stored)
{
	return (__s32)(jiffies() - stored->expires) >= 0;
}

#endif
