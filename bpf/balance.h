/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The packet pipeline, for both directions, both address families and all hooks. A request is a packet from a client,
 * and a reply is a packet from a target.
 *
 * A flow is half open until its client has shown that its address is not forged, for example by completing the TCP
 * handshake. From then on, the flow is confirmed. Only half-open flows are evicted. A shadow is a replica of a flow
 * that another node of the cluster (a peer) owns. flow/state.h lists all states.
 *
 * Each step works on the per-CPU scratch memory and returns the next step, so a packet skips the steps that it does not
 * need. Only this file calls the steps. They never call each other, because the stack frames of nested calls must
 * together fit within the BPF stack limit.
 */
#ifndef WEIR_BALANCE_H
#define WEIR_BALANCE_H

#include "confirmed.h"
#include "open_datagram.h"
#include "open_flow.h"
#include "unconfirmed.h"

/* Runs the steps that find a packet's flow or, if it has none, its listener. */
static __always_inline enum step find_flow(hook_context *context, struct scratch *scratch, bool egress)
{
	/* A confirmed flow (its handshake is complete) keeps its target, even if the configuration has changed. */
	enum step step = find_confirmed(context, scratch);

	if (step == STEP_TRACK_CONFIRMED_REQUEST && !egress)
		step = track_confirmed_request(context, scratch);
	if (step == STEP_TRACK_CONFIRMED_REPLY)
		step = track_confirmed_reply(context, scratch);

	/* If no established flow matched, try the half-open flows and the flows copied from peers. */
	if (step == STEP_FIND_UNCONFIRMED_REPLY)
		step = find_unconfirmed_reply(context, scratch);
	if (step == STEP_FIND_UNCONFIRMED_REQUEST && !egress)
		step = find_unconfirmed_request(context, scratch);
	return step;
}

/* Runs the steps that give a new flow its target and, in full NAT, its source address and port. */
static __always_inline enum step begin_flow(hook_context *context, struct scratch *scratch, enum step step)
{
	if (step == STEP_OPEN_FLOW)
		step = open_flow(context, scratch);
	if (step == STEP_OPEN_DATAGRAM && !hook_proxies_handshakes())
		step = open_datagram(context, scratch);
	if (step == STEP_RESELECT)
		step = reselect_target(context, scratch);
	if (step == STEP_TAKE_PORT)
		step = take_port(context, scratch);
	if (step == STEP_REFUSE)
		report_refused_opening(context, scratch);
	return step;
}

/* Processes a packet from the given step on, and returns its verdict. "egress" must be a compile-time constant. */
static __always_inline int balance_from(hook_context *context, struct scratch *scratch, enum step step, bool egress)
{
	if (step == STEP_FIND_CONFIRMED)
		step = find_flow(context, scratch, egress);
	if (step == STEP_FIND_CONFIRMED) /* look up again, because another CPU has just confirmed the flow */
		step = find_flow(context, scratch, egress);
	if (step == STEP_FIND_CONFIRMED)
		step = refuse(scratch, REASON_FLOW_PENDING);

	if ((step == STEP_OPEN_FLOW || step == STEP_OPEN_DATAGRAM || step == STEP_RESELECT) && !egress)
		step = begin_flow(context, scratch, step);

	/*
	 * Update a flow that is not established yet. A half-open flow becomes established when its handshake completes.
	 * A replica of a peer's flow becomes established when its first packet arrives here.
	 */
	if (step == STEP_TRACK_UNCONFIRMED_REQUEST && !egress)
		step = track_unconfirmed_request(context, scratch);
	if (step == STEP_TRACK_UNCONFIRMED_REPLY)
		step = track_unconfirmed_reply(context, scratch);
	if (step == STEP_TRACK_DELETED)
		step = track_deleted(context, scratch);
	if (step == STEP_TRACK_HEADER)
		step = hook_track_header(context, scratch, egress);
	if (step == STEP_GUARD_PROBE && !egress)
		step = hook_guard_probe(context, scratch);
	if (step == STEP_CONFIRM)
		step = confirm_flow(context, scratch);
	if (step == STEP_TRANSLATE && scratch->packet.tcp_flags & (TCP_FIN | TCP_RST) && scratch->id == NO_FLOW)
		step = track_close_after_race(context, scratch);

	if (step == STEP_TRANSLATE)
		step = hook_translate(context, scratch);
	return step == STEP_SEND ? hook_send(context, scratch) : hook_divert(context, scratch, step, egress);
}

/* Processes a packet, starting with parsing, and returns its verdict. */
static __always_inline int balance(hook_context *context, struct scratch *scratch, bool egress)
{
	return balance_from(context, scratch, hook_parse(context, scratch, egress), egress);
}

#endif
