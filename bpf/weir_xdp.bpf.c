// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause
/* The XDP programs. Each interface runs one of them, depending on the interface's type and XDP mode. */
#define HOOK_XDP
#include "balance.h"
#include "fast_datagram.h"
#include "fast_handshake.h"
#include "fast_path.h"
#include "fast_syn.h"
#include "hook/xdp.h"
#include "trace.h"

/* Whether an interface is a standby member of a bond. The bond drops its frames, so XDP must not forward them. */
static __always_inline bool is_standby(__u32 interface, const struct settings *settings)
{
	return is_special_in(settings, interface) && interface_has(interface, LINK_STANDBY);
}

/* Runs the fast path. Not inlined, so that its stack usage is not added to that of the slow path, balance(). */
__noinline int try_fast_path(struct xdp_md *context, bool may_be_partial, __u32 skip)
{
	const struct settings *settings = settings_find();
	const struct ethhdr *ethernet;
	struct packet v4 = {}, v6 = {};
	__u32 interface;
	void *frame;

	if (unlikely(!settings))
		return exit_with(XDP_PASS);
	ethernet = packet_at(context, 0, sizeof(*ethernet));
	interface = context->ingress_ifindex;
	if (unlikely(!ethernet || !is_for_this_host(ethernet, interface, settings)))
		return exit_with(XDP_PASS);
	/* Special interfaces (such as bond members) and tracing are both rare, so one branch skips both checks. */
	if (unlikely(settings->special_interfaces | settings->trace_until)) {
		if (is_standby(interface, settings))
			return exit_with(XDP_PASS);
		if (settings->trace_until && !(skip & SKIP_TRACE))
			return exit_with(FAST_TRACE);
	}
	v4.interface = v6.interface = interface;
	frame = parse_plain_family(context, &v4, FAMILY_V4);
	if (frame)
		return fast_path(context, &v4, frame, may_be_partial, skip, settings);
	frame = parse_plain_family(context, &v6, FAMILY_V6);
	if (frame)
		return fast_path(context, &v6, frame, may_be_partial, skip, settings);
	return exit_with(XDP_PASS);
}

static __always_inline int xdp_main(struct xdp_md *context, bool may_be_partial)
{
	int verdict = try_fast_path(context, may_be_partial, 0);
	struct scratch *scratch;
	bool is_traced = false;

	if (verdict >= 0)
		return verdict;
	scratch = scratch_find();
	if (!scratch)
		return XDP_PASS;
	if (verdict == FAST_TRACE) { /* packet tracing is enabled: start a trace, then rerun the fast path */
		is_traced = trace_begin(context, scratch, TRACE_XDP);
		verdict = try_fast_path(context, may_be_partial, SKIP_TRACE);
	}
	if (verdict == FAST_DATAGRAM_V4)
		verdict = forward_datagram_v4(context, scratch);
	else if (verdict == FAST_DATAGRAM_V6)
		verdict = forward_datagram_v6(context, scratch);
	if (verdict == FAST_FLOW)
		verdict = try_fast_path(context, may_be_partial, SKIP_TRACE | SKIP_DATAGRAM);
	if (verdict == FAST_SYN)
		verdict = forward_syn(context, scratch);
	else if (verdict == FAST_SYN_ACK)
		verdict = forward_syn_ack(context, scratch);
	else if (verdict == FAST_ACK)
		verdict = forward_ack(context, scratch);
	if (verdict == SLOW_PATH || verdict == FAST_TAKE_PORT) {
		enum step step = verdict == SLOW_PATH ? hook_parse(context, scratch, false) :
							begin_flow(context, scratch, STEP_TAKE_PORT);

		verdict = balance_from(context, scratch, step, false);
	}
	if (is_traced && verdict != XDP_PASS) /* after XDP_PASS, the TC program traces the packet */
		trace_end(context, scratch, verdict == XDP_DROP ? TRACE_DROPPED : TRACE_SENT);
	return verdict;
}

/* The program for physical NICs, whose packets have complete checksums and have not been merged by GRO. */
SEC("xdp.frags")
int weir_xdp(struct xdp_md *context)
{
	return xdp_main(context, false);
}

/*
 * The program for interfaces whose packets may have a partial checksum (checksum offload). Such packets come from this
 * host or from another VM on the same machine, or were merged by GRO. XDP cannot detect a partial checksum reliably, so
 * this program passes suspect packets to TC, which can.
 */
SEC("xdp.frags")
int weir_xdp_local(struct xdp_md *context)
{
	return xdp_main(context, true);
}

/*
 * The variant of weir_xdp_local() for generic XDP. It must not declare multi-buffer support ("xdp.frags"). With that
 * declaration, the kernel copies each packet and loses the offset of the Ethernet header, which the TC program needs
 * (seen in Linux 6.18).
 */
SEC("xdp")
int weir_xdp_generic(struct xdp_md *context)
{
	return xdp_main(context, true);
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
