/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Finds and erases options in a TCP header (RFC 9293 section 3.1). */
#ifndef WEIR_PACKET_TCP_OPTIONS_H
#define WEIR_PACKET_TCP_OPTIONS_H

#include "packet/packet.h"

#define OPTION_BYTES 40

enum option_kind {
	OPTION_END = 0,
	OPTION_NOP = 1,
	OPTION_MSS = 2,
	OPTION_SCALE = 3,
	OPTION_SACK_PERMITTED = 4,
	OPTION_SACK = 5,
	OPTION_TIMESTAMPS = 8,
	OPTION_FAST_OPEN = 34,
	OPTION_EXPERIMENT = 254, /* used by Fast Open before it was assigned kind 34 */
};

/*
 * Steps over one TCP option. Returns:
 *   -(next offset)  if the option is of this kind
 *   next offset     if it is of another kind
 *   0               at the end, or if it is malformed
 *
 * Global, so that the verifier checks it only once.
 */
__noinline int option_next(hook_context *context, __u32 at, __u32 end, __u32 kind)
{
	const __u8 *option = packet_at(context, at_most(at, HEADERS_MAX + 1), 2);

	if (!option || at + 2 > end || option[0] == OPTION_END)
		return 0;
	if (option[0] == OPTION_NOP)
		return at + 1;
	if (option[1] < 2 || at + option[1] > end)
		return 0;
	return option[0] == kind ? -(at + option[1]) : at + option[1];
}

/* Finds an option. Returns (offset in the packet << 8) | length, or 0 if the header has no option of this kind. */
__noinline int option_find(hook_context *context, __u32 transport, __u32 kind)
{
	const struct tcphdr *tcp = packet_at(context, at_most(transport, HEADERS_MAX), sizeof(*tcp));
	__u32 at = transport + sizeof(*tcp), end;

	if (!tcp)
		return 0;
	end = transport + tcp->doff * 4;
#pragma clang loop unroll(disable)
	for (int i = 0; i < OPTION_BYTES; i++) {
		int next = option_next(context, at, end, kind);

		if (next <= 0)
			return next ? at << 8 | (-next - at) : 0;
		at = next;
	}
	return 0;
}

/*
 * Overwrites one byte of a TCP option with a NOP, and returns the checksum delta. The checksum adds 16-bit words, so
 * the delta depends on whether the offset is odd or even.
 */
__noinline int option_byte_erase(hook_context *context, __u32 at)
{
	__u8 *byte = packet_at(context, at_most(at, HEADERS_MAX + 1), 1);
	__u32 shift = at & 1 ? 8 : 0, before;

	if (!byte)
		return 0;
	before = *byte;
	*byte = OPTION_NOP;
	return (__u16) ~(before << shift) + (OPTION_NOP << shift);
}

/* Replaces an option with NOPs, if the header has it. Returns the delta of the checksum. */
__noinline int option_erase(hook_context *context, __u32 transport, __u32 kind)
{
	__u32 found = option_find(context, transport, kind), delta = 0;

#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < OPTION_BYTES && i < (found & 0xff); i++)
		delta += option_byte_erase(context, (found >> 8) + i);
	return delta;
}

#endif
