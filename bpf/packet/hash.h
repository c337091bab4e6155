/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Hash functions. The Java code and its tests implement the same functions. */
#ifndef WEIR_PACKET_HASH_H
#define WEIR_PACKET_HASH_H

#include "packet/compiler.h"

/* Mixes a word into a hash. The constant comes from splitmix64 (Steele, Lea, Flood 2014). */
static __always_inline __u64 hash_mix(__u64 hash, __u64 word)
{
	hash = (hash ^ word) * 0xbf58476d1ce4e5b9ULL;
	return hash ^ (hash >> 32);
}

/* SipHash-1-3 (Aumasson and Bernstein 2012). Without the key, nobody can predict which inputs collide. */

struct siphash {
	__u64 v[4];
	__u64 bytes;
};

static __always_inline __u64 rotate_left(__u64 word, int bits)
{
	return word << bits | word >> (64 - bits);
}

static __always_inline void siphash_round(__u64 *v)
{
	v[0] += v[1];
	v[1] = rotate_left(v[1], 13) ^ v[0];
	v[0] = rotate_left(v[0], 32);
	v[2] += v[3];
	v[3] = rotate_left(v[3], 16) ^ v[2];
	v[0] += v[3];
	v[3] = rotate_left(v[3], 21) ^ v[0];
	v[2] += v[1];
	v[1] = rotate_left(v[1], 17) ^ v[2];
	v[2] = rotate_left(v[2], 32);
}

static __always_inline struct siphash siphash_begin(const __u64 *key)
{
	return (struct siphash){ .v = {
					 key[0] ^ 0x736f6d6570736575ULL,
					 key[1] ^ 0x646f72616e646f6dULL,
					 key[0] ^ 0x6c7967656e657261ULL,
					 key[1] ^ 0x7465646279746573ULL,
				 } };
}

static __always_inline void siphash_add(struct siphash *hash, __u64 word)
{
	hash->v[3] ^= word;
	siphash_round(hash->v);
	hash->v[0] ^= word;
	hash->bytes += sizeof(word);
}

static __always_inline __u64 siphash_end(struct siphash *hash)
{
	siphash_add(hash, hash->bytes << 56);
	hash->v[2] ^= 0xff;
#pragma clang loop unroll(disable) /* a shorter program is verified sooner */
	for (int i = 0; i < 3; i++)
		siphash_round(hash->v);
	return hash->v[0] ^ hash->v[1] ^ hash->v[2] ^ hash->v[3];
}

#endif
