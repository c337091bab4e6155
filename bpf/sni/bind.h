/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Routing by TLS server name (SNI) with delayed binding. This host completes the client's handshake, reads the server
 * name, and only then connects to a target. The connection's state is kept in a struct hello. If the table of these
 * structs has no room for a new connection, an older connection is evicted.
 *
 *   stage       event                                  what this host sends               next stage
 *   (none)      the client's SYN                       a SYN-ACK with a cookie            (none)
 *   (none)      a segment with a valid cookie          the same as in READING
 *   (none)      a segment of an evicted connection     an RST, see eviction_note()        (none)
 *   READING     data, but not yet the server name      an ACK                             READING
 *   READING     the name, no name, or the timeout      the client's SYN, to the target    CONNECTING
 *   READING     a bad ClientHello, if :reject is set   an RST                             DONE
 *   CONNECTING  the retransmission timeout             the SYN again                      CONNECTING
 *   CONNECTING  the target's SYN-ACK                   the buffered bytes, to the target  REPLAYING or DONE
 *   REPLAYING   the retransmission timeout             the buffered bytes again           REPLAYING
 *   REPLAYING   the target acknowledges those bytes    that ACK, to the client            DONE
 *   any         an RST from either end                 that RST, to the other end         DONE
 *
 * REPLAYING is needed only if this host has acknowledged some of the client's bytes or must send a PROXY header. If the
 * target does not answer within the handshake timeout, the client gets an RST and the stage becomes DONE.
 *
 * This host does not acknowledge the segment that completes the server name. So if that segment is lost on its way to
 * the target, the client retransmits it. But this host must acknowledge all earlier segments, or the rest of the name
 * might never arrive. A client waits for an ACK in these cases:
 *
 * - It uses Nagle's algorithm.
 * - It has sent its initial window of ten segments.
 * - Its second segment was lost. Until the first segment is acknowledged, the client retransmits only the first.
 *
 * The SYN to the target goes through balance() like any client's SYN, so weights, limits and circuit breakers apply. At
 * DONE the flow is established. Its later packets are handled by mode/splice.h instead of this code.
 *
 * bind() in weir_hello.bpf.c calls the steps. The steps for clients' packets are in bind_client.h, and those for
 * targets' packets are in bind_target.h.
 */
#ifndef WEIR_SNI_BIND_H
#define WEIR_SNI_BIND_H

#include "flow/confirm.h"
#include "sni/hello_table.h"

/* Each step of bind() returns an enum bind_step, which names the step to run next. */
enum bind_step {
	BIND_ANSWER_SYN,

	/* The following steps run in order, while the connection's struct hello is locked. */
	BIND_MATCH_CLIENT,
	BIND_OPEN_HELLO,
	BIND_RECEIVE,
	BIND_CONNECT,
	BIND_MATCH_TARGET,
	BIND_SPLICE,
	BIND_REPLAY,
	BIND_REPORT_MSS,

	/* The following values end bind() and determine the packet's verdict. */
	BIND_ANSWER, /* reply with the segment binding->out, and increment the counter for binding->reason */
	BIND_DROP, /* drop the packet, and increment the counter for binding->reason */
	BIND_REDIRECTED,
	BIND_BALANCE, /* run the packet through the normal pipeline, balance() */
};

#define READING_SECONDS 10 /* the minimum time that a client gets to send the server name; see reading_timeout() */
#define PARTIAL_HELLO_SECONDS 7 /* extra seconds for a client to finish a partial ClientHello; see reading_timeout() */
#define REPLAYS_PER_SECOND 5 /* buffered client data is first retransmitted after 1/5 s, Linux's minimum RTO */

static __always_inline enum bind_step bind_drop(struct hello_scratch *binding, enum reason reason)
{
	binding->reason = reason;
	return BIND_DROP;
}

/* Drops a packet that the SNI handshake code has consumed. This is not an error. */
static __always_inline enum bind_step bind_consume(struct hello_scratch *binding)
{
	return bind_drop(binding, REASON_HELLO_TAKEN);
}

static __always_inline enum bind_step bind_answer(struct hello_scratch *binding, enum reason reason)
{
	binding->reason = reason;
	return BIND_ANSWER;
}

/* Answers with an RST. Its sequence number is the packet's acknowledgment number, so that the sender accepts it. */
static __always_inline enum bind_step bind_reset(struct hello_scratch *binding, enum reason reason)
{
	binding->out = (struct segment){ .sequence = binding->in.acknowledgment, .flags = TCP_RST };
	return bind_answer(binding, reason);
}

/* Returns the struct hello of the packet's connection. An earlier step must have found or allocated it. */
static __always_inline struct hello *current_hello(const struct hello_scratch *binding)
{
	return binding ? hello_at(binding->hash, binding->way) : NULL;
}

/* A client gets extra time once it starts sending its ClientHello. Returns the extended timeout, in jiffies. */
static __always_inline __u32 reading_timeout(const struct hello *hello, const struct settings *settings)
{
	__u32 timeout = hello->timeout + PARTIAL_HELLO_SECONDS * settings->hz, least = READING_SECONDS * settings->hz;

	return timeout > least ? timeout : least;
}

static __always_inline void hello_set_timer(struct hello *hello, __u32 due)
{
	hello->due = due;
	hello->wakeups = 0;
}

static __always_inline void hello_enter(struct hello *hello, enum stage stage)
{
	hello->stage = stage;
	hello->since = jiffies();
	hello->tries = 0;
}

/* Sets the retransmission timer. The interval doubles with each try, but never extends past the handshake timeout. */
static __always_inline void hello_back_off(struct hello *hello, __u32 initial, const struct settings *settings)
{
	__u32 now = jiffies(), left = elapsed(now, hello->since + settings->syn_timeout);

	hello_set_timer(hello, now + min_u32(initial << min_u32(hello->tries++, 6), left));
}

/* Whether Weir is still waiting for the answers to the probes of a deleted flow. "entry" holds the client's key. */
static __always_inline bool was_just_deleted(struct flow_entry *entry, const struct settings *settings)
{
	const int id = flow_find(entry, DIRECTION_FORWARD, REPLACED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

	return flow && was_deleted(flow, flow_word(flow)) &&
	       elapsed(flow->seen, jiffies()) <= DELETED_REPLY_SECONDS * settings->hz;
}

/*
 * Ends an earlier connection with the same addresses and ports as "entry", if the flow table still has one. This is
 * safe from spoofing, because the client has already proved its address by returning a valid SYN cookie.
 */
static __always_inline void end_previous_flow(struct hello *hello, struct flow_entry *entry)
{
	int id = flow_find(entry, DIRECTION_FORWARD, CONFIRMED);
	const struct flow *flow = id < 0 ? NULL : flow_at(id);

	if (!flow)
		return;
	hello->earlier_target = flow->target + 1;
	flow_change(id, flow_word(&entry->flow), ON_END, 0);
}

#endif
