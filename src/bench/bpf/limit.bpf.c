// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Estimates the machine's limit for a load balancer that keeps one record per flow. These programs make the memory
 * accesses and kernel calls that Weir cannot avoid. They check nothing, count nothing and choose no target.
 */
#include <stdbool.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/tcp.h>
#include <bpf/bpf_helpers.h>
#include "abi/flow.h"

#define ADDRESS_FAMILY_INET 2

/*
 * The instructions that wait for the record. They stand for comparing the key, rewriting the packet and updating its
 * checksums. With far fewer, the CPU would already read the next packet's record during the wait.
 */
#define DEPENDENT_INSTRUCTIONS 80

/* User space gives this table the size of Weir's flow table. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct flow_bucket);
} table SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} bucket_count SEC(".maps");

/* Returns a client's bucket, and stores the client's position in that bucket in *way. */
static __always_inline struct flow_bucket *bucket_of(__be32 address, __be16 port, __u64 *way)
{
	const __u32 *buckets = bpf_map_lookup_elem(&bucket_count, &(__u32){ 0 });
	__u64 hash = ((__u64)address << 32 | port) * 0x9e3779b97f4a7c15ULL;

	hash = (hash ^ hash >> 32) * 0x94d049bb133111ebULL;
	*way = (hash >> 8 & 0xffff) * FLOW_WAYS >> 16;
	return buckets ? bpf_map_lookup_elem(&table, &(__u32){ (hash >> 32) * *buckets >> 32 }) : NULL;
}

/* Runs DEPENDENT_INSTRUCTIONS additions on a value from the record, writes the result to the packet, and sends it. */
static __always_inline int rewrite_and_send(struct xdp_md *context, struct tcphdr *tcp, __u64 value)
{
	__u64 first = value, second = value, third = value, fourth = value;

#pragma unroll
	for (int i = 0; i < DEPENDENT_INSTRUCTIONS / 4; i++)
		asm volatile("%0 += 1; %1 += 1; %2 += 1; %3 += 1"
			     : "+r"(first), "+r"(second), "+r"(third), "+r"(fourth));
	tcp->check = first + second + third + fourth;
	return bpf_redirect(context->ingress_ifindex, 0);
}

/* Returns the TCP header that follows an IP header of this length, or NULL if the frame is too short. */
static __always_inline struct tcphdr *tcp_after(const struct xdp_md *context, __u32 ip_header_length)
{
	struct tcphdr *tcp = (void *)(long)context->data + ETH_HLEN + ip_header_length;

	return (void *)(tcp + 1) <= (void *)(long)context->data_end ? tcp : NULL;
}

/* A client's packet of an established IPv4 flow reads one cache line. */
SEC("xdp.frags")
int established_v4(struct xdp_md *context)
{
	struct tcphdr *tcp = tcp_after(context, sizeof(struct iphdr));
	const struct flow_bucket *bucket;
	__u64 way;

	bucket = tcp ? bucket_of(((struct iphdr *)tcp - 1)->saddr, tcp->source, &way) : NULL;
	return bucket ? rewrite_and_send(context, tcp, bucket->flows[way].address) : XDP_ABORTED;
}

/* With IPIP, the packet also needs room for the outer header. */
SEC("xdp.frags")
int established_ipip(struct xdp_md *context)
{
	struct tcphdr *tcp = tcp_after(context, sizeof(struct iphdr));
	const struct flow_bucket *bucket;
	__u32 target;
	__u64 way;

	bucket = tcp ? bucket_of(((struct iphdr *)tcp - 1)->saddr, tcp->source, &way) : NULL;
	if (!bucket)
		return XDP_ABORTED;
	target = bucket->flows[way].address;
	if (bpf_xdp_adjust_head(context, -(int)sizeof(struct iphdr)))
		return XDP_ABORTED;
	tcp = tcp_after(context, 2 * sizeof(struct iphdr));
	return tcp ? rewrite_and_send(context, tcp, target) : XDP_ABORTED;
}

/* An IPv6 flow's three addresses do not leave enough room in one cache line, so its packets read two. */
SEC("xdp.frags")
int established_v6(struct xdp_md *context)
{
	struct tcphdr *tcp = tcp_after(context, sizeof(struct ipv6hdr));
	const struct flow_bucket *bucket;
	const struct flow *pair;
	__u64 way;

	bucket = tcp ? bucket_of(((struct ipv6hdr *)tcp - 1)->saddr.in6_u.u6_addr32[3], tcp->source, &way) : NULL;
	if (!bucket)
		return XDP_ABORTED;
	pair = &bucket->flows[way & ~1];
	return rewrite_and_send(context, tcp, pair[0].address + pair[1].address);
}

/* Each packet of an IPv4 handshake changes its record under the bucket's lock. A SYN-ACK also needs the client's route. */
SEC("xdp.frags")
int handshake_v4(struct xdp_md *context)
{
	struct tcphdr *tcp = tcp_after(context, sizeof(struct iphdr));
	struct flow_bucket *bucket;
	const struct iphdr *ip;
	bool is_reply;
	__u32 value;
	__u64 way;

	if (!tcp)
		return XDP_ABORTED;
	ip = (struct iphdr *)tcp - 1;
	is_reply = tcp->syn && tcp->ack;
	bucket = bucket_of(is_reply ? ip->daddr : ip->saddr, is_reply ? tcp->dest : tcp->source, &way);
	if (!bucket)
		return XDP_ABORTED;
	value = *(volatile __u32 *)&bucket->flows[way].seen; /* loads in parallel with the lock */
	bpf_spin_lock(&bucket->lock);
	bucket->flows[way].seen = value + 1;
	bpf_spin_unlock(&bucket->lock);
	if (is_reply) {
		struct bpf_fib_lookup route = { .family = ADDRESS_FAMILY_INET,
						.ifindex = context->ingress_ifindex,
						.ipv4_dst = ip->daddr };

		if (bpf_fib_lookup(context, &route, sizeof(route), 0) != BPF_FIB_LKUP_RET_SUCCESS)
			return XDP_ABORTED;
	}
	return rewrite_and_send(context, tcp, value);
}

char bench_license[] SEC("license") = "Dual BSD/GPL";
