/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Keepalive probes detect TCP connections that have closed without this node noticing. For example, the FIN went
 * through a peer, which died before it could report the FIN. Without probes, the connection would count as open for
 * hours.
 *
 * The expiry timer looks for idle flows that are marked for probing (flow.probes). A BPF timer cannot send packets, so
 * it asks user space to send an empty segment to the client and to the target. An endpoint that has closed its socket
 * answers with an RST, which closes the flow.
 *
 * A socket in TIME-WAIT answers a probe with an ACK, just as an open one does. Both ends can be in TIME-WAIT, after a
 * simultaneous close or if the client has reused its port. So a second series of probes follows once TIME-WAIT is over.
 *
 * Connections that began after the failover are not probed. They cannot have closed unseen, and a probe can harm them:
 * a server that uses SYN cookies has no socket for a connection while its accept queue is full. The probe provokes an
 * ACK from the client, which the server takes for a wrong cookie, and answers with an RST.
 *
 * In direct server return, only the client is probed. If the client's firewall drops the probes, a closed flow counts
 * as open until its idle timeout.
 *
 * Flows that an operator has deleted are probed too; see deleted.h. The probes in mode/proxy_guard.h are unrelated.
 */
#ifndef WEIR_FLOW_PROBE_H
#define WEIR_FLOW_PROBE_H

#include "flow/event.h"

#define PROBE_TRIES 3

/*
 * The idle time before the second series of probes. Linux ends TIME-WAIT 60 s after a socket's last segment, and its
 * timer can be several seconds late. An earlier probe would restart that timer.
 */
#define SECOND_SERIES_IDLE_SECONDS 70

/*
 * How long replies, such as the answers to probes, are still attributed to a deleted flow. Later replies may belong to a
 * new connection from the same port.
 */
#define DELETED_REPLY_SECONDS 20

/* Schedules keepalive probes for a TCP flow that was taken over from a peer. */
static __always_inline void probe_inherited(struct flow *flow)
{
	if (flow->protocol == IPPROTO_TCP)
		flow->probes = PROBE_INHERITED | PROBE_SECOND_SERIES | PROBE_TRIES;
}

/*
 * Restarts the keepalive probes of a flow that was taken over from a peer. Called when one end sends a FIN or an RST.
 *
 * The other end may have closed before the takeover, unseen by this node. The probes reveal whether the connection is
 * now fully closed.
 */
static __always_inline void restart_probes_if_inherited(struct flow *flow)
{
	if (flow->probes & PROBE_INHERITED)
		probe_inherited(flow);
}

/*
 * Starts to reset a connection that an operator has deleted. Weir needs the current sequence numbers for a valid RST,
 * so it first requests keepalive probes to learn them.
 */
static __always_inline void probe_deleted(__u32 id, struct flow *flow)
{
	if (flow->protocol != IPPROTO_TCP)
		return;
	flow->probes = PROBE_TRIES - 1;
	report_flow(id, EVENT_PROBE_DUE, 0, 0);
}

static __always_inline void probe_cancel(struct flow *flow)
{
	if (flow->probes & PROBES_LEFT)
		flow->probes &= ~PROBES_LEFT;
}

/* Cancels an idle flow's further probes, because a reply shows that the target is alive. Call it before updating "seen". */
static __always_inline void probe_note_reply(struct flow *flow, const struct settings *settings)
{
	if (elapsed(flow->seen, jiffies()) >= settings->hz)
		probe_cancel(flow);
}

/*
 * Starts the second series of probes if it is due. The idle time must have been short after the first series. An older
 * timestamp means that no probe has been answered yet, and says nothing about the end of TIME-WAIT.
 */
static __always_inline void start_second_series_if_due(struct flow *flow, const struct settings *settings)
{
	const __u8 probes = flow->probes;

	if (!(probes & PROBE_SECOND_SERIES) || probes & PROBES_LEFT)
		return;
	if (elapsed(flow->seen, jiffies()) < SECOND_SERIES_IDLE_SECONDS * settings->hz) {
		if (!(probes & PROBE_SECOND_ARMED))
			flow->probes |= PROBE_SECOND_ARMED;
	} else if (probes & PROBE_SECOND_ARMED) {
		flow->probes = PROBE_INHERITED | PROBE_TRIES;
	}
}

/*
 * If a keepalive probe is due, asks user space to send it and returns true. For a flow that is marked for probing,
 * probes are due after 1, 2 and 3 seconds of idle time.
 */
static __always_inline bool probe_if_due(__u32 id, struct flow *flow, const struct settings *settings)
{
	__u32 left = flow->probes & PROBES_LEFT;

	/* Each further probe requires one more second of idle time, so that the probes are spread out. */
	if (!left || elapsed(flow->seen, jiffies()) < (PROBE_TRIES + 1 - left) * settings->hz)
		return false;
	flow->probes--;
	report_flow(id, EVENT_PROBE_DUE, 0, 0);
	return true;
}

#endif
