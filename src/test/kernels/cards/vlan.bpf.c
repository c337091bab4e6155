/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Emulates a switch's access port for VLAN 7, for hosts whose kernel has no VLAN support. "push" tags the frames that
 * enter the port, and "pop" untags those that leave it.
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define VLAN 7
#define VLAN_ID_MASK 0xfff

SEC("push")
int add_tag(struct __sk_buff *skb)
{
	return bpf_skb_vlan_push(skb, bpf_htons(0x8100), VLAN) ? TC_ACT_SHOT : TC_ACT_OK;
}

SEC("pop")
int take_tag(struct __sk_buff *skb)
{
	if (!skb->vlan_present || (skb->vlan_tci & VLAN_ID_MASK) != VLAN)
		return TC_ACT_SHOT; /* belongs to another VLAN */
	return bpf_skb_vlan_pop(skb) ? TC_ACT_SHOT : TC_ACT_OK;
}

char vlan_license[] SEC("license") = "GPL";
