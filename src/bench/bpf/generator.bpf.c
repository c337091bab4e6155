// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * The benchmark's traffic programs: a packet generator that BPF_PROG_TEST_RUN runs in live-frames mode, a sink that
 * counts packets, and a minimal forwarder as a baseline.
 */
#include <linux/if_ether.h>
#include <linux/ip.h>
#include "packet/checksum.h"
#include "plan.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct plan);
} plans SEC(".maps");

enum count {
	COUNT_SUNK = 0,
	COUNT_MAX = 1,
};

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, COUNT_MAX);
	__type(key, __u32);
	__type(value, __u64);
} counts SEC(".maps");

/* The interface to which the program `redirect` sends every frame. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} ways SEC(".maps");

/* The number of 8-byte words that are written in each 60-byte frame. They cover the Ethernet, IP and UDP headers. */
#define GENERATED_WORDS 7

/*
 * Generates one packet. It writes all headers every time, because BPF_PROG_TEST_RUN in live-frames mode reuses packet
 * buffers without resetting them.
 */
SEC("xdp.frags")
int generate(struct xdp_md *context)
{
	void *data = (void *)(long)context->data, *end = (void *)(long)context->data_end;
	struct iphdr *ip = data + sizeof(struct ethhdr);
	__u32 zero = 0;
	struct plan *plan = bpf_map_lookup_elem(&plans, &zero);
	__be32 client, first;

	if (!plan || !plan_write(plan, context, GENERATED_WORDS, &client) || (void *)(ip + 1) > end)
		return XDP_DROP;
	first = bpf_htonl(plan->client);
	ip->check = checksum_apply(ip->check, checksum_address_delta(&first, &client, 1));
	return bpf_redirect(plan->interface, 0);
}

/* Counts and drops IPv4, and passes other traffic such as neighbour discovery. */
SEC("xdp.frags")
int sink(struct xdp_md *context)
{
	void *data = (void *)(long)context->data, *end = (void *)(long)context->data_end;
	struct ethhdr *ethernet = data;
	__u32 index = COUNT_SUNK;
	__u64 *count = bpf_map_lookup_elem(&counts, &index);

	if ((void *)(ethernet + 1) > end || ethernet->h_proto != bpf_htons(ETH_P_IP) || !count)
		return XDP_PASS;
	(*count)++;
	return XDP_DROP;
}

SEC("xdp.frags")
int redirect(struct xdp_md *context)
{
	__u32 zero = 0;
	__u32 *interface = bpf_map_lookup_elem(&ways, &zero);

	(void)context;
	return interface ? bpf_redirect(*interface, 0) : XDP_DROP;
}

SEC("xdp.frags")
int pass(struct xdp_md *context)
{
	(void)context;
	return XDP_PASS;
}

char bench_license[] SEC("license") = "Dual BSD/GPL";
