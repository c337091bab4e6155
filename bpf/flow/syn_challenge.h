/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Protects NAT source ports during a SYN flood.
 *
 * When a target's source ports run out, a new SYN takes the port of a half-open flow. Forged SYNs could thus
 * break the handshakes of real clients. So a client must prove that its address is real before it can take the
 * port of a recent half-open flow:
 *
 * 1. Weir answers the SYN with an ACK that carries a secret number. Weir stores nothing yet.
 * 2. To the client, this looks like an ACK from a socket in TIME-WAIT. So the client sends an RST with the same
 *    number (RFC 9293 section 3.10.7.3).
 * 3. Weir records the address as verified, and the client retransmits its SYN.
 */
#ifndef WEIR_FLOW_SYN_CHALLENGE_H
#define WEIR_FLOW_SYN_CHALLENGE_H

#include "flow/port_index.h"

#define PROOF_SECONDS 64 /* a client address stays verified for at least this long, and at most twice as long */

/* Returns the secret ACK number that Weir sends to challenge this client's SYN. */
__noinline int challenge_number(struct flow_key *key)
{
	const struct settings *settings = settings_find();
	struct siphash hash;

	if (!key)
		return 0;
	hash = siphash_begin((__u64[2]){ settings->table_key, ~settings->table_key });
#pragma clang loop unroll(disable)
	for (int i = 0; i < 4; i++)
		siphash_add(&hash, (__u64)key->source[i] << 32 | key->destination[i]);
	siphash_add(&hash, (__u32)key->source_port << 16 | key->destination_port);
	return siphash_end(&hash);
}

/*
 * Returns an address's slot in the cache of verified clients. Also writes the address's current token to *present. The
 * address is verified if the slot holds that token.
 */
static __always_inline __u32 *proof_find(const __be32 *address, __u32 *present, const struct settings *settings)
{
	__u64 hash = hash_mix(hash_mix(settings->table_key, (__u64)address[0] << 32 | address[1]),
			      (__u64)address[2] << 32 | address[3]);
	struct port_set *set = port_set_of((hash >> 32) * settings->port_sets >> 32 << SLOT_BITS);

	/* The token is the address's hash plus a coarse timestamp. The timestamp makes old tokens invalid. */
	*present = hash + bpf_jiffies64() / (PROOF_SECONDS * settings->hz);
	return set ? &set->proof : NULL;
}

__noinline bool is_proven(struct flow_key *key)
{
	const struct settings *settings = settings_find();
	__u32 present = 0, *proof = key ? proof_find(key->source, &present, settings) : NULL;

	/* The stored proof is valid if it was made in the current time period or the previous one. */
	return proof && present - *proof <= 1;
}

/*
 * Checks a client's answer to a SYN challenge. If it is correct, marks the client's address as verified and returns
 * true.
 */
__noinline bool challenge_accept(struct flow_key *key, __u32 sequence)
{
	const struct settings *settings = settings_find();
	__u32 present, *proof;

	if (!key || sequence != (__u32)challenge_number(key))
		return false;
	proof = proof_find(key->source, &present, settings);
	if (proof)
		*proof = present;
	return true;
}

#endif
