// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/*
 * Feeds generated packets to the BPF program under test. To find the driver's own overhead, the benchmark also measures
 * an empty program.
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

/* The number of flows in a batch. It must match Driver.java. */
#define TOGETHER 2048

struct source {
	__be32 address; /* an IPv4 address, or the last word of an IPv6 address */
	__be16 port;
	__u16 pad;
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, TOGETHER);
	__type(key, __u32);
	__type(value, struct source);
} sources SEC(".maps");

/*
 * Copies the current flow's source address and port from the packet to the map "sources". If to_packet is set, copies
 * them from the map to the packet instead. Returns 0 on failure.
 */
static __always_inline int copy_source(const struct plan *plan, const struct xdp_md *context, int to_packet)
{
	void *data = (void *)(long)context->data, *end = (void *)(long)context->data_end;
	__u32 slot = plan->sequence % TOGETHER, address_at = plan->address_at, port_at = plan->port_at;
	struct source *source = bpf_map_lookup_elem(&sources, &slot);
	__be32 *address;
	__be16 *port;

	if (!source || address_at > FRAME_BYTES || port_at > FRAME_BYTES)
		return 0;
	address = data + address_at;
	port = data + port_at;
	if ((void *)(address + 1) > end || (void *)(port + 1) > end)
		return 0;
	if (to_packet) {
		*address = source->address;
		*port = source->port;
	} else {
		source->address = *address;
		source->port = *port;
	}
	return 1;
}

SEC("xdp.frags")
int drive(struct xdp_md *context)
{
	__u32 zero = 0;
	struct plan *plan = bpf_map_lookup_elem(&plans, &zero);
	__be32 client;

	if (!plan)
		return XDP_ABORTED;
	/*
	 * Write the next packet, and jump to the program under test. The buffer still holds the previous run's output,
	 * so restore its length first.
	 *
	 * Before overwriting that output, record the NAT source address in it. This could not be done earlier, because
	 * a tail call does not return.
	 */
	if (!bpf_xdp_adjust_head(context, (int)(context->data_end - context->data) - FRAME_BYTES) &&
	    (plan->sources != SOURCES_RECORD || copy_source(plan, context, 0)) &&
	    plan_write(plan, context, FRAME_WORDS, &client) &&
	    (plan->sources != SOURCES_REPLY || copy_source(plan, context, 1)))
		bpf_tail_call(context, &programs, plan->program);
	plan->failed++;
	return XDP_ABORTED;
}

/* The element of "programs" that the two index readers below jump to. It must match Driver.java. */
#define AFTER_INDEX_READ 15
#define INDEXED_FLOWS (1 << 20)

/* The smallest possible index of flows: 4 bytes for each, without gaps. It holds only zeros. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, INDEXED_FLOWS / 2);
	__type(key, __u32);
	__type(value, __u64);
} flow_index SEC(".maps");

/*
 * Reads an index entry, and adds it to the packet's client port. The next program's flow lookup then has to wait for
 * the read, as a full NAT reply has to wait for its flow's id.
 */
static __always_inline int read_index_and_continue(struct xdp_md *context, __u32 flow_mask)
{
	void *data = (void *)(long)context->data, *end = (void *)(long)context->data_end;
	const struct plan *plan = bpf_map_lookup_elem(&plans, &(__u32){ 0 });
	const __u64 *entry;
	__be16 *port;
	__u32 port_at;

	if (!plan)
		return XDP_ABORTED;
	entry = bpf_map_lookup_elem(&flow_index, &(__u32){ (plan->flow & flow_mask) / 2 });
	port_at = plan->port_at;
	if (!entry || port_at > FRAME_BYTES)
		return XDP_ABORTED;
	port = data + port_at;
	if ((void *)(port + 1) > end)
		return XDP_ABORTED;
	*port += *entry;
	bpf_tail_call(context, &programs, AFTER_INDEX_READ);
	return XDP_ABORTED;
}

SEC("xdp.frags")
int read_flow_entry(struct xdp_md *context)
{
	return read_index_and_continue(context, INDEXED_FLOWS - 1);
}

/* The baseline for read_flow_entry(): it runs the same instructions, but its entry is always in the CPU's cache. */
SEC("xdp.frags")
int read_cached_entry(struct xdp_md *context)
{
	return read_index_and_continue(context, 1);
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
