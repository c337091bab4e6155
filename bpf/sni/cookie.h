/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * SYN cookies (RFC 4987 section 3.6): the first sequence number that a client is told proves its handshake and holds the options of its
 * SYN. So a SYN takes no memory, and a flood of them pushes nobody out.
 *
 *   bits 31 to 8: a keyed hash of the ends, the time and bits 7 to 0, plus the client's first sequence number
 *   bits 7 to 5: its MSS, rounded down    bit 4: it takes SACK    bits 3 to 0: the scale of its windows
 *
 * Because of the sum, any segment that acknowledges a cookie tells how far behind the client's first byte it begins.
 */
#ifndef WEIR_SNI_COOKIE_H
#define WEIR_SNI_COOKIE_H

#include "abi/hello_maps.h"
#include "packet/hash.h"

#define COOKIE_SECONDS 32 /* one is good for this time at least, and for twice that at most */
#define COOKIE_SACK 16
#define NO_SCALE 15
#define MSS_LEAST 536 /* RFC 9293 section 3.7.1 */

/* Ethernet's for both families, those of common tunnels, and of jumbo frames. In words, since a table would be one more map. */
static __always_inline __u32 cookie_mss(__u32 cookie)
{
	const __u64 small = MSS_LEAST | 1200ULL << 16 | 1300ULL << 32 | 1360ULL << 48;
	const __u64 large = 1400 | 1440ULL << 16 | 1460ULL << 32 | 8940ULL << 48;

	return (__u16)((cookie & 128 ? large : small) >> 16 * (cookie >> 5 & 3));
}

static __always_inline __u32 cookie_scale(__u32 cookie)
{
	return cookie & 15;
}

static __always_inline __u32 cookie_epoch(const struct settings *settings)
{
	return bpf_jiffies64() / (COOKIE_SECONDS * settings->hz);
}

/* Of a client's packets, by the cookies' secret. */
__noinline int ends_hash(struct flow_key *key, __u32 salt)
{
	const struct hello_state *state = hello_state_find();
	struct siphash hash;

	if (!key || !state)
		return 0;
	hash = siphash_begin(state->key);
	for (int i = 0; i < 4; i++)
		siphash_add(&hash, (__u64)key->source[i] << 32 | key->destination[i]);
	siphash_add(&hash, (__u64)salt << 32 | (__u32)key->source_port << 16 | key->destination_port);
	return siphash_end(&hash);
}

static __always_inline __u32 cookie_hash(struct flow_key *key, __u32 epoch, __u8 options)
{
	return ends_hash(key, epoch << 8 | options);
}

static __always_inline __u32 cookie_make(struct flow_key *key, const struct segment *syn,
					 const struct settings *settings)
{
	__u32 options = syn->scale | (syn->sack ? COOKIE_SACK : 0), size = 7;

	while (size && cookie_mss(size << 5) > syn->mss)
		size--;
	options |= size << 5;
	return (cookie_hash(key, cookie_epoch(settings), options) + syn->sequence + 1) << 8 | options;
}

/* How far behind the client's first byte a segment begins. Without a good cookie it is any number below 2^24. */
static __always_inline __u32 cookie_distance(struct flow_key *key, const struct segment *segment,
					     const struct settings *settings)
{
	__u32 cookie = segment->acknowledgment - 1, epoch = cookie_epoch(settings);
	__u32 base = segment->sequence - (cookie >> 8);
	__u32 distance = (base + cookie_hash(key, epoch, cookie)) & 0xffffff;

	return distance ? min_u32(distance, (base + cookie_hash(key, epoch - 1, cookie)) & 0xffffff) : 0;
}

#endif
