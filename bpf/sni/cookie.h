/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * SYN cookies (RFC 4987 section 3.6). The SYN-ACK's sequence number lets us verify the client's ACK, and encodes the
 * options of the SYN. So a SYN needs no table entry, and a SYN flood evicts nothing.
 *
 *   bits 31 to 8: keyed_hash(addresses, ports, time, bits 7 to 0) + the client's first sequence number
 *   bits 7 to 5:  the client's MSS, rounded down
 *   bit 4:        SACK was agreed
 *   bits 3 to 0:  the client's window scale
 *
 * Because the cookie includes the first sequence number, a segment's offset in the client's stream can be computed
 * from the segment alone.
 *
 * As with all SYN cookies, a client whose final ACK is lost stays unknown until it sends data. If the protocol expects
 * the server to send first, that client hangs.
 */
#ifndef WEIR_SNI_COOKIE_H
#define WEIR_SNI_COOKIE_H

#include "abi/hello_maps.h"
#include "mode/splice.h"
#include "packet/compiler.h"
#include "packet/hash.h"

#define COOKIE_SECONDS 32
#define COOKIE_SACK 16

/*
 * Decodes the client's approximate MSS from a SYN cookie. The eight possible values are packed into integers, because
 * an array would need a BPF map.
 */
static __always_inline __u32 cookie_mss(__u32 cookie)
{
	/* Each constant packs four 16-bit MSS values. The first, 48, is the smallest MSS that Linux sends. */
	const __u64 small = 48 | 512ULL << 16 | 1140ULL << 32 | 1220ULL << 48;
	const __u64 large = 1340 | 1400ULL << 16 | 1440ULL << 32 | 1460ULL << 48;

	return (__u16)((cookie & 128 ? large : small) >> 16 * (cookie >> 5 & 3));
}

static __always_inline bool cookie_sack(__u32 cookie)
{
	return cookie & COOKIE_SACK;
}

static __always_inline __u32 cookie_scale(__u32 cookie)
{
	return cookie & 15;
}

/*
 * Returns the minimum lifetime of a SYN cookie, in jiffies. A cookie must stay valid for as long as we wait for the
 * ClientHello.
 */
static __always_inline __u32 cookie_period(__u32 hello_timeout, const struct settings *settings)
{
	__u32 least = COOKIE_SECONDS * settings->hz;

	return hello_timeout > least ? hello_timeout : least;
}

/* Hashes the addresses and ports of a client's packet, using the SYN cookie secret as the key. */
__noinline int tuple_hash(struct flow_key *key, __u32 salt)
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
	return tuple_hash(key, epoch << 8 | options);
}

/*
 * A SYN cookie has room only for a rounded MSS, so the exact MSS is cached. Returns this cookie's cache slot.
 *
 * A slot needs no lock, because it packs the cookie and the MSS into one word. If a later SYN overwrites the slot, the
 * connection falls back to the rounded MSS.
 */
static __always_inline __u64 *exact_mss_slot(__u32 cookie)
{
	struct hello_set *set = set_of(cookie >> 8);

	return set ? &set->exact_mss[(cookie >> 8) / HELLO_SETS % HELLO_EXACT_MSS] : NULL;
}

/* Returns the client's exact MSS if it is cached, or else the approximate MSS from the SYN cookie. */
static __always_inline __u32 cookie_client_mss(__u32 cookie)
{
	const __u64 *slot = exact_mss_slot(cookie);
	__u64 cached = slot ? READ_ONCE(*slot) : 0;

	return cached && cached >> 32 == cookie ? (__u16)cached : cookie_mss(cookie);
}

static __always_inline __u32 cookie_make(struct flow_key *key, const struct segment *syn, __u32 period)
{
	__u32 options = syn->scale | (syn->sack ? COOKIE_SACK : 0), size = 7, cookie;
	__u64 *slot;

	while (size && cookie_mss(size << 5) > syn->mss)
		size--;
	options |= size << 5;
	cookie = (cookie_hash(key, bpf_jiffies64() / period, options) + syn->sequence + 1) << 8 | options;
	slot = cookie_client_mss(cookie) == syn->mss ? NULL : exact_mss_slot(cookie);
	if (slot)
		*slot = (__u64)cookie << 32 | syn->mss;
	return cookie;
}

/*
 * Uses the SYN cookie to compute a segment's byte offset in the client's stream. The first segment has offset 0.
 *
 * An invalid cookie gives a random 24-bit number, which is almost always far too large to be a real offset.
 */
static __always_inline __u32 cookie_offset(struct flow_key *key, const struct segment *segment, __u32 period)
{
	__u32 cookie = segment->acknowledgment - 1, epoch = bpf_jiffies64() / period;
	__u32 base = segment->sequence - (cookie >> 8);
	__u32 offset = (base + cookie_hash(key, epoch, cookie)) & 0xffffff;

	return offset ? min_u32(offset, (base + cookie_hash(key, epoch - 1, cookie)) & 0xffffff) : 0;
}

#endif
