/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The states of a flow. flow_next() is the only function that derives one state from another. A flow begins as SYN_SENT, PICKED_UP or
 * UDP_NEW by a packet, or as SHADOWED by a peer's report. abi/flow.h describes each state.
 *
 * "Confirmed" is ESTABLISHED, CLOSING or SILENT (idle beyond its timeout). "Half open" includes PICKED_UP (first seen in mid-stream)
 * and GUEST (validated, but the table is full). REPLACED is any confirmed flow that has ended, and waits for expiry to free its record.
 *
 *   from                     event                                                         to
 *   half open except GUEST   ON_SYN_ACK         the target accepts                         SYN_RECEIVED
 *   UDP_NEW                  ON_UDP_REPLY       the target answers                         UDP_ANSWERED
 *   PICKED_UP                ON_EARLY_FIN       the client closes before any reply         PICKED_UP_FIN
 *   half open, SHADOWED      ON_CONFIRM         it is validated, see mode/mode.h           ESTABLISHED
 *   half open                ON_TABLE_FULL      it is validated, but the table is full     GUEST
 *   GUEST                    ON_GUEST_FIN       the target closes                          GUEST_CLOSING
 *   half open, SHADOWED      ON_REMOVE          an RST, reselection, a peer's report       NONE
 *   ESTABLISHED              ON_TARGET_RST      the target resets                          CLOSING
 *   ESTABLISHED              ON_CLOSE           a FIN, or the client's RST                 CLOSING, once both ends have closed
 *   CLOSING                  ON_DATA_AFTER_RST  traffic a second after an RST              ESTABLISHED, unless both sent a FIN
 *   CLOSING                  ON_RESTART         the same target gets a new connection      ESTABLISHED
 *   ESTABLISHED              ON_IDLE            the timeout has passed                     SILENT
 *   SILENT                   ON_ACTIVE          a packet                                   ESTABLISHED
 *   confirmed                ON_END             expiry, a new connection, an operator      REPLACED
 *   confirmed                ON_ADOPT_CLOSING   it closed on a peer or before an upgrade   CLOSING
 *   confirmed                ON_ADOPT_ENDED     it ended in the pre-upgrade table          REPLACED, not reported
 *   ESTABLISHED, SILENT      ON_MOVED_TO_PEER   a peer has seen it more recently           REPLACED, not reported
 *   REPLACED                 ON_FORGET          a new flow has the same key                REPLACED, with its client erased
 *
 * ON_FLAGS and ON_REOPENING_ENDED change only flags. Half-open flows also end by timeout or eviction.
 *
 * Sequence numbers are not tracked, because that would cost a write for each packet. So a client's FIN or RST may be forged, and must
 * not move a connection to another target. By itself, a client's RST only sets a flag. CLOSING only shortens the timeout. A SYN
 * replaces a flow at once only with FLOW_CLOSED_BY_TARGET, which needs a packet that came from the target's side.
 */
#ifndef WEIR_FLOW_STATE_H
#define WEIR_FLOW_STATE_H

#include "flow/counts.h"
#include "flow/event.h"
#include "flow/probe.h"
#include "flow/totals.h"

enum flow_event {
	ON_FLAGS, /* only adds flags */
	ON_REOPENING_ENDED, /* only clears FLOW_REOPENING */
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

/* What a FIN or RST does to a confirmed flow. */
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
 * Returns a record's first word (flow/word.h) after an event, with the flags in "added" set. An event that the state
 * does not allow changes nothing.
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
		return transition(word, CONFIRMED, reopened, 0);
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

/* Applies an event to the copy of a record. record_write() stores it. */
static __always_inline void entry_apply(struct flow_entry *entry, enum flow_event event, __u8 added)
{
	__u64 word = flow_next(flow_word(&entry->flow), event, added);

	entry->flow.state = state_of(word);
	entry->flow.flags = flags_of(word);
}

/*
 * Whether a flow with this first word is an open connection. Limits, drains and every count that users see follow this
 * definition, which StoredFlow.isOpen() repeats in Java. A TCP connection may be idle for a long time and still be
 * open.
 */
static __always_inline bool is_open(const struct flow *flow, __u64 word)
{
	return (state_of(word) == FLOW_ESTABLISHED ||
		(state_of(word) == FLOW_SILENT && flow->protocol == IPPROTO_TCP)) &&
	       !(flags_of(word) & FLOW_RESET) && (flags_of(word) & BOTH_FINS) != BOTH_FINS;
}

/*
 * Whether the client has closed a direct server return flow. The target's packets bypass this host, and may continue
 * for a long time.
 */
static __always_inline bool is_closed_unseen(const struct flow *flow, __u64 word)
{
	return flow->mode & MODE_DSR && flags_of(word) & FLOW_FIN_CLIENT;
}

/* Whether these flags, which a peer has reported, are those of a flow in FLOW_CLOSING. */
static __always_inline bool flags_mean_closing(const struct flow *flow, __u8 flags)
{
	return flags & FLOW_CLOSED_BY_TARGET ||
	       (flags & FLOW_FIN_TARGET && flags & (flow->mode & MODE_DSR ? FLOW_RESET : FLOW_RESET | FLOW_FIN_CLIENT));
}

/* How many source ports a flow in this state makes unavailable to new flows: 0 or 1. */
static __always_inline int ports_held(const struct flow *flow, __u8 state)
{
	return flow->source_port && state == FLOW_ESTABLISHED;
}

/*
 * Counts and reports a change of a confirmed flow. open_delta is the change of is_open(): -1, 0 or 1. UDP has no FIN,
 * so a UDP flow is reported as closed when it exceeds its idle timeout, and as a new flow if its traffic resumes.
 */
static __always_inline void account_change(__u32 id, struct flow *flow, __u8 from, __u8 to, int open_delta,
					   bool is_reported)
{
	const __u32 active = STATE(FLOW_ESTABLISHED) | STATE(FLOW_CLOSING);
	const __u32 open = flow->protocol == IPPROTO_UDP ? active : CONFIRMED;
	bool opens = !is_in(open, from) && is_in(open, to), ends = is_in(open, from) && !is_in(open, to);
	int activated = is_in(active, to) - is_in(active, from), ports = ports_held(flow, to) - ports_held(flow, from);

	if (activated || open_delta || ports)
		count_connections(flow, opens, activated, open_delta, ports);
	if (opens)
		flow->created = jiffies();
	if (is_reported && (opens || ends) && wants_events())
		report_flow(id, opens ? EVENT_OPENED : EVENT_CLOSED, 0, 0);
	if (ends || to == FLOW_REPLACED)
		totals_clear(id, flow);
}

#define CHANGE_TRIES 4 /* a try fails only if another CPU has changed the same flow meanwhile */

/*
 * The compare-and-swap of flow_change(). Returns 0 if nothing changed. Otherwise bits 0 to 7 have the old state, bits 8
 * to 15 the new one, bits 16 and 17 is_open() before and after, and bits 24 to 31 the flags that have changed. It is a
 * global function, so that the verifier checks the accounting once and not for each event.
 */
__noinline int flow_exchange(__u32 id, __u64 word, enum flow_event event, __u32 added)
{
	struct flow *flow = flow_at(id);
	__u64 current, next;

#pragma clang loop unroll(disable)
	for (int i = 0; flow && i < CHANGE_TRIES; i++) {
		barrier_var(event); /* otherwise the compiler precomputes all cases on the stack */
		barrier_var(added);
		current = flow_word(flow);
		next = flow_next(current, event, added);
		if (next == current || !same_client(current, word) || !is_in(CONFIRMED | REPLACED, state_of(current)))
			break;
		if (event == ON_ACTIVE) /* before the swap, or expiry could make the flow silent again */
			flow->seen = jiffies();
		if (__sync_val_compare_and_swap((__u64 *)flow, current, next) == current)
			return flags_of(current ^ next) << 24 | is_open(flow, next) << 17 |
			       is_open(flow, current) << 16 | state_of(next) << 8 | state_of(current);
	}
	return 0;
}

/*
 * Applies an event to a confirmed flow. word is the record's first word as the caller's lookup saw it. If the record has been reused
 * for another client since, nothing changes. If several CPUs end a flow at once, only one counts the end. Returns the previous
 * state, or FLOW_NONE if nothing changed.
 */
__noinline enum flow_state flow_change(__u32 id, __u64 word, enum flow_event event, __u32 added)
{
	__u32 states = flow_exchange(id, word, event, added);
	__u8 before = states, after = states >> 8;
	struct flow *flow = states ? flow_at(id) : NULL;
	int open_delta = (int)(states >> 17 & 1) - (int)(states >> 16 & 1);

	if (flow && (before != after || open_delta))
		account_change(id, flow, before, after, open_delta,
			       event != ON_ADOPT_ENDED && event != ON_MOVED_TO_PEER);
	if (flow && states >> 24 & (BOTH_FINS | FLOW_RESET) && is_in(CONFIRMED, after)) {
		probe_again_if_inherited(flow);
		report_close_flags(id);
	}
	return before;
}

/*
 * Whether an operator has ended this TCP flow while one end could still send. The record is kept, because otherwise the
 * next packet would be adopted mid-stream as a new flow.
 */
static __always_inline bool was_deleted(const struct flow *flow, __u64 word)
{
	return state_of(word) == FLOW_REPLACED &&
	       (flags_of(word) & (FLOW_DELETED | FLOW_RESET | FLOW_CLOSED_BY_TARGET)) == FLOW_DELETED &&
	       ((flags_of(word) & BOTH_FINS) != BOTH_FINS || is_closed_unseen(flow, word));
}

/*
 * The idle timeout of a confirmed flow, in jiffies. While the table has spare capacity, a flow may be kept longer, as
 * FLOW_SILENT.
 */
__noinline int flow_timeout(__u32 proxy, __u32 state, __u32 protocol)
{
	const struct settings *settings = settings_find();
	const struct proxy_options *options;
	__u32 own;

	if (!settings)
		return 0;
	if (state == FLOW_CLOSING)
		return settings->closing_timeout;
	options = options_of(proxy, settings);
	own = !options ? 0 : protocol == IPPROTO_UDP ? options->udp_timeout_sec : options->established_timeout_sec;
	if (own)
		return own * settings->hz;
	return protocol == IPPROTO_UDP ? settings->udp_timeout : settings->established_timeout;
}

#endif
