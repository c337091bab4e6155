/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Proposes NAT source ports. The caller must check whether a proposed port is free; see source_port.h.
 *
 * UDP ports are random, because DNS needs unpredictable ports (RFC 5452).
 *
 * For TCP, a counter cycles through all ports. This is faster than random choice: on a busy target, a random port is
 * often in use, and each retry costs two cache misses.
 *
 * Each node shuffles the cycle into its own secret order, so that the ports are hard to guess. After a failover, this
 * also keeps the new node from hitting a long run of ports that the old node left in TIME-WAIT.
 *
 * The order is the same in every cycle, so an eavesdropper can learn it and predict ports. Only TCP sequence numbers
 * then protect the connections against forged packets.
 *
 * Each target has PORT_ROTATIONS counters, and a flow's NAT source address selects one of them. All VIPs share one
 * counter, so their ports are reused sooner.
 */
#ifndef WEIR_MODE_PORT_ROTATION_H
#define WEIR_MODE_PORT_ROTATION_H

#include "flow/port_index.h"
#include "select/load.h"

/*
 * Converts an offset in the NAT port range to a port, in host byte order. If several nodes share the range, rounds the
 * port up or down to one that this node owns. Returns 0 if the result is outside the range.
 */
static __always_inline __u32 source_port_at(__u32 offset, const struct settings *settings)
{
	__u32 port = wrap_port(settings->ports_first + offset), shares = settings->port_shares;

	/* Round to a port that this node owns. With two nodes, for example, one owns the even ports and one the odd. */
	if (shares > 1)
		port += settings->port_share - port % shares;
	return is_source_port(port, settings) ? port : 0;
}

static __always_inline __u32 random_source_port(const struct settings *settings)
{
	return source_port_at(bpf_get_prandom_u32() * (__u64)settings->ports_count >> 32, settings);
}

/* Rounds a 16-bit number up to the form 2^n - 1. */
static __always_inline __u32 covering_mask(__u32 number)
{
	number |= number >> 1;
	number |= number >> 2;
	number |= number >> 4;
	return number | number >> 8;
}

/* A pseudorandom permutation of the range 0 to "last", keyed by "secret". */
static __always_inline __u32 shuffle(__u32 number, __u32 last, __u32 secret)
{
	/* Round the size of the range down to a power of two, which the hash below requires. */
	const __u32 mask = covering_mask(last + 1) >> 1;

#pragma unroll
	for (int round = 0; round < 4; round++) {
		const __u32 mixed = (number + (secret >> 6 * round)) * 0x9e35 & mask;

		/*
		 * Each round shuffles the lower part of the range, and then reverses the whole range. The reversal lets
		 * the next round shuffle the upper part.
		 */
		number = last - (number <= mask ? mixed ^ mixed >> (7 - round) : number);
	}
	return number;
}

/* Returns the next port in the rotation of the flow's target and source address, or 0. "advances" must be a constant. */
static __always_inline __u32 next_rotation_port(struct load *load, const struct flow *flow, bool advances,
						const struct settings *settings)
{
	const __u32 shares = settings->port_shares ?: 1;
	const __u32 last = (settings->ports_count - 1) / shares;
	__u16 *counter = &load->port_counters[flow->source % PORT_ROTATIONS];
	const __u16 position = *counter < last ? *counter + 1 : 0;

	/* A race is harmless here: if two CPUs propose the same port, only one of them can reserve it. */
	if (advances)
		*counter = position;
	return source_port_at(shuffle(position, last, load->port_secret + flow->source) * shares, settings);
}

/* Returns the source port to try first for a new flow, or 0 if it finds none. */
static __always_inline __u32 first_source_port(const struct flow *flow, const struct settings *settings)
{
	struct load *load = load_of(flow->target);

	if (!load || flow->protocol == IPPROTO_UDP)
		return random_source_port(settings);
	if (!load->port_secret)
		load->port_secret = bpf_get_prandom_u32();
	return next_rotation_port(load, flow, true, settings);
}

/* Predicts first_source_port() for a TCP flow, without using up the port. */
static __always_inline __u32 peek_source_port(const struct flow *flow, const struct settings *settings)
{
	struct load *load = load_of(flow->target);

	return load ? next_rotation_port(load, flow, false, settings) : 0;
}

#endif
