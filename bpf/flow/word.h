/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The first 64-bit word of a flow record holds the client's address and port, the state and the flags. A single load
 * reads them all. A compare-and-swap on this word changes the state safely: it fails if the record has been reused for
 * another client.
 */
#ifndef WEIR_FLOW_WORD_H
#define WEIR_FLOW_WORD_H

#include "packet/packet.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "records are compared by words");

/* Bit masks for sets of enum flow_state. */
#define STATE(state) (1u << (state))
#define CONFIRMED (STATE(FLOW_ESTABLISHED) | STATE(FLOW_CLOSING) | STATE(FLOW_SILENT))
#define IN_HANDSHAKE (STATE(FLOW_SYN_SENT) | STATE(FLOW_SYN_RECEIVED))
#define PICKED_UP (STATE(FLOW_PICKED_UP) | STATE(FLOW_PICKED_UP_FIN))
#define GUESTS (STATE(FLOW_GUEST) | STATE(FLOW_GUEST_CLOSING))
#define PER_DATAGRAM STATE(FLOW_PER_DATAGRAM)
#define HALF_OPEN (IN_HANDSHAKE | PICKED_UP | STATE(FLOW_UDP_NEW) | STATE(FLOW_UDP_ANSWERED) | GUESTS | PER_DATAGRAM)
#define SHADOWED STATE(FLOW_SHADOWED)
#define REPLACED STATE(FLOW_REPLACED)
#define ANY_STATE 0xffff

static __always_inline bool is_in(__u32 states, __u8 state)
{
	return states >> (state & 31) & 1;
}

static __always_inline __u64 word_at(const void *record, __u32 offset)
{
	return *(const volatile __u64 *)(record + offset);
}

static __always_inline __u64 flow_word(const struct flow *flow)
{
	return word_at(flow, 0);
}

/* Extracts the client's address and port from a record's first 8 bytes. */
static __always_inline __u64 client_of(__u64 word)
{
	return word << 16 >> 16;
}

static __always_inline __u8 state_of(__u64 word)
{
	return word >> 48;
}

static __always_inline __u8 flags_of(__u64 word)
{
	return word >> 56;
}

static __always_inline __u64 word_with(__u64 word, __u8 state, __u8 flags)
{
	return client_of(word) | (__u64)state << 48 | (__u64)flags << 56;
}

static __always_inline bool same_client(__u64 word, __u64 other)
{
	__u64 difference = (word ^ other) << 16;

	/*
	 * This barrier saves a register. Without it, the compiler replaces the shift above with an AND, and needs a
	 * register for the 64-bit mask.
	 */
	barrier_var(difference);
	return !difference;
}

/*
 * Validates a lock-free read of a flow record. Returns false if another CPU has reused the record for a
 * different client in the meantime. The caller must:
 *
 * 1. Read the record's first 8 bytes, which identify the client, into "word".
 * 2. Read the other fields that it needs, and combine them in any way into "digest".
 * 3. Call this function, which reads the first 8 bytes again.
 *
 * "digest" only creates a data dependency, so that an arm64 CPU cannot run step 3 before step 2.
 */
static __always_inline bool flow_is_unchanged(const struct flow *flow, __u64 word, __u64 digest)
{
	return same_client(flow_word(load_after(digest, flow)), word);
}

static __always_inline __u32 flow_proxy(const struct flow *flow)
{
	return *(const __u32 *)flow->proxy & 0xffffff;
}

static __always_inline void flow_set_proxy(struct flow *flow, __u32 proxy)
{
	flow->proxy[0] = proxy;
	flow->proxy[1] = proxy >> 8;
	flow->proxy[2] = proxy >> 16;
}

#endif
