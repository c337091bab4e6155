/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Skips a PROXY protocol header (version 1 or 2), which an upstream load balancer may send before the ClientHello. The
 * header is not interpreted, and is forwarded to the target with all other bytes.
 */
#ifndef WEIR_SNI_PROXY_HEADER_H
#define WEIR_SNI_PROXY_HEADER_H

#include "abi/hello.h"
#include "packet/compiler.h"

#define PROXY_V1_SIGNATURE "PROXY "
#define PROXY_V1_MAX_BYTES 107
#define PROXY_V2_SIGNATURE "\r\n\r\n\0\r\nQUIT\n"
#define PROXY_V2_FIXED_BYTES 16 /* signature (12), version/command (1), family (1), length (2) */

enum proxy_header {
	PROXY_HEADER_INVALID,
	PROXY_HEADER_PARTIAL,
	PROXY_HEADER_COMPLETE,
};

static __always_inline bool may_begin_proxy_header(__u8 byte)
{
	return byte == PROXY_V1_SIGNATURE[0] || byte == PROXY_V2_SIGNATURE[0];
}

/*
 * Whether byte != signature[index]. Avoids indexing the string at run time, because the string would then be stored in
 * .rodata, which needs its own BPF map.
 */
static __always_inline bool breaks_signature(const char *signature, __u32 length, __u32 index, __u8 byte)
{
	__u64 low = 0, high = 0;

#pragma unroll
	for (__u32 i = 0; i < length; i++)
		*(i < 8 ? &low : &high) |= (__u64)signature[i] << 8 * (i % 8);
	return index < length && byte != (__u8)((index < 8 ? low : high) >> 8 * (index % 8));
}

/*
 * Parses one byte of a PROXY header. Once the header's length is known, skips the rest and returns
 * PROXY_HEADER_COMPLETE.
 */
static __always_inline enum proxy_header proxy_header_read(struct hello_reader *reader, __u8 first_byte, __u8 byte)
{
	__u32 index = reader->at++;
	__u16 last_two = reader->value = reader->value << 8 | byte;

	if (first_byte == PROXY_V1_SIGNATURE[0]) {
		if (breaks_signature(PROXY_V1_SIGNATURE, sizeof(PROXY_V1_SIGNATURE) - 1, index, byte))
			return PROXY_HEADER_INVALID;
		if (last_two == ('\r' << 8 | '\n'))
			return PROXY_HEADER_COMPLETE;
		return reader->at < PROXY_V1_MAX_BYTES ? PROXY_HEADER_PARTIAL : PROXY_HEADER_INVALID;
	}
	if (breaks_signature(PROXY_V2_SIGNATURE, sizeof(PROXY_V2_SIGNATURE) - 1, index, byte) ||
	    (index == sizeof(PROXY_V2_SIGNATURE) - 1 && byte >> 4 != 2))
		return PROXY_HEADER_INVALID;
	if (reader->at < PROXY_V2_FIXED_BYTES)
		return PROXY_HEADER_PARTIAL;
	reader->at = min_u32(PROXY_V2_FIXED_BYTES + last_two, HELLO_ROOM);
	return PROXY_HEADER_COMPLETE;
}

#endif
