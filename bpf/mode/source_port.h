/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the source port of a new flow. Random ports are tried (RFC 6056), and the one that costs least is taken.
 *
 * A target that closes a connection first keeps its port in TIME-WAIT. It accepts a SYN for that port only if the sequence number is
 * higher than the old connection's last, and the timestamp is not older (RFC 6191). Another client's numbers are unrelated.
 * Waiting out TIME-WAIT would limit a target to a few hundred connections a second. So the slot of a port in TIME-WAIT
 * remembers the high bits of that sequence number. The port goes to a SYN with a higher one where possible, and that SYN loses
 * its timestamp. No later packet needs any change.
 */
#ifndef WEIR_MODE_SOURCE_PORT_H
#define WEIR_MODE_SOURCE_PORT_H

#include "flow/confirm.h"
#include "flow/syn_challenge.h"
#include "select/listener.h"

#define PORT_TRIES 64 /* fewer than half of the ports in TIME-WAIT suit a given SYN */
#define FRESH_TRIES 8 /* after this many tries, a recently used port is accepted */
#define FLOOD_SAMPLE 16 /* this many half-open flows among the tries mean a flood, and the oldest is evicted */
#define ADDRESS_TRIES (PORT_TRIES / FAMILY_SOURCES) /* consecutive tries with one source address */
#define RESERVE_TRIES 4
#define HANDSHAKE_SECONDS 2 /* how long a half-open flow keeps its port against SYNs that may be forged */

#define NEEDS_PROOF -2 /* returned instead of a position: the SYN gets a challenge */

#define TIME_WAIT_SEQUENCE_SHIFT (16 + TIME_WAIT_CLOCK_BITS)
#define TIME_WAIT_SEQUENCES (1 << (16 - TIME_WAIT_CLOCK_BITS))

/* What it costs to give a port to a new flow. */
enum port_cost {
	PORT_FRESH,
	PORT_CLOSED, /* the record of a closed connection ends early */
	PORT_TIME_WAIT, /* the new connection runs without timestamps */
	PORT_MAY_COLLIDE, /* the client may have to repeat its SYN */
	PORT_SILENT, /* ends a connection that is silent, or that its client has reset */
	PORT_HALF_OPEN, /* a handshake fails, unless it is forged */
	PORT_BUSY,
};

/* Records that a flow's target enters TIME-WAIT, and roughly which sequence number it expects. */
__noinline int port_note_time_wait(struct flow *flow, __u32 sequence)
{
	const struct settings *settings = settings_find();
	struct port_set *set;
	struct port_key key;
	int position;

	if (!flow || !settings)
		return 0;
	key = port_key_of(flow);
	position = port_search(&key);
	set = position < 0 ? NULL : port_set_of(position);
	if (set)
		slot_in(set, position)->slot.rest =
			sequence >> TIME_WAIT_SEQUENCE_SHIFT << TIME_WAIT_CLOCK_BITS | time_wait_clock(settings);
	return 0;
}

/* The SYN must be two steps ahead of the remembered bits, because the client may have sent more after they were noted. */
static __always_inline enum port_cost time_wait_cost(struct port_slot slot, __u32 sequence,
						     const struct settings *settings)
{
	__u32 ahead =
		((sequence >> TIME_WAIT_SEQUENCE_SHIFT) - (slot.rest >> TIME_WAIT_CLOCK_BITS)) % TIME_WAIT_SEQUENCES;

	if (!is_in_time_wait(slot, settings))
		return PORT_FRESH;
	return ahead >= 2 && ahead < TIME_WAIT_SEQUENCES / 2 ? PORT_TIME_WAIT : PORT_MAY_COLLIDE;
}

/* What it costs to end a flow that has been idle for this many jiffies. */
static __always_inline enum port_cost holder_cost(__u64 word, __u32 idle, const struct settings *settings)
{
	switch (state_of(word)) {
	case FLOW_CLOSING:
	case FLOW_GUEST_CLOSING:
		return idle > settings->hz / 4 ? PORT_CLOSED : PORT_BUSY; /* the last ACK may be on its way */
	case FLOW_SILENT:
		return PORT_SILENT;
	case FLOW_ESTABLISHED: /* traffic a second after a forged RST clears the flag */
		return flags_of(word) & FLOW_RESET && idle > 2 * settings->hz ? PORT_SILENT : PORT_BUSY;
	case FLOW_GUEST:
		return idle > settings->closing_timeout ? PORT_SILENT : PORT_BUSY;
	case FLOW_SHADOWED:
		return PORT_BUSY;
	default:
		return PORT_HALF_OPEN;
	}
}

/* Whether a reply to the entry's source would look like a request. A range of ports counts only on its own VIP. */
__noinline bool collides_with_listener(struct flow_entry *entry)
{
	__be32 source[4];

	if (!entry || !may_be_in_range(entry->flow.source_port))
		return true;
	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return listener_at(source, entry->flow.source_port, entry->flow.protocol, entry->flow.family);
}

/* Returns a random source port of this node in host order, or 0 if the result is outside the range. */
static __always_inline __u32 random_source_port(const struct settings *settings)
{
	__u32 drawn = settings->ports_first + bpf_get_prandom_u32() % settings->ports_count;
	__u32 port = FIRST_PORT + (drawn - FIRST_PORT) % PORTS, shares = settings->port_shares;

	if (shares)
		port += settings->port_share - port % shares;
	return is_source_port(port, settings) ? port : 0;
}

/*
 * The source address for a try, if the listener has :source-addresses. A client keeps one address while that address
 * has free ports.
 */
static __always_inline __u8 listed_source(const struct service *service, const struct flow *flow, __u32 try)
{
	return nth_source(service, flow->family, hash_mix(0, flow->client) + try / ADDRESS_TRIES);
}

/* Computes the cost of the source address and port in scratch->entry. */
static __always_inline struct port_offer port_examine(struct scratch *scratch, const struct settings *settings)
{
	struct flow *flow = &scratch->entry.flow;
	struct port_offer offer = { .port = flow->source_port, .source = flow->source, .cost = PORT_BUSY };
	struct port_key key = port_key_of(flow);
	const struct flow *holder;
	struct port_slot slot;
	enum port_cost cost;

	if (!offer.port || (is_listener_port(offer.port, flow->protocol) && collides_with_listener(&scratch->entry)))
		return offer;
	slot = slot_at(port_search(&key));
	if (slot.flow == PORT_RESERVED)
		return offer;
	offer.cost = time_wait_cost(slot, scratch->ports.sequence, settings);
	holder = slot_holder(slot);
	if (!holder)
		return offer;
	offer.idle = elapsed(holder->seen, jiffies());
	cost = holder_cost(flow_word(holder), offer.idle, settings);
	if (cost > offer.cost)
		offer.cost = cost;
	return offer;
}

/* Tries one more port, and returns whether the search may stop. */
__noinline bool port_try(struct scratch *scratch, __u32 try)
{
	const struct settings *settings = settings_find();
	struct port_choice *choice;
	struct port_offer offer;
	struct flow *flow;

	if (!scratch || !settings)
		return true;
	flow = &scratch->entry.flow;
	choice = &scratch->ports;
	flow->source = listed_source(&scratch->service, flow, try) ?: flow->source;
	flow->source_port = bpf_htons(random_source_port(settings));
	offer = port_examine(scratch, settings);
	if (offer.cost < choice->cheapest.cost)
		choice->cheapest = offer;
	if (offer.cost == PORT_HALF_OPEN && (!choice->half_open++ || offer.idle > choice->oldest.idle))
		choice->oldest = offer;
	return offer.cost == PORT_FRESH || choice->half_open >= FLOOD_SAMPLE ||
	       (choice->cheapest.cost <= PORT_TIME_WAIT && try >= FRESH_TRIES - 1);
}

/*
 * During a flood the oldest half-open flow is evicted, which spares silent connections. Otherwise a handshake that is under way
 * is evicted last.
 */
static __always_inline const struct port_offer *best_offer(const struct port_choice *choice,
							   const struct settings *settings)
{
	if (choice->cheapest.cost <= PORT_TIME_WAIT || !choice->half_open)
		return &choice->cheapest;
	return choice->half_open >= FLOOD_SAMPLE || choice->oldest.idle > HANDSHAKE_SECONDS * settings->hz ||
			       choice->cheapest.cost == PORT_HALF_OPEN ?
		       &choice->oldest :
		       &choice->cheapest;
}

/*
 * Ends the flow that holds a key, if its cost does not exceed most. id is a record that is being adopted, or NO_FLOW. That record
 * is never ended, and it displaces any holder that is not established, whatever the cost.
 */
static __always_inline void port_evict(struct port_key *key, enum port_cost most, int id,
				       const struct settings *settings)
{
	struct port_slot slot = slot_at(port_search(key));
	const struct flow *holder = slot_holder(slot);
	__u64 word = holder ? flow_word(holder) : 0;

	if (!holder || slot.flow == (__u32)id)
		return;
	if (holder_cost(word, elapsed(holder->seen, jiffies()), settings) <= most ||
	    (id >= 0 && state_of(word) != FLOW_ESTABLISHED))
		remove_obsolete(slot.flow, word);
}

/* Whether the entry's source address is its VIP. Peers store such a flow with SOURCE_VIP, and records are compared by that number. */
static __always_inline bool is_own_vip(const struct flow_entry *entry)
{
	__be32 source[4];

	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return same_address(source, entry->addresses.vip);
}

/* Whether the new flow's first packet may be a forged SYN. Datagrams cannot be challenged, and delayed binding has its own proof. */
static __always_inline bool lacks_proof(struct scratch *scratch)
{
	return !is_udp(&scratch->packet) && !(scratch->entry.flow.mode & MODE_SPLICED) &&
	       !is_proven(&scratch->packet.key);
}

/* Identifies a flow's target and the current jiffy. Once a search has found a flood, unproven SYNs of that jiffy skip the search. */
static __always_inline __u32 flood_mark(const struct flow *flow)
{
	return jiffies() << 15 | (flow->target + 1);
}

/* Gives the flow in scratch->entry the best source of one search, and reserves its slot. NO_SLOT or NEEDS_PROOF if that fails. */
__noinline int port_choose(struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct port_offer *offer;
	struct port_key key;
	struct flow *flow;
	__u32 *flooded;

	if (!scratch || !settings)
		return NO_SLOT;
	flow = &scratch->entry.flow;
	flooded = &scratch->ports.flooded[flow->target % FLOODED_TARGETS];
	if (*flooded == flood_mark(flow) && lacks_proof(scratch))
		return NEEDS_PROOF;
	scratch->ports.cheapest.cost = PORT_BUSY;
	scratch->ports.half_open = 0;
#pragma clang loop unroll(disable)
	for (__u32 try = 0; try < PORT_TRIES; try++)
		if (port_try(scratch, try))
			break;
	offer = best_offer(&scratch->ports, settings);
	if (offer->cost == PORT_BUSY)
		return NO_SLOT;
	if (offer->cost == PORT_HALF_OPEN && offer->idle <= HANDSHAKE_SECONDS * settings->hz && lacks_proof(scratch)) {
		*flooded = scratch->ports.half_open >= FLOOD_SAMPLE ? flood_mark(flow) : 0;
		return NEEDS_PROOF;
	}
	*flooded = 0;
	flow->source = offer->source;
	flow->source_port = offer->port;
	if (is_own_vip(&scratch->entry))
		flow->source = SOURCE_VIP;
	key = port_key_of(flow);
	if (offer->cost != PORT_FRESH)
		port_evict(&key, offer->cost, NO_FLOW, settings);
	return port_reserve(&key, NO_FLOW);
}

/*
 * Whether a port is available for the flow in scratch->entry. Reserves nothing, but leaves the flow's source address
 * set to that port's.
 */
__noinline bool port_is_available(struct scratch *scratch)
{
	if (!scratch)
		return false;
	scratch->ports.cheapest.cost = PORT_BUSY;
#pragma clang loop unroll(disable)
	for (__u32 try = 0; try < PORT_TRIES && scratch->ports.cheapest.cost == PORT_BUSY; try++)
		port_try(scratch, try);
	return scratch->ports.cheapest.cost != PORT_BUSY;
}

/*
 * Gives a new flow its source, and returns the position for port_publish(). It fails as port_choose() does. sequence is the
 * sequence number of the flow's SYN.
 */
static __always_inline int port_allocate(struct scratch *scratch, __u32 sequence, const struct settings *settings)
{
	int position = NO_SLOT;

	scratch->ports.sequence = sequence;
#pragma clang loop unroll(disable)
	for (int i = 0; i < RESERVE_TRIES && position < 0; i++) {
		position = port_choose(scratch);
		if (position == NEEDS_PROOF || scratch->ports.cheapest.cost == PORT_BUSY)
			break;
	}
	if (is_in_time_wait(slot_at(position), settings))
		scratch->entry.flow.mode |= MODE_NO_TIMESTAMPS;
	return position;
}

/*
 * Indexes a source that a peer or an earlier data path has chosen. Returns false if another flow keeps that port, or if no slot
 * could be reserved.
 */
static __always_inline bool port_adopt(struct flow_entry *entry, const struct settings *settings)
{
	struct port_key key;
	int position = NO_SLOT;

	if (!entry->flow.source_port)
		return true;
	key = port_key_of(&entry->flow);
	if (!is_in(HALF_OPEN, entry->flow.state))
		port_evict(&key, PORT_HALF_OPEN, entry->id, settings);
#pragma clang loop unroll(disable)
	for (int i = 0; i < RESERVE_TRIES && position < 0; i++)
		position = port_reserve(&key, entry->id);
	if (position >= 0)
		port_publish(position, entry->id);
	return position >= 0;
}

#endif
