/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * An XDP redirect can fail after the XDP program has returned. These tracepoint programs count such failures, and turn
 * off redirects to NICs that do not support them.
 */
#include <linux/bpf.h>
#include <asm-generic/errno.h>
#include <bpf/bpf_core_read.h>
#include "packet/interface.h"

struct net {
	__u64 net_cookie;
} __attribute__((preserve_access_index));

typedef struct {
	struct net *net;
} __attribute__((preserve_access_index)) possible_net_t;

struct net_device {
	int ifindex;
	possible_net_t nd_net;
} __attribute__((preserve_access_index));

static __always_inline __u32 ifindex_of(__u64 device)
{
	struct net_device *known = (void *)device;

	return BPF_CORE_READ(known, ifindex);
}

/*
 * Whether a device is in our network namespace. Tracepoints fire for devices in all namespaces, so the interface index
 * alone does not identify a device.
 */
static __always_inline bool is_in_our_namespace(__u64 device, const struct settings *config)
{
	struct net_device *known = (void *)device;

	return BPF_CORE_READ(known, nd_net.net, net_cookie) == config->namespace;
}

/*
 * Whether an error means that the driver accepts no XDP frames at all. Returns false if the error only means that a
 * queue is full or that the link is down.
 */
static __always_inline bool is_refusal(int error)
{
	return error == -ENXIO || error == -EOPNOTSUPP || error == -EINVAL;
}

/*
 * Counts lost frames. The parameter "from" points to the incoming interface's struct net_device, and "to" is the
 * outgoing interface's index.
 */
static __always_inline void count_lost(__u64 from, __u32 to, int frames, int error)
{
	__u32 reason = REASON_REDIRECT_LOST;
	struct settings *config = &settings_value;
	__u64 *counter = bpf_map_lookup_elem(&verdicts, &reason);
	struct link *link = bpf_map_lookup_elem(&links, &to);

	if (!counter || !is_in_our_namespace(from, config) || !interface_has(ifindex_of(from), LINK_OURS))
		return;
	*counter += frames;
	if (is_refusal(error) && link && link->flags & LINK_REDIRECT) {
		link->flags &= ~LINK_REDIRECT;
		config->generation++; /* invalidates the cached next hops */
	}
}

/* Tracepoint arguments: incoming device, outgoing device, frames sent, frames dropped, error. */
SEC("raw_tp/xdp_devmap_xmit")
int weir_lost(struct bpf_raw_tracepoint_args *context)
{
	int dropped = context->args[3];

	if (dropped > 0)
		count_lost(context->args[0], ifindex_of(context->args[1]), dropped, context->args[4]);
	return 0;
}

/* Tracepoint arguments: incoming device, program, target, error, map type, map ID, outgoing interface index. */
SEC("raw_tp/xdp_redirect_err")
int weir_refused(struct bpf_raw_tracepoint_args *context)
{
	count_lost(context->args[0], context->args[6], 1, context->args[3]);
	return 0;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
