// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Runs a program on each packet that a struct plan describes. The header is restored each time, because
 * BPF_PROG_TEST_RUN does not undo the previous run's changes to the packet. The benchmark measures that overhead with
 * the program `nothing`, and subtracts it.
 */
#include "plan.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct plan);
} plans SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 16);
	__uint(key_size, 4);
	__uint(value_size, 4);
} programs SEC(".maps");

SEC("xdp.frags")
int drive(struct xdp_md *context)
{
	__u32 zero = 0;
	struct plan *plan = bpf_map_lookup_elem(&plans, &zero);
	__be32 client;

	if (!plan)
		return XDP_ABORTED;
	/*
	 * A translation between IPv4 and IPv6 moves the start of the packet. Move it back for every program, so that
	 * the baseline includes the cost of this call too.
	 */
	if (!bpf_xdp_adjust_head(context, (int)(context->data_end - context->data) - FRAME_BYTES) &&
	    plan_write(plan, context, FRAME_WORDS, &client))
		bpf_tail_call(context, &programs, plan->program);
	plan->failed++;
	return XDP_ABORTED;
}

SEC("xdp.frags")
int nothing(struct xdp_md *context)
{
	(void)context;
	return XDP_REDIRECT;
}

/* Stores the data path's current time, in jiffies. */
SEC("xdp.frags")
int tell_time(struct xdp_md *context)
{
	__u32 zero = 0;
	struct plan *plan = bpf_map_lookup_elem(&plans, &zero);

	(void)context;
	if (plan)
		plan->jiffies = bpf_jiffies64();
	return XDP_PASS;
}

char bench_license[] SEC("license") = "Dual BSD/GPL";
