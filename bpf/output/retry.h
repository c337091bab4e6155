/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Replays the client's SYN to try another target, after one has refused the connection. See flow/retry.h. */
#ifndef WEIR_OUTPUT_RETRY_H
#define WEIR_OUTPUT_RETRY_H

#include "flow/retry.h"
#include "output/reject.h"

/* The interface and the MACs that the SYN arrived with. */
struct syn_arrival {
	__u32 interface;
	__u32 macs[3];
};

/*
 * Rebuilds the saved SYN of the flow in scratch->entry, without its payload. Returns its length, or 0 if the saved copy
 * has been overwritten.
 */
__noinline int syn_restore(struct scratch *scratch, struct syn_arrival *arrival)
{
	const struct saved_syn *saved = scratch ? saved_syn_of(&scratch->entry) : NULL;
	struct answer *answer = answer_find();
	struct packet *packet;
	struct tcphdr *tcp;
	__u32 sum, length;

	if (!saved || !answer || !arrival)
		return 0;
	/*
	 * The SYN goes from the client to the VIP. Set the addresses in reverse, because answer_ip_header() swaps them.
	 */
	packet = &scratch->packet;
	__builtin_memcpy(packet->key.source, scratch->entry.addresses.vip, sizeof(packet->key.source));
	__builtin_memcpy(packet->key.destination, scratch->entry.addresses.client, sizeof(packet->key.destination));
	arrival->interface = saved->interface;
	__builtin_memcpy(arrival->macs, saved->macs, sizeof(arrival->macs));
	length = (saved->header[3] >> 4 & 15) * 4;
	answer_ip_header(answer, packet, IPPROTO_TCP, length);
	tcp = (void *)(answer->packet + answer_header_length(packet));
	__builtin_memcpy((__u32 *)tcp, saved->header, sizeof(saved->header));

	sum = saved_syn_seed(&scratch->entry) + arrival->interface + arrival->macs[0] + arrival->macs[1] +
	      arrival->macs[2];
	for (__u32 i = 0; i < SYN_WORDS && i < length / 4; i++)
		sum += ((const __u32 *)tcp)[i];
	if (sum != saved->sum || length != tcp->doff * 4)
		return 0;
	tcp->check = 0;
	tcp->check = answer_checksum(packet, IPPROTO_TCP, length);
	return answer_header_length(packet) + length;
}

/* Resends the client's SYN after a target has refused it. Returns the TC verdict. */
__noinline int retry_syn(hook_context *context, struct scratch *scratch)
{
	struct syn_arrival arrival = {};
	int length;

	if (!scratch)
		return TC_ACT_SHOT;
	note_retried_refusal(&scratch->entry);
	count_reason(REASON_SYN_REFUSED);
	if (scratch->packet.family != scratch->entry.flow.family) {
		scratch->packet.family = scratch->entry.flow.family;
		if (!answer_change_family(context, scratch->packet.family))
			return TC_ACT_SHOT;
	}
	length = syn_restore(scratch, &arrival);
	if (length <= 0 || !answer_store(context, length) || bpf_skb_vlan_pop(context) || bpf_skb_vlan_pop(context) ||
	    bpf_skb_store_bytes(context, 0, arrival.macs, sizeof(arrival.macs), 0))
		return TC_ACT_SHOT;
	mark_unsent(context);
	return bpf_redirect(arrival.interface, BPF_F_INGRESS);
}

#endif
