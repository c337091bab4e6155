/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Rates the harm of reusing a NAT source port, for the search in source_port.h. */
#ifndef WEIR_MODE_PORT_COST_H
#define WEIR_MODE_PORT_COST_H

#include "flow/port_index.h"

#define TIME_WAIT_SEQUENCE_SHIFT (16 + TIME_WAIT_CLOCK_BITS)
#define TIME_WAIT_SEQUENCES (1 << (16 - TIME_WAIT_CLOCK_BITS))

/* Ranks the candidate source ports for a new flow, from best to worst. */
enum port_cost {
	PORT_FRESH,
	PORT_CLOSED, /* the port belongs to a closed connection whose flow has not expired yet */
	/*
	 * The port is in TIME-WAIT on the target. To reuse it, Weir must remove the SYN's TCP timestamp, which the
	 * target might otherwise reject as too old.
	 */
	PORT_TIME_WAIT,
	/* The target's TIME-WAIT socket may reject the SYN, so the client may have to retransmit it. */
	PORT_MAY_COLLIDE,
	PORT_SILENT, /* the port belongs to a connection that has timed out or was reset by its client */
	PORT_HALF_OPEN, /* the port belongs to a half-open flow, which can be evicted */
	PORT_BUSY,
};

/*
 * Remembers when a connection ended, and its last sequence number. Both help to decide whether its source port can be
 * reused.
 */
__noinline int port_note_time_wait(struct flow *flow, __u32 sequence)
{
	const struct settings *settings = settings_find();
	struct port_set *set;
	struct port_key key;
	int position;

	if (!flow)
		return 0;
	key = port_key_of(flow);
	position = port_search(&key);
	set = position < 0 ? NULL : port_set_of(position);
	if (set)
		slot_in(set, position)->slot.rest =
			sequence >> TIME_WAIT_SEQUENCE_SHIFT << TIME_WAIT_CLOCK_BITS | time_wait_clock(settings);
	return 0;
}

/*
 * Predicts whether the target will accept a SYN from a port that may still be in TIME-WAIT there. A TIME-WAIT socket
 * accepts the SYN if the SYN's "sequence" is ahead of the old connection's last sequence number.
 */
static __always_inline enum port_cost time_wait_cost(struct port_slot slot, __u32 sequence,
						     const struct settings *settings)
{
	/* The SYN's sequence number minus the old connection's last one, in units of 128 MiB. */
	__u32 ahead =
		((sequence >> TIME_WAIT_SEQUENCE_SHIFT) - (slot.rest >> TIME_WAIT_CLOCK_BITS)) % TIME_WAIT_SEQUENCES;

	if (!is_in_time_wait(slot, settings))
		return PORT_FRESH;
	/*
	 * The target accepts the SYN if its sequence number is higher than the old connection's, by less than 2 GiB.
	 * Require at least 256 MiB, because the old connection may have sent more data than Weir has recorded.
	 */
	return ahead >= 2 && ahead < TIME_WAIT_SEQUENCES / 2 ? PORT_TIME_WAIT : PORT_MAY_COLLIDE;
}

/*
 * Like time_wait_cost(), for the first slot that has the key's port. This saves the cache miss for the slot's flow. The
 * result is only a guess, because in rare cases that slot belongs to another target or source address.
 */
__noinline enum port_cost guess_time_wait_cost(struct port_key *key, __u32 sequence)
{
	const struct settings *settings = settings_find();
	struct port_set *set = key ? port_set_of(port_home(settings, key)) : NULL;

	if (!set)
		return PORT_FRESH;
	port_set_prefetch(set);
#pragma clang loop unroll(disable)
	for (int i = 0; i < PORT_SLOTS; i++) {
		const struct port_slot slot = slot_read(set, i).slot;

		if (slot.port == key->source_port)
			return time_wait_cost(slot, sequence, settings);
	}
	return PORT_FRESH;
}

/* Returns the cost of taking a source port away from a flow that has been idle for this many jiffies. */
static __always_inline enum port_cost holder_cost(__u64 word, __u32 idle, const struct settings *settings)
{
	switch (state_of(word)) {
	case FLOW_CLOSING:
	case FLOW_GUEST_CLOSING:
		return idle > settings->hz / 4 ? PORT_CLOSED : PORT_BUSY; /* wait 250 ms for the last ACK */
	case FLOW_SILENT:
		return PORT_SILENT;
	/* An RST may be forged, so wait for 2 s of silence before reusing the port. */
	case FLOW_ESTABLISHED:
		return flags_of(word) & FLOW_RESET && idle > 2 * settings->hz ? PORT_SILENT : PORT_BUSY;
	case FLOW_GUEST:
		return idle > settings->closing_timeout ? PORT_SILENT : PORT_BUSY;
	case FLOW_SHADOWED:
		return PORT_BUSY;
	default:
		return PORT_HALF_OPEN;
	}
}

#endif
