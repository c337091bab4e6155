/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Confirmed flows: their states and their end. State and flags change at once, by a compare and swap of the record's first word. So
 * of several CPUs that end a flow only one counts the end, and a record that has become another's stays as it is.
 */
#ifndef WEIR_FLOW_H
#define WEIR_FLOW_H

#include "event.h"
#include "table.h"

#define CHANGE_TRIES 4 /* each one lost is a packet of the same flow on another CPU */

static __always_inline __u64 word_with(__u64 word, __u8 state, __u8 flags)
{
	return (word & 0xffffffffffffULL) | (__u64)state << 48 | (__u64)flags << 56;
}

/* Changes state and flags from those that the caller has seen, unless another CPU was faster. */
static __always_inline bool flow_turn(struct flow *flow, __u64 seen, __u8 state, __u8 flags)
{
	return __sync_val_compare_and_swap((__u64 *)flow, seen, word_with(seen, state, flags)) == seen;
}

static __always_inline void flow_flag(struct flow *flow, __u8 on, __u8 off)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < CHANGE_TRIES; i++) {
		__u64 word = flow_word(flow);

		if (!is_in(CONFIRMED, state_of(word)) ||
		    flow_turn(flow, word, state_of(word), (flags_of(word) & ~off) | on))
			return;
	}
}

/*
 * Whether this is all that is left of a TCP connection which an operator has ended before its ends did. It is remembered, so that the
 * client's next packet does not begin the connection again.
 */
static __always_inline bool was_ended(__u64 word)
{
	return state_of(word) == FLOW_REPLACED && (flags_of(word) & (FLOW_DELETED | FLOW_FIN_CLIENT | FLOW_FIN_TARGET |
								     FLOW_RESET | FLOW_OVER)) == FLOW_DELETED;
}

/* How long a confirmed flow may be idle, however short of room the table is. */
static __always_inline __u32 flow_timeout(const struct settings *settings, __u8 state, __u8 protocol)
{
	if (state == FLOW_CLOSING)
		return settings->closing_timeout;
	return protocol == IPPROTO_UDP ? settings->udp_timeout : settings->established_timeout;
}

/* Whether the table has no more room for flows that may be forged: datagrams. They get half of it at most; the rest is for TCP. */
static __always_inline bool is_full_of_datagrams(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && (expiry->flows >= settings->crowded || expiry->datagrams >= settings->crowded / 3 * 2);
}

static __always_inline bool is_full(const struct expiry *expiry, const struct settings *settings)
{
	return expiry && expiry->flows >= settings->full;
}

/*
 * While flows are moved to other maps none ends by its time: it would end in the one table while it lives in the other, or in
 * both. The rest is bounded, whatever becomes of the process that asked for it.
 */
static __always_inline bool is_resting(const struct settings *settings, __u32 now)
{
	return settings->resting && settings->resting - now <= REST_SECONDS * settings->hz;
}

/* So many more, or fewer, records of this node's own flows. */
static __always_inline void count_flows(struct expiry *expiry, __u8 protocol, __s64 by)
{
	if (!expiry)
		return;
	__sync_fetch_and_add(&expiry->flows, by);
	if (protocol == IPPROTO_UDP)
		__sync_fetch_and_add(&expiry->datagrams, by);
}

static __always_inline void totals_remove(__u32 place)
{
	__u32 key = place;

	bpf_map_delete_elem(&totals, &key);
}

/* Counts and reports the end of a flow. was: the state that it had; one that was silent does not count any more. */
static __always_inline void flow_end(__u32 place, const struct flow *flow, __u8 was, const struct settings *settings,
				     __u32 now)
{
	__u32 key = place;

	if (was != FLOW_SILENT)
		count_connections(low24_of(flow->proxy), flow->target, 0, -1);
	if (settings->flags & SETTINGS_EVENTS && !(was == FLOW_SILENT && flow->protocol == IPPROTO_UDP))
		event_emit(EVENT_CLOSED, flow, flow->family == FAMILY_V6 ? addresses_at(place) : NULL, flow->flags, now,
			   0, bpf_map_lookup_elem(&totals, &key));
	totals_remove(place);
}

/* Ends a flow, at its time or before. Expiry takes the record away. */
static __always_inline bool flow_finish(__u32 place, struct flow *flow, __u8 flags, const struct settings *settings,
					__u32 now)
{
	__u64 word = flow_word(flow);

	if (!is_in(CONFIRMED, state_of(word)) || !flow_turn(flow, word, FLOW_REPLACED, flags_of(word) | flags))
		return false;
	flow_end(place, flow, state_of(word), settings, now);
	return true;
}

/*
 * The state and flags of a flow after a FIN or RST of one direction.
 *
 * A closing flow is soon forgotten, and a SYN on it chooses a new target. Packets that pretend to come from the client must not
 * cause that. Sequence numbers are not kept, because that would be a write for each packet. So a client's RST alone only leaves
 * a mark: the flow keeps its target and its timeout. If the RST was real and the client uses its port again, its SYN goes to
 * the same target, which accepts it or refuses it with a RST. That RST is believed, because it comes from the target's side
 * (see origin.h). So is a FIN of the target, after which the client's FIN or RST closes the flow. These may be forged, too,
 * while the client continues to send after the target's FIN. Therefore closing only shortens the idle timeout. A SYN chooses a
 * new target only if the target itself has ended the flow: by a RST, or by acknowledging the client's FIN after its own.
 *
 * taken: this packet acknowledges the client's FIN.
 */
static __always_inline __u64 word_closed(__u64 word, bool by_target, __u8 tcp_flags, bool taken)
{
	__u8 flags = flags_of(word), state = state_of(word);

	if (tcp_flags & TCP_RST)
		flags |= FLOW_RESET;
	else
		flags |= by_target ? FLOW_FIN_TARGET : FLOW_FIN_CLIENT;
	if (by_target && (tcp_flags & TCP_RST || taken))
		flags |= FLOW_OVER;
	if (state == FLOW_ESTABLISHED &&
	    ((by_target && tcp_flags & TCP_RST) || (flags & FLOW_FIN_TARGET && flags & (FLOW_FIN_CLIENT | FLOW_RESET))))
		state = FLOW_CLOSING;
	return word_with(word, state, flags);
}

static __always_inline void flow_close(struct flow *flow, bool by_target, __u8 tcp_flags, bool taken,
				       const struct settings *settings, __u32 now)
{
#pragma clang loop unroll(disable)
	for (int i = 0; i < CHANGE_TRIES; i++) {
		__u64 word = flow_word(flow), closed = word_closed(word, by_target, tcp_flags, taken);

		if (!is_in(CONFIRMED, state_of(word)))
			return;
		flow->seen = now; /* first: expiry would hold the earlier time against the shorter timeout */
		if (!flow_turn(flow, word, state_of(closed), flags_of(closed)))
			continue;
		if (by_target && tcp_flags & TCP_RST && state_of(word) == FLOW_ESTABLISHED &&
		    elapsed(flow->created, now) <= settings->hz) {
			struct target_counters *counters = counters_of(flow->target);

			if (counters)
				counters->early_resets++;
		}
		break;
	}
}

/*
 * A packet more than a second after an RST: the RST was forged, or belonged to no one, or its client has begun a new
 * connection with the same port.
 */
static __always_inline void flow_revive(struct flow *flow)
{
	__u64 word = flow_word(flow);
	__u8 flags = flags_of(word), state = state_of(word);

	if (!(flags & FLOW_RESET) || !is_in(CONFIRMED, state) || (flags & FLOW_FIN_CLIENT && flags & FLOW_FIN_TARGET))
		return;
	flow_turn(flow, word, state == FLOW_CLOSING ? FLOW_ESTABLISHED : state, flags & ~(FLOW_RESET | FLOW_OVER));
}

/*
 * Restarts a flow: by a SYN after the client's RST, to the same target, or by the target's answer to a SYN after FIN. The
 * earlier connection is over.
 */
static __always_inline void flow_restart(struct flow *flow)
{
	__u64 word = flow_word(flow);
	__u8 state = state_of(word);

	if (is_in(CONFIRMED, state))
		flow_turn(flow, word, state == FLOW_CLOSING ? FLOW_ESTABLISHED : state, 0);
}

/*
 * Flows that fall silent and go on later. After its timeout a flow counts no more, but it is remembered while there is room. Nothing
 * says when datagrams end. So to all who hear of flows, UDP has ended then, and what follows is a new flow. A TCP connection is still
 * the same.
 */
static __always_inline void flow_hush(__u32 place, struct flow *flow, const struct settings *settings, __u32 now)
{
	__u64 word = flow_word(flow);

	if (state_of(word) != FLOW_ESTABLISHED || !flow_turn(flow, word, FLOW_SILENT, flags_of(word)))
		return;
	if (flow->protocol == IPPROTO_UDP)
		flow_end(place, flow, FLOW_ESTABLISHED, settings, now);
	else
		count_connections(low24_of(flow->proxy), flow->target, 0, -1);
}

static __always_inline void flow_wake(__u32 place, struct flow *flow, const struct settings *settings, __u32 now)
{
	__u64 word = flow_word(flow);

	if (state_of(word) != FLOW_SILENT)
		return;
	flow->seen = now; /* first, or expiry could hush it again */
	if (!flow_turn(flow, word, FLOW_ESTABLISHED, flags_of(word)))
		return;
	if (flow->protocol != IPPROTO_UDP) {
		count_connections(low24_of(flow->proxy), flow->target, 0, 1);
		return;
	}
	flow->created = now;
	count_connections(low24_of(flow->proxy), flow->target, 1, 1);
	if (settings->flags & SETTINGS_EVENTS)
		event_emit(EVENT_OPENED, flow, flow->family == FAMILY_V6 ? addresses_at(place) : NULL, flow->flags, now,
			   0, NULL);
}

#endif
