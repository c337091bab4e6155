/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the source port of a new flow. It tries random ports (RFC 6056) and takes the one with the lowest enum
 * port_cost.
 *
 * A target that closes a connection first keeps the port in TIME-WAIT. It accepts a new SYN from that port only if
 * the sequence number is higher than the old connection's last one, and the timestamp is not older (RFC 6191). A
 * different client meets these conditions only by chance, and waiting for TIME-WAIT to end would limit a target to a
 * few hundred connections per second. So the slot of a port in TIME-WAIT stores the high bits of the last sequence
 * number. Where possible, the port is given to a SYN with a higher sequence number, and that SYN's timestamp option is
 * removed. Later packets need no change.
 */
#ifndef WEIR_MODE_SOURCE_PORT_H
#define WEIR_MODE_SOURCE_PORT_H

#include "flow/confirm.h"
#include "flow/syn_challenge.h"
#include "select/listener.h"

/*
 * How many ports a search tries. The number is high, because a given SYN can reuse fewer than half of the ports that
 * are in TIME-WAIT.
 */
#define PORT_TRIES 64
#define FRESH_TRIES 8 /* after this many tries, a recently used port is accepted */
#define FLOOD_SAMPLE 16 /* a search assumes a SYN flood once it has found this many half-open flows */
#define ADDRESS_TRIES (PORT_TRIES / FAMILY_SOURCES) /* consecutive tries with one source address */
#define RESERVE_TRIES 4
#define HANDSHAKE_SECONDS 2 /* how long a half-open flow's port is protected from unverified SYNs */

#define NEEDS_PROOF -2 /* returned instead of a slot position if the SYN must be challenged */

#define TIME_WAIT_SEQUENCE_SHIFT (16 + TIME_WAIT_CLOCK_BITS)
#define TIME_WAIT_SEQUENCES (1 << (16 - TIME_WAIT_CLOCK_BITS))

/* The side effects of giving a source port to a new flow, from the most harmless to the worst. */
enum port_cost {
	PORT_FRESH,
	PORT_CLOSED, /* the new flow frees the record of a closed connection early */
	PORT_TIME_WAIT, /* the target has the port in TIME-WAIT, so the new connection cannot use TCP timestamps */
	/* The target's TIME-WAIT socket may reject the SYN, so the client may have to retransmit it. */
	PORT_MAY_COLLIDE,
	PORT_SILENT, /* the new flow ends a connection that has timed out or was reset by its client */
	PORT_HALF_OPEN, /* the new flow aborts an incomplete handshake, which may have been forged anyway */
	PORT_BUSY,
};

/*
 * Records that the target has a flow's source port in TIME-WAIT. Also stores the high bits of the flow's last sequence
 * number.
 */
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

/*
 * Returns the cost of reusing a port for a SYN with this sequence number. If the port is in TIME-WAIT, the high bits of
 * the number must exceed the stored bits by at least 2. The margin is needed because the previous client may have sent
 * more data after the bits were stored.
 */
static __always_inline enum port_cost time_wait_cost(struct port_slot slot, __u32 sequence,
						     const struct settings *settings)
{
	__u32 ahead =
		((sequence >> TIME_WAIT_SEQUENCE_SHIFT) - (slot.rest >> TIME_WAIT_CLOCK_BITS)) % TIME_WAIT_SEQUENCES;

	if (!is_in_time_wait(slot, settings))
		return PORT_FRESH;
	return ahead >= 2 && ahead < TIME_WAIT_SEQUENCES / 2 ? PORT_TIME_WAIT : PORT_MAY_COLLIDE;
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
	/* The RST may be forged, so wait 2 s. If the connection is alive, its traffic clears FLOW_RESET by then. */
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

/*
 * Whether a listener uses the entry's translated source address and port. If so, the target's replies would be mistaken
 * for clients' packets. A listener's port range conflicts only on that listener's VIP.
 */
__noinline bool collides_with_listener(struct flow_entry *entry)
{
	__be32 source[4];

	if (!entry || !may_be_in_range(entry->flow.source_port))
		return true;
	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return listener_at(source, entry->flow.source_port, entry->flow.protocol, entry->flow.family);
}

/* Returns a random port, in host order, from this node's share of the source ports. Returns 0 if the attempt fails. */
static __always_inline __u32 random_source_port(const struct settings *settings)
{
	__u32 drawn = settings->ports_first + bpf_get_prandom_u32() % settings->ports_count;
	__u32 port = FIRST_PORT + (drawn - FIRST_PORT) % PORTS, shares = settings->port_shares;

	if (shares)
		port += settings->port_share - port % shares;
	return is_source_port(port, settings) ? port : 0;
}

/*
 * Returns the index of the source address to use for this attempt, if the listener has :source-addresses. A client
 * keeps the same address while that address has free ports.
 */
static __always_inline __u8 listed_source(const struct service *service, const struct flow *flow, __u32 try)
{
	return nth_source(service, flow->family, hash_mix(0, flow->client) + try / ADDRESS_TRIES);
}

/* Computes the cost (enum port_cost) of using the source address and port in scratch->entry. */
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

/* Evaluates one more random source port, and returns whether the search can stop. */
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
 * Chooses between the cheapest source port found and the port of the oldest half-open flow. During a SYN flood the
 * half-open flow is evicted, so that idle real connections survive. At other times, a recent handshake is evicted only
 * as a last resort.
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
 * Ends the flow that uses a source port, unless the cost exceeds "most". The parameter "id" is normally NO_FLOW.
 * Otherwise it names a flow that was copied from a peer or during an upgrade, and that needs exactly this port. The
 * copied flow is never ended here. It displaces any non-established flow, whatever the cost.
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

/*
 * Whether the entry's translated source address equals its VIP. If so, flow.source must be set to SOURCE_VIP, as it is
 * on peers. The reason is that lookups compare flow.source, and not the address that it stands for.
 */
static __always_inline bool is_own_vip(const struct flow_entry *entry)
{
	__be32 source[4];

	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return same_address(source, entry->addresses.vip);
}

/*
 * Whether the new flow's first packet is a SYN whose source address has not been verified. Returns false for UDP, which
 * cannot be challenged, and for a SYN-proxied flow, whose client has already returned a SYN cookie.
 */
static __always_inline bool lacks_proof(struct scratch *scratch)
{
	return !is_udp(&scratch->packet) && !(scratch->entry.flow.mode & MODE_SPLICED) &&
	       !is_proven(&scratch->packet.key);
}

/*
 * Returns a value that identifies the flow's target and the current jiffy. A port search stores this value when it
 * detects a flood. For the rest of that jiffy, unverified SYNs for the target are challenged without a search.
 */
static __always_inline __u32 flood_mark(const struct flow *flow)
{
	return jiffies() << 15 | (flow->target + 1);
}

/*
 * Searches once for the best source address and port for the flow in scratch->entry, and reserves it. Returns the
 * slot's position, or NO_SLOT or NEEDS_PROOF on failure.
 */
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
 * Whether a source port is available for the flow in scratch->entry. Reserves nothing, but sets the flow's source
 * address to an address that has an available port.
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
 * Reserves a source address and port for a new flow, whose SYN has this sequence number. Returns the slot's position,
 * to be passed to port_publish(), or NO_SLOT or NEEDS_PROOF on failure.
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
 * Adds the entry's source port to the port index, for a flow that comes from a peer or from an upgrade. Returns false
 * if another flow keeps that port, or if no slot could be reserved.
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
