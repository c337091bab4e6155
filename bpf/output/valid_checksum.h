/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Verifies and computes the checksum of a whole packet at the TC hook. For temporary storage, these functions use
 * struct answer, the per-CPU buffer in which RSTs and ICMP errors are normally built.
 */
#ifndef WEIR_OUTPUT_VALID_CHECKSUM_H
#define WEIR_OUTPUT_VALID_CHECKSUM_H

#include "output/reject.h"

#define CHECKSUM_MAX_BYTES 0x10000

__noinline int part_sum(hook_context *context, __u32 from, __u32 length)
{
	struct answer *answer = answer_find();
	__u64 part = at_most(length - 1, CHECKSUM_PART - 1) + 1;

	if (!answer || bpf_skb_load_bytes(context, from, answer->packet, part))
		return 0;
	__builtin_memset(answer->packet + part, 0, sizeof(__u32));
	return checksum_fold(
		bpf_csum_diff(NULL, 0, (__be32 *)answer->packet, at_most((part + 3) & ~3, CHECKSUM_PART), 0));
}

/* Returns the checksum of a range of the packet, not folded. */
__noinline int bytes_sum(hook_context *context, __u32 from, __u32 length)
{
	__u32 sum = 0;

#pragma clang loop unroll(disable)
	for (__u32 done = 0; done < CHECKSUM_MAX_BYTES && done < length; done += CHECKSUM_PART)
		sum += part_sum(context, from + done, length - done);
	return sum;
}

/*
 * Whether a segment's TCP checksum is valid. Call this before copying the payload into a new segment. Otherwise corrupt
 * data would reach the target with a fresh, valid checksum.
 *
 * The check is skipped for fragments, for checksums that the NIC has verified, and for partial checksums (checksum
 * offload).
 */
__noinline bool has_valid_checksum(hook_context *context, struct packet *packet)
{
	const struct tcphdr *tcp = packet ? packet_at(context, packet->transport, sizeof(*tcp)) : NULL;
	__u32 length, pseudo;

	if (!tcp)
		return false;
	length = packet->network + packet->bytes - packet->transport;
	pseudo = checksum_pseudo(&packet->key, length);
	return packet->flags & (PACKET_GSO | PACKET_FIRST_FRAGMENT) || tcp->check == pseudo ||
	       bpf_csum_level(context, BPF_CSUM_LEVEL_QUERY) >= 0 ||
	       checksum_fold(pseudo + bytes_sum(context, packet->transport, length)) == 0xffff;
}

/*
 * Fills in a TCP or UDP checksum that the sender has left for the NIC to compute (checksum offload). If "if_absent" is
 * true, also adds a checksum to a UDP datagram that has none.
 *
 * The packet must not be a fragment. Returns false if the packet must be dropped.
 */
__noinline bool complete_checksum(hook_context *context, struct packet *packet, bool if_absent)
{
	__u32 offset, length, pseudo;
	__u16 check;

	if (!packet)
		return false;
	offset = packet->transport + checksum_offset(packet->key.protocol);
	length = packet->network + packet->bytes - packet->transport;
	pseudo = checksum_pseudo(&packet->key, length);
	if (bpf_skb_load_bytes(context, offset, &check, sizeof(check)))
		return false;
	if (check != pseudo && (check || !if_absent || !is_udp(packet)))
		return true;
	/*
	 * Add the pseudo header's sum only if the checksum field is empty. With checksum offload, the field already
	 * holds that sum, and bytes_sum() includes the field.
	 */
	check = ~checksum_fold((check ? 0 : pseudo) + (__u32)bytes_sum(context, packet->transport, length));
	check = check ?: 0xffff;
	return !bpf_skb_store_bytes(context, offset, &check, sizeof(check), BPF_F_RECOMPUTE_CSUM);
}

#endif
