/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The state machine of a flow. flow_next() computes every transition, and abi/flow.h describes each state. A
 * new local flow starts in SYN_SENT, PICKED_UP, UDP_NEW or PER_DATAGRAM. A replica of a peer's flow starts in
 * SHADOWED.
 *
 * A local flow is "half open" at first, and can be evicted. It becomes "confirmed" once the connection looks
 * real, for example when the TCP handshake completes; mode/mode_lifecycle.h has the exact conditions. The
 * confirmed states are ESTABLISHED, CLOSING and SILENT.
 *
 * Five state names need an explanation:
 *
 * - PICKED_UP: half open. Weir first saw the TCP connection mid-stream, without its SYN.
 * - GUEST: half open. The flow would be confirmed, but the table is full.
 * - SILENT: confirmed, but idle for longer than its timeout.
 * - SHADOWED: a replica of a flow that a peer owns.
 * - REPLACED: the flow has ended, and the expiry timer will free its record.
 *
 *   from                     event                                                         to
 *   half open except GUEST   ON_SYN_ACK         the target accepts                         SYN_RECEIVED
 *   UDP_NEW                  ON_UDP_REPLY       the target answers                         UDP_ANSWERED
 *   PICKED_UP                ON_EARLY_FIN       the client closes before any reply         PICKED_UP_FIN
 *   half open, SHADOWED      ON_CONFIRM         e.g. the TCP handshake completes           ESTABLISHED
 *   half open                ON_TABLE_FULL      the same, but the table is full            GUEST
 *   GUEST                    ON_GUEST_FIN       the target closes                          GUEST_CLOSING
 *   half open, SHADOWED      ON_REMOVE          e.g. an RST, or a retry on a new target    NONE
 *   ESTABLISHED              ON_TARGET_RST      the target resets                          CLOSING
 *   ESTABLISHED              ON_CLOSE           a FIN, or the client's RST                 CLOSING, if both ends closed
 *   CLOSING                  ON_DATA_AFTER_RST  traffic 1 s or more after an RST           ESTABLISHED, unless both
 *                                                                                          ends have sent a FIN
 *   CLOSING                  ON_RESTART         the same target gets a new connection      ESTABLISHED
 *   GUEST                    ON_RESTART         the same, in direct server return          GUEST, without flags
 *   ESTABLISHED              ON_IDLE            the timeout has passed                     SILENT
 *   SILENT                   ON_ACTIVE          a packet arrives                           ESTABLISHED
 *   confirmed                ON_END             it expires, is replaced or is deleted      REPLACED
 *   confirmed                ON_ADOPT_CLOSING   a peer or the old table reports a close    CLOSING
 *   confirmed                ON_ADOPT_ENDED     the old table reports that it has ended    REPLACED, not reported
 *   ESTABLISHED, SILENT      ON_MOVED_TO_PEER   a peer now forwards the connection         REPLACED, not reported
 *   REPLACED                 ON_FORGET          a new flow has the same key                REPLACED, client erased
 *
 * "The old table" is the flow table that is being copied during an upgrade. "Not reported" means that user space gets
 * no close event. "Client erased" means that the record no longer matches any packet; see record_forget().
 *
 * ON_FLAGS, ON_REOPENING_ENDED and ON_FIRST_PACKET change only flags. Half-open flows also end by timeout or eviction.
 * A flow in PER_DATAGRAM is never confirmed.
 *
 * A client's FIN or RST may be forged. Weir cannot tell, because tracking sequence numbers would cost a write for each
 * packet. These rules keep a forged packet from moving a connection to another target:
 * - A client's RST alone only sets a flag.
 * - CLOSING only shortens the timeout.
 * - A new SYN replaces a flow at once only if the target has closed that flow (FLOW_CLOSED_BY_TARGET).
 */
#ifndef WEIR_FLOW_STATE_H
#define WEIR_FLOW_STATE_H

#include "flow/counts.h"
#include "flow/event.h"
#include "flow/probe.h"
#include "flow/totals.h"

enum flow_event {
	ON_FLAGS, /* sets flags on the flow, without changing its state */
	ON_REOPENING_ENDED, /* the client is no longer trying to reconnect from this port; clears FLOW_REOPENING */
	ON_FIRST_PACKET, /* the flow's first packet after a takeover from a peer; clears FLOW_PROMOTED */
	ON_SYN_ACK,
	ON_UDP_REPLY,
	ON_EARLY_FIN,
	ON_CONFIRM,
	ON_TABLE_FULL,
	ON_GUEST_FIN,
	ON_REMOVE,
	ON_TARGET_RST,
	ON_CLOSE,
	ON_DATA_AFTER_RST,
	ON_RESTART,
	ON_IDLE,
	ON_ACTIVE,
	ON_END,
	ON_ADOPT_CLOSING,
	ON_ADOPT_ENDED,
	ON_MOVED_TO_PEER,
	ON_FORGET,
};

/* The effect of a FIN or RST on a flow that has completed its handshake. */
struct closing {
	enum flow_event event;
	__u32 flags;
};

#define BOTH_FINS (FLOW_FIN_CLIENT | FLOW_FIN_TARGET)

static __always_inline __u64 transition(__u64 word, __u32 from, __u8 to, __u8 flags)
{
	return is_in(from, state_of(word)) ? word_with(word, to, flags) : word;
}

/*
 * Applies an event to a flow's state word, and returns the new word. The state word is the record's first 8 bytes; see
 * flow/word.h. The last argument holds extra flags to set. If the current state does not allow the event, the word is
 * returned unchanged.
 */
static __always_inline __u64 flow_next(__u64 word, enum flow_event event, __u8 added)
{
	__u8 state = state_of(word), flags = flags_of(word) | added;
	__u8 closed = state == FLOW_ESTABLISHED ? FLOW_CLOSING : state;
	__u8 reopened = state == FLOW_CLOSING ? FLOW_ESTABLISHED : state;

	switch (event) {
	case ON_FLAGS:
		return transition(word, CONFIRMED | GUESTS | SHADOWED, state, flags);
	case ON_REOPENING_ENDED:
		return transition(word, CONFIRMED, state, flags & ~FLOW_REOPENING);
	case ON_FIRST_PACKET:
		return transition(word, CONFIRMED, state, flags & ~FLOW_PROMOTED);
	case ON_SYN_ACK:
		return transition(word, HALF_OPEN & ~STATE(FLOW_GUEST), FLOW_SYN_RECEIVED, flags);
	case ON_UDP_REPLY:
		return transition(word, STATE(FLOW_UDP_NEW), FLOW_UDP_ANSWERED, flags);
	case ON_EARLY_FIN:
		return transition(word, PICKED_UP, FLOW_PICKED_UP_FIN, FLOW_FIN_CLIENT);
	case ON_CONFIRM:
		return transition(word, HALF_OPEN | SHADOWED, FLOW_ESTABLISHED, flags);
	case ON_TABLE_FULL:
		return transition(word, HALF_OPEN, FLOW_GUEST, flags);
	case ON_GUEST_FIN:
		return transition(word, STATE(FLOW_GUEST), FLOW_GUEST_CLOSING, flags);
	case ON_REMOVE:
		return transition(word, HALF_OPEN | SHADOWED, FLOW_NONE, 0);
	case ON_TARGET_RST:
		return transition(word, CONFIRMED, closed, flags | FLOW_RESET | FLOW_CLOSED_BY_TARGET);
	case ON_CLOSE:
		return transition(word, CONFIRMED,
				  flags & FLOW_FIN_TARGET && flags & (FLOW_FIN_CLIENT | FLOW_RESET) ? closed : state,
				  flags);
	case ON_DATA_AFTER_RST:
		if (!(flags & FLOW_RESET) || (flags & BOTH_FINS) == BOTH_FINS)
			return word;
		return transition(word, CONFIRMED, reopened, flags & ~(FLOW_RESET | FLOW_CLOSED_BY_TARGET));
	case ON_RESTART:
		return transition(word, CONFIRMED | STATE(FLOW_GUEST), reopened, 0);
	case ON_IDLE:
		return transition(word, STATE(FLOW_ESTABLISHED), FLOW_SILENT, flags);
	case ON_ACTIVE:
		return transition(word, STATE(FLOW_SILENT), FLOW_ESTABLISHED, flags);
	case ON_ADOPT_CLOSING:
		return transition(word, CONFIRMED, closed, flags);
	case ON_END:
	case ON_ADOPT_ENDED:
		return transition(word, CONFIRMED, FLOW_REPLACED, flags);
	case ON_MOVED_TO_PEER:
		return transition(word, CONFIRMED & ~STATE(FLOW_CLOSING), FLOW_REPLACED, 0);
	case ON_FORGET:
		return state == FLOW_REPLACED ? word_with(0, FLOW_REPLACED, 0) : word;
	}
	return word;
}

/* Applies an event to "entry", a local copy of a flow record. Call record_write() to store it in the flow table. */
static __always_inline void entry_apply(struct flow_entry *entry, enum flow_event event, __u8 added)
{
	__u64 word = flow_next(flow_word(&entry->flow), event, added);

	entry->flow.state = state_of(word);
	entry->flow.flags = flags_of(word);
}

/* Whether a flow counts as an open connection. Keep in sync with StoredFlow.isOpen() in Java. */
static __always_inline bool is_open(const struct flow *flow, __u64 word)
{
	return (state_of(word) == FLOW_ESTABLISHED ||
		(state_of(word) == FLOW_SILENT && flow->protocol == IPPROTO_TCP)) &&
	       !(flags_of(word) & FLOW_RESET) && (flags_of(word) & BOTH_FINS) != BOTH_FINS;
}

/*
 * Whether a flow that looks closed may still carry data from the target. In direct server return, Weir sees no replies,
 * so it treats the client's FIN as closing both directions. The target may in fact keep sending for a long time.
 */
static __always_inline bool is_closed_unseen(const struct flow *flow, __u64 word)
{
	return flow->mode & MODE_DSR && flags_of(word) & FLOW_FIN_CLIENT;
}

/* Whether a flow must enter FLOW_CLOSING, given the FIN and RST flags that a peer node has reported for it. */
static __always_inline bool flags_mean_closing(const struct flow *flow, __u8 flags)
{
	return flags & FLOW_CLOSED_BY_TARGET ||
	       (flags & FLOW_FIN_TARGET && flags & (flow->mode & MODE_DSR ? FLOW_RESET : FLOW_RESET | FLOW_FIN_CLIENT));
}

/* Returns 1 if the flow reserves a source NAT port in the given state, and 0 otherwise. */
static __always_inline int ports_held(const struct flow *flow, __u8 state)
{
	return flow->source_port && state == FLOW_ESTABLISHED;
}

/*
 * Updates the counters and notifies user space when a flow changes after its handshake. open_delta is the change in the
 * number of open connections: -1, 0 or +1 (see is_open()).
 *
 * UDP has no FIN, so an idle timeout is reported as a close. If traffic resumes, a new flow is reported.
 */
static __always_inline void account_change(__u32 id, struct flow *flow, __u8 from, __u8 to, int open_delta,
					   bool is_reported)
{
	const __u32 active = STATE(FLOW_ESTABLISHED) | STATE(FLOW_CLOSING);
	const __u32 open = flow->protocol == IPPROTO_UDP ? active : CONFIRMED;
	bool opens = !is_in(open, from) && is_in(open, to), ends = is_in(open, from) && !is_in(open, to);
	__u32 event = !is_reported ? 0 : opens ? EVENT_OPENED : ends ? EVENT_CLOSED : 0;
	__u32 clears_totals = ends || to == FLOW_REPLACED;
	int activated, ports;

	/*
	 * These barriers save BPF stack space. Without them, the compiler delays computing the two values, and keeps
	 * all of their inputs on the stack until then.
	 */
	barrier_var(event);
	barrier_var(clears_totals);
	if (opens)
		flow->created = jiffies();
	activated = is_in(active, to) - is_in(active, from);
	ports = ports_held(flow, to) - ports_held(flow, from);
	if (activated || open_delta || ports)
		count_connections(flow, opens, activated, open_delta, ports);
	if (event && wants_events())
		report_flow(id, event, 0, 0);
	if (clears_totals)
		totals_clear(id, flow);
}

#define CHANGE_TRIES 4
#define CHANGE_CONFLICT 0xffffffff

/*
 * Tries once to change a flow's state atomically. Returns one of these values:
 * - the old and new state in one int, which flow_change() unpacks
 * - 0, if the event changes nothing
 * - CHANGE_CONFLICT, if another CPU has changed the flow meanwhile
 *
 * This function is global, so that the BPF verifier checks it once instead of once per retry.
 */
__noinline int flow_exchange(__u32 id, __u64 word, enum flow_event event, __u32 added)
{
	struct flow *flow = flow_at(id);
	__u64 current, next;

	if (!flow)
		return 0;
	current = flow_word(flow);
	if (!same_client(current, word) || !is_in(CONFIRMED, state_of(current)))
		return 0;
	next = flow_next(current, event, added);
	if (next == current)
		return 0;
	/*
	 * Refresh the timestamp before reactivating an idle flow. Otherwise the expiry timer could see an active flow
	 * with an old timestamp, and mark it idle again.
	 */
	if (event == ON_ACTIVE)
		flow->seen = jiffies();
	if (__sync_val_compare_and_swap((__u64 *)flow, current, next) != current)
		return CHANGE_CONFLICT;
	return flags_of(current ^ next) << 24 | is_open(flow, next) << 17 | is_open(flow, current) << 16 |
	       state_of(next) << 8 | state_of(current);
}

/* Like flow_exchange(), but retries after a conflict. Returns 0 if every try ends in a conflict. */
static __always_inline __u32 flow_exchange_with_retries(__u32 id, __u64 word, enum flow_event event, __u32 added)
{
#pragma unroll
	for (int i = 0; i < CHANGE_TRIES; i++) {
		__u32 states = flow_exchange(id, word, event, added);

		if (states != CHANGE_CONFLICT)
			return states;
	}
	return 0;
}

/*
 * Applies an event to a confirmed flow. Returns the old state, or FLOW_NONE if nothing changed.
 *
 * "word" is the caller's copy of the record's first 8 bytes, which include the client's address and port. If the record
 * has since been reused for another client, the event is ignored.
 */
__noinline enum flow_state flow_change(__u32 id, __u64 word, enum flow_event event, __u32 added)
{
	__u32 states = flow_exchange_with_retries(id, word, event, added);
	__u8 before = states, after = states >> 8;
	struct flow *flow = states ? flow_at(id) : NULL;
	int open_delta = (int)(states >> 17 & 1) - (int)(states >> 16 & 1);

	/* If several CPUs end a flow at once, only the CPU that changed the state updates the counters. */
	if (flow && (before != after || open_delta))
		account_change(id, flow, before, after, open_delta,
			       event != ON_ADOPT_ENDED && event != ON_MOVED_TO_PEER);
	if (flow && states >> 24 & (BOTH_FINS | FLOW_RESET) && is_in(CONFIRMED, after)) {
		restart_probes_if_inherited(flow);
		report_close_flags(id);
	}
	return before;
}

/*
 * Whether Weir aborted this TCP flow while the connection was still open. Weir keeps the record, so that the
 * connection's next packet does not create a new flow.
 */
static __always_inline bool was_deleted(const struct flow *flow, __u64 word)
{
	return state_of(word) == FLOW_REPLACED &&
	       (flags_of(word) & (FLOW_DELETED | FLOW_RESET | FLOW_CLOSED_BY_TARGET)) == FLOW_DELETED &&
	       ((flags_of(word) & BOTH_FINS) != BOTH_FINS || is_closed_unseen(flow, word));
}

/* Aborts an established flow, and sets the flags in "added" on it. Returns false if the flow has already ended. */
static __always_inline bool flow_delete(__u32 id, struct flow *flow, __u64 word, __u8 added)
{
	if (!flow_change(id, word, ON_END, FLOW_DELETED | added))
		return false;
	flow->seen = jiffies();
	if (was_deleted(flow, flow_word(flow)))
		probe_deleted(id, flow);
	return true;
}

/*
 * Returns the idle timeout, in jiffies, for a flow that has completed its handshake.
 *
 * A timeout does not always delete the flow. While the flow table has room, Weir may keep the flow in the state
 * FLOW_SILENT, in case its traffic resumes.
 */
__noinline int flow_timeout(__u32 proxy, __u32 state, __u32 protocol)
{
	const struct settings *settings = settings_find();
	const struct proxy_options *options;
	__u32 own;

	if (state == FLOW_CLOSING)
		return settings->closing_timeout;
	options = options_of(proxy, settings);
	own = !options ? 0 : protocol == IPPROTO_UDP ? options->udp_timeout_sec : options->established_timeout_sec;
	if (own)
		return own * settings->hz;
	return protocol == IPPROTO_UDP ? settings->udp_timeout : settings->established_timeout;
}

/*
 * Whether Weir resets this flow when it is idle. A flow whose packets may go through a peer (FLOW_PROMOTED) only looks
 * idle, so it is exempt until its next packet arrives here.
 */
static __always_inline bool resets_when_idle(const struct flow *flow, const struct settings *settings)
{
	const struct proxy_options *options = options_of(flow_proxy(flow), settings);

	return options && options->resets_idle && flow->protocol == IPPROTO_TCP && !(flow->flags & FLOW_PROMOTED);
}

/*
 * Whether a flow has been idle long enough to be reset (:on-idle :reset).
 *
 * "idle" is the flow's idle time in jiffies. It can be up to a second too high, because packets update the flow's
 * timestamp only once a second. The check adds that second to the timeout, so that no flow is reset early.
 */
static __always_inline bool is_due_for_idle_reset(const struct flow *flow, __u32 idle, const struct settings *settings)
{
	return resets_when_idle(flow, settings) &&
	       idle > flow_timeout(flow_proxy(flow), FLOW_ESTABLISHED, IPPROTO_TCP) + settings->hz;
}

#endif
