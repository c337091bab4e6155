// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/* The XDP programs. Each interface runs one of them, depending on the interface's type and XDP mode. */
#define HOOK_XDP
#include "balance.h"
#include "fast_path.h"
#include "hook/xdp.h"
#include "trace.h"

/* Whether an interface is a standby member of a bond. The bond drops its frames, so XDP must not forward them. */
static __always_inline bool is_standby(__u32 interface, const struct settings *settings)
{
	return is_special_in(settings, interface) && interface_has(interface, LINK_STANDBY);
}

/*
 * Handles a packet that the fast path could not forward. If the fast path reported an error in "result", the packet is
 * dropped. Otherwise the packet goes through the full pipeline.
 */
static __always_inline int slow_path(struct xdp_md *context, enum fast_result result)
{
	struct scratch *scratch = scratch_find();
	enum step step;

	if (result == FAST_REWRITE_FAILED || result == FAST_FLOW_GONE) {
		count_reason(result == FAST_FLOW_GONE ? REASON_FLOW_PENDING : REASON_REWRITE_FAILED);
		return XDP_DROP;
	}
	if (!scratch)
		return XDP_PASS;
	if (result == FAST_TAKE_PORT || result == FAST_REFUSE)
		step = begin_flow(context, scratch, result == FAST_REFUSE ? STEP_REFUSE : STEP_TAKE_PORT);
	else
		step = hook_parse(context, scratch, false);
	return balance_from(context, scratch, step, false);
}

/* Runs the fast path for the frame's address family. Returns a verdict or an enum fast_result. */
static __always_inline int try_fast_path(struct xdp_md *context, bool may_be_partial, const struct settings *settings)
{
	void *frame = frame_of(context, FAMILY_V4);

	if (frame && ethertype(frame) == bpf_htons(ETH_P_IP))
		return fast_path(context, frame, FAMILY_V4, may_be_partial, settings);
	frame = frame_of(context, FAMILY_V6);
	if (frame && ethertype(frame) == bpf_htons(ETH_P_IPV6))
		return fast_path(context, frame, FAMILY_V6, may_be_partial, settings);
	return XDP_PASS;
}

static __always_inline int xdp_main(struct xdp_md *context, bool may_be_partial)
{
	const struct settings *settings = settings_find();
	int verdict;

	/* Test for two rare cases with a single branch: special interfaces (such as bond members), and tracing. */
	if (unlikely(settings->special_interfaces | settings->trace_until)) {
		const void *frame = packet_at(context, 0, ETH_HLEN);

		if (!frame || is_standby(context->ingress_ifindex, settings))
			return XDP_PASS;
		if (settings->trace_until && is_for_this_host(frame, context->ingress_ifindex, settings))
			trace_begin(context, scratch_find(), TRACE_XDP);
	}
	verdict = try_fast_path(context, may_be_partial, settings);
	if (verdict == XDP_PASS)
		return XDP_PASS;
	if (unlikely(verdict < 0))
		verdict = slow_path(context, verdict);
	/* Skip the trace for XDP_PASS: the TC program traces those packets. */
	if (unlikely(settings->trace_until) && verdict != XDP_PASS)
		trace_end(context, scratch_find(), verdict == XDP_DROP ? TRACE_DROPPED : TRACE_SENT);
	return verdict;
}

/* The program for physical NICs, whose packets have complete checksums and have not been merged by GRO. */
SEC("xdp.frags")
int weir_xdp(struct xdp_md *context)
{
	return xdp_main(context, false);
}

/*
 * The XDP program for interfaces that can receive partial checksums, for example from a local VM. It leaves such
 * packets to TC.
 */
SEC("xdp.frags")
int weir_xdp_local(struct xdp_md *context)
{
	/*
	 * With checksum offloading, a packet can arrive before its checksum is filled in. Only TC can detect that
	 * reliably. Passing "true" makes xdp_main() leave every suspect packet to TC.
	 */
	return xdp_main(context, true);
}

/*
 * The entry point for generic XDP. Its section must be plain "xdp". With "xdp.frags", the TC program cannot find the
 * Ethernet header in packets that this program passes on (seen in Linux 6.18).
 */
SEC("xdp")
int weir_xdp_generic(struct xdp_md *context)
{
	return xdp_main(context, true);
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
