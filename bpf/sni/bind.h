/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Delayed binding: this host completes the client's handshake, reads the server name, and only then connects to a target.
 *
 *   stage       event                                   what this host sends                 next stage
 *   (none)      the client's SYN                        a SYN-ACK with a cookie              (none)
 *   (none)      a segment with a valid cookie           as in READING
 *   (none)      a segment of an evicted hello           an RST, see eviction_note()          (none)
 *   READING     bytes, but not yet the name             an ACK                               READING
 *   READING     the name, no name, or the timeout       the client's SYN, to the target      CONNECTING
 *   READING     no readable hello, with :reject         an RST                               DONE
 *   CONNECTING  the target's SYN-ACK                    the buffered bytes, to the target    DONE; REPLAYING if some were acknowledged
 *   REPLAYING   the target acknowledges those bytes     that ACK, to the client              DONE
 *   these two   the retransmission timeout              the SYN or the bytes; at last an RST the same; DONE
 *   any         an RST of either end                    that RST, to the other end           DONE
 *
 * The segment that completes the name is never acknowledged here, so the client retransmits it if it is lost. Earlier segments must be
 * acknowledged, because a client may wait for that (Nagle's algorithm, an initial window of ten segments, a lost second segment).
 *
 * The SYN goes through balance() like a client's own, so weights, limits and circuit breakers apply. At DONE the flow is confirmed and
 * spliced, see mode/splice.h, and its packets no longer come here.
 *
 * bind() in weir_hello.bpf.c calls the steps. The steps for clients' packets are in bind_client.h, the others in bind_target.h.
 */
#ifndef WEIR_SNI_BIND_H
#define WEIR_SNI_BIND_H

#include "flow/confirm.h"
#include "sni/hello_table.h"

/* The result of each step of bind(), which selects the next step. */
enum bind_step {
	BIND_ANSWER_SYN,

	/* These steps hold the lock of the hello's set, and follow in this order. */
	BIND_MATCH_CLIENT,
	BIND_OPEN_HELLO,
	BIND_RECEIVE,
	BIND_CONNECT,
	BIND_MATCH_TARGET,
	BIND_SPLICE,
	BIND_REPLAY,
	BIND_REPORT_MSS,

	/* These steps produce the verdict. */
	BIND_ANSWER, /* binding->out goes back to the sender, and binding->reason is counted */
	BIND_DROP, /* binding->reason is counted */
	BIND_REDIRECTED,
	BIND_BALANCE, /* the packet goes through balance() */
};

#define READING_SECONDS 10 /* minimum time allowed from the handshake to the server name */
#define REMAINDER_SECONDS 7 /* extra time to finish a hello that begins just before the timeout */
#define REPLAYS_A_SECOND 5 /* initial retransmission rate; 200 ms is also Linux's minimum RTO */

static __always_inline enum bind_step bind_drop(struct hello_scratch *binding, enum reason reason)
{
	binding->reason = reason;
	return BIND_DROP;
}

/* Drops a packet that has been fully processed. */
static __always_inline enum bind_step bind_consume(struct hello_scratch *binding)
{
	return bind_drop(binding, REASON_HELLO_TAKEN);
}

static __always_inline enum bind_step bind_answer(struct hello_scratch *binding, enum reason reason)
{
	binding->reason = reason;
	return BIND_ANSWER;
}

/* Answers the packet with an RST that its sender accepts. */
static __always_inline enum bind_step bind_reset(struct hello_scratch *binding, enum reason reason)
{
	binding->out = (struct segment){ .sequence = binding->in.acknowledgment, .flags = TCP_RST };
	return bind_answer(binding, reason);
}

/* The hello of the packet's connection, once a step has found or opened it. */
static __always_inline struct hello *current_hello(const struct hello_scratch *binding)
{
	return binding ? hello_at(binding->hash, binding->way) : NULL;
}

/*
 * The time, in jiffies after the handshake, by which a client that has begun its hello must have sent the server name.
 */
static __always_inline __u32 reading_timeout(const struct hello *hello, const struct settings *settings)
{
	__u32 timeout = hello->timeout + REMAINDER_SECONDS * settings->hz, least = READING_SECONDS * settings->hz;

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

/* Sets the retransmission timer. It doubles with each try, and never runs beyond the timeout of handshakes. */
static __always_inline void hello_back_off(struct hello *hello, __u32 initial, const struct settings *settings)
{
	__u32 now = jiffies(), left = elapsed(now, hello->since + settings->syn_timeout);

	hello_set_timer(hello, now + min_u32(initial << min_u32(hello->tries++, 6), left));
}

/*
 * Ends the confirmed flow that has the entry's addresses and ports. This is safe because the valid cookie shows that
 * the client has opened a new connection.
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
