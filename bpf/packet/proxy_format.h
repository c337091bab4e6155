/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Writes a PROXY protocol header, version 1 or 2, into the per-CPU buffer in which packets are built (struct answer).
 * Each append function takes the offset at which to write, and returns the offset after the last byte written.
 */
#ifndef WEIR_PACKET_PROXY_FORMAT_H
#define WEIR_PACKET_PROXY_FORMAT_H

#include "packet/packet.h"

/* The BPF verifier needs an upper bound on buffer offsets. 256 bytes are enough for the IP, TCP and PROXY headers. */
#define PROXY_OFFSETS 256

/* Appends bytes. The length must be a compile-time constant. */
static __always_inline __u32 append(struct answer *answer, __u32 at, const void *bytes, __u32 length)
{
	__builtin_memcpy(answer->packet + at_most(at, PROXY_OFFSETS), bytes, length);
	return at + length;
}

static __always_inline __u32 append_byte(struct answer *answer, __u32 at, __u8 byte)
{
	return append(answer, at, &byte, 1);
}

/*
 * Appends a separator and a number as text, such as ".25" in base 10 or ":db8" in base 16. Pass 0 for no separator. The
 * number must be below 65,536.
 */
__noinline int append_number(__u32 at, __u32 separator, __u32 number, __u32 base)
{
	struct answer *answer = answer_find();
	__u32 unit = base * base * base * base;

	if (!answer)
		return at;
	if (separator)
		at = append_byte(answer, at, separator);
#pragma clang loop unroll(disable)
	for (int i = 0; i < 5; i++, unit /= base) {
		__u32 digit = number / unit % base;

		if (number >= unit || unit == 1)
			at = append_byte(answer, at, digit < 10 ? '0' + digit : 'a' + digit - 10);
	}
	return at;
}

/*
 * Returns a bit mask of the IPv6 address groups to abbreviate as "::". These are the longest run of two or more zero
 * groups. In a tie, the first run wins (RFC 5952).
 */
static __always_inline __u32 elided_groups(const __be16 *groups)
{
	__u32 starts = 0, length = 1;

#pragma unroll
	for (int i = 0; i < 8; i++)
		starts |= (__u32)(groups[i] - 1) >> 31 << i;
#pragma clang loop unroll(disable)
	for (; length < 8 && starts & starts >> 1; length++)
		starts &= starts >> 1;
	return length < 2 ? 0 : (starts & -starts) * ((1 << length) - 1);
}

/* Appends one 16-bit group of an IPv6 address as text. "elided" is a bit mask of the groups that "::" replaces. */
static __always_inline __u32 append_group(struct answer *answer, __u32 at, __u32 index, __u32 group, __u32 elided)
{
	if (!(elided >> index & 1))
		return append_number(at, index ? ':' : 0, group, 16);
	/*
	 * A run of elided groups prints one colon, and the next group adds the other. At the end of the address there
	 * is no next group, so print both.
	 */
	return index == 7 || !(elided << 1 >> index & 1) ? append_byte(answer, at, ':') : at;
}

/* Appends a space and an address as text: the VIP if is_vip is set, and otherwise the client's address. */
__noinline int append_address(__u32 at, struct flow_entry *entry, bool is_vip)
{
	struct answer *answer = answer_find();
	const __be32 *address;
	__u32 elided;

	if (!entry || !answer)
		return at;
	address = is_vip ? entry->addresses.vip : entry->addresses.client;
	if (entry->flow.family == FAMILY_V4) {
#pragma clang loop unroll(disable)
		for (int i = 0; i < 4; i++)
			at = append_number(at, i ? '.' : ' ', ((const __u8 *)address)[i], 10);
		return at;
	}
	at = append_byte(answer, at, ' ');
	elided = elided_groups((const __be16 *)address);
#pragma clang loop unroll(disable)
	for (int i = 0; i < 8; i++)
		at = append_group(answer, at, i, bpf_ntohs(((const __be16 *)address)[i]), elided);
	return at;
}

/*
 * Appends a version 1 header. The text is written as integer constants, because a string literal would need an extra
 * map for read-only data.
 */
static __always_inline __u32 append_v1(struct answer *answer, __u32 at, struct flow_entry *entry)
{
	at = append(answer, at, &(__be64){ bpf_cpu_to_be64(0x50524f5859205443) }, 8); /* "PROXY TC" */
	at = append_number(at, 'P', entry->flow.family, 10);
	at = append_address(append_address(at, entry, false), entry, true);
	at = append_number(at, ' ', bpf_ntohs(entry->flow.client_port), 10);
	at = append_number(at, ' ', bpf_ntohs(entry->flow.vip_port), 10);
	return append_byte(answer, append_byte(answer, at, '\r'), '\n');
}

static __always_inline __u32 proxy_v2_length(__u8 family)
{
	return family == FAMILY_V4 ? 28 : 52;
}

/* Writes a version 2 header, which takes proxy_v2_length() bytes. */
static __always_inline void proxy_v2_write(__be32 *header, __u8 family, const __be32 *client, __be16 client_port,
					   const __be32 *vip, __be16 vip_port)
{
	const __be32 ports = client_port | (__u32)vip_port << 16;

	/* The signature. */
	header[0] = bpf_htonl(0x0d0a0d0a);
	header[1] = bpf_htonl(0x000d0a51);
	header[2] = bpf_htonl(0x5549540a);
	/* The next word has the version and the PROXY command, the family and TCP, and the remaining length. */
	if (family == FAMILY_V4) {
		header[3] = bpf_htonl(0x2111000c);
		header[4] = client[0];
		header[5] = vip[0];
		header[6] = ports;
	} else {
		header[3] = bpf_htonl(0x21210024);
		__builtin_memcpy(&header[4], client, sizeof(struct in6_addr));
		__builtin_memcpy(&header[8], vip, sizeof(struct in6_addr));
		header[12] = ports;
	}
}

static __always_inline __u32 append_v2(struct answer *answer, __u32 at, const struct flow_entry *entry)
{
	const struct flow *flow = &entry->flow;

	proxy_v2_write((__be32 *)(answer->packet + at_most(at, PROXY_OFFSETS)), flow->family, entry->addresses.client,
		       flow->client_port, entry->addresses.vip, flow->vip_port);
	return at + proxy_v2_length(flow->family);
}

/*
 * Writes a flow's PROXY header at offset "at", and returns its length. Four zero bytes follow the header, as padding
 * for the checksum calculation.
 */
__noinline int proxy_header_write(struct flow_entry *entry, __u32 at)
{
	struct answer *answer = answer_find();
	__u32 end;

	if (!entry || !answer)
		return 0;
	end = entry->flow.mode & MODE_PROXY_V1 ? append_v1(answer, at, entry) : append_v2(answer, at, entry);
	append(answer, end, &(__u32){ 0 }, sizeof(__u32));
	return end - at;
}

#endif
