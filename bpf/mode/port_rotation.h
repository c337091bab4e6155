/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Proposes NAT source ports. The caller must check whether a proposed port is free; see source_port.h.
 *
 * UDP ports are random, because DNS needs unpredictable ports (RFC 5452).
 *
 * TCP ports come from a counter that cycles through all ports. This is faster than random choice: on a busy target, a
 * random port is often in use, and each retry costs two cache misses.
 *
 * Each target has only a few counters, so several NAT source addresses may have to share one. VIPs that serve as source
 * addresses always share one. A shared counter cycles faster, so ports are reused sooner.
 *
 * Each node goes through the ports in its own secret order, so that they are hard to guess. This also helps after a
 * failover: if both nodes used the same order, the new node could hit a long run of ports that the old node left in
 * TIME-WAIT.
 *
 * Limitation: a node repeats its order in every cycle, so an eavesdropper can learn it. The connections are then
 * protected only by their sequence numbers.
 */
#ifndef WEIR_MODE_PORT_ROTATION_H
#define WEIR_MODE_PORT_ROTATION_H

#include "flow/port_index.h"
#include "select/load.h"

/*
 * Returns the NAT source port at this offset in the port range, in host byte order; 0 if it is out of range.
 *
 * Cluster nodes may split the ports: with two nodes, one uses the even ports and the other the odd ports. The result is
 * then rounded to one of this node's ports.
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
 * Maps "number" to its place in a pseudorandom permutation of the range 0 to "last". No two inputs give the same
 * result.
 *
 * Each round scrambles the number with a reversible hash. This hash works only on a range whose size is a power of two,
 * so it skips the numbers above "mask". Each round therefore also mirrors the whole range, which moves the skipped
 * numbers to the low end for the next round.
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
