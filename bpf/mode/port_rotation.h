/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Proposes NAT source ports. The caller must check whether a proposed port is free; see source_port.h.
 *
 * For TCP, a counter cycles through all ports, so it proposes the least recently tried port. Random ports would often
 * be taken on a busy target, and each retry costs two cache misses. Each target has a few counters, and the source
 * address selects one. If several addresses share a counter, as all VIPs do, their ports repeat sooner.
 *
 * Each node shuffles the port order with its own secret, which makes ports harder to guess. This also helps after a
 * failover: with the same order, the new node could hit a long run of ports that the old node left in TIME-WAIT.
 *
 * Every cycle has the same order, so an eavesdropper can predict the next ports. TCP's sequence numbers still protect
 * the connections. UDP ports are always random, because DNS needs unpredictable ports (RFC 5452).
 */
#ifndef WEIR_MODE_PORT_ROTATION_H
#define WEIR_MODE_PORT_ROTATION_H

#include "flow/port_index.h"
#include "select/load.h"

/*
 * Returns the port at an offset in the range of source ports, in host byte order. If the nodes of a cluster divide the
 * ports among themselves, returns a nearby port of this node's share. Returns 0 if the result is outside the range.
 */
static __always_inline __u32 source_port_at(__u32 offset, const struct settings *settings)
{
	__u32 port = wrap_port(settings->ports_first + offset), shares = settings->port_shares;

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

/*
 * Shuffles the numbers from 0 to "last". Each step is reversible, so no two numbers get the same result.
 *
 * The multiplication needs a range whose size is a power of two. For example, if "last" is 99, a round shuffles only 0
 * to 63. The round then replaces each number n with 99 - n, so that the next round also shuffles the other numbers.
 */
static __always_inline __u32 shuffle(__u32 number, __u32 last, __u32 secret)
{
	const __u32 mask = covering_mask(last + 1) >> 1;

#pragma unroll
	for (int round = 0; round < 4; round++) {
		const __u32 mixed = (number + (secret >> 6 * round)) * 0x9e35 & mask;

		number = last - (number <= mask ? mixed ^ mixed >> (7 - round) : number);
	}
	return number;
}

/*
 * Returns the port to try first for a new flow, or 0. The counter needs no atomic update: if two CPUs propose the same
 * port, only one of them can reserve it.
 */
static __always_inline __u32 first_source_port(const struct flow *flow, const struct settings *settings)
{
	struct load *load = load_of(flow->target);
	const __u32 shares = settings->port_shares ?: 1;
	const __u32 last = (settings->ports_count - 1) / shares;
	__u16 *counter, position;

	if (!load || flow->protocol == IPPROTO_UDP)
		return random_source_port(settings);
	if (!load->port_secret)
		load->port_secret = bpf_get_prandom_u32();
	counter = &load->port_counters[flow->source % PORT_ROTATIONS];
	position = *counter < last ? *counter + 1 : 0;
	*counter = position;
	return source_port_at(shuffle(position, last, load->port_secret + flow->source) * shares, settings);
}

#endif
