/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Chooses the NAT source port of a new flow. The search tries the port that port_rotation.h proposes, and
 * then random ports (RFC 6056). The port with the lowest cost wins (see port_cost.h). If recent searches have found
 * no fresh port, the first reusable port wins.
 *
 * A port's previous connection may still be in TIME-WAIT on the target. Weir must reuse such ports anyway, or
 * each target would be limited to a few hundred connections per second.
 *
 * The target accepts a new SYN from such a port if its sequence number and TCP timestamp are ahead of the
 * previous connection's (RFC 6191). But the new SYN usually comes from a different client, whose numbers are
 * unrelated. Weir solves this without changing any packet after the SYN:
 *
 * 1. Sequence number: Weir remembers roughly where each port's previous connection ended (flow/port_index.h).
 *    The search prefers a port for which the new SYN is ahead.
 * 2. Timestamp: Weir removes the timestamp option from the SYN, so the target has nothing to compare.
 */
#ifndef WEIR_MODE_SOURCE_PORT_H
#define WEIR_MODE_SOURCE_PORT_H

#include "flow/confirm.h"
#include "flow/port_reservation.h"
#include "flow/syn_challenge.h"
#include "mode/port_cost.h"
#include "mode/port_rotation.h"
#include "select/listener.h"

/*
 * The number of source ports to examine before giving up. It is high because a busy target can have most ports in
 * TIME-WAIT. The target accepts a SYN from such a port only if the SYN's sequence number is ahead of the old
 * connection's. For a random sequence number, that chance is at most 50%.
 */
#define PORT_TRIES 64
#define FRESH_TRIES 8 /* after this many tries, settle for a recently used port */
/* The first FRESH_TRIES tries skip the ports that are only a last resort, so they do not count toward PORT_TRIES. */
#define ALL_TRIES (FRESH_TRIES + PORT_TRIES)
#define FUTILE_SEARCHES 8 /* after this many searches without a better port, accept the first reusable port */
#define FLOOD_SAMPLE 16 /* assume a SYN flood if this many of the tried ports belong to half-open flows */
#define ADDRESS_TRIES (PORT_TRIES / FAMILY_SOURCES) /* the ports to try per NAT source address */
#define RESERVE_TRIES 4
/* After this idle time, a half-open flow is presumed dead, and any new connection may take over its source port. */
#define HANDSHAKE_SECONDS 2

/* A return value: the client gets no source port until it passes a SYN challenge (see flow/syn_challenge.h). */
#define NEEDS_PROOF -2

/*
 * Whether the flow's NAT source port conflicts with a listener. Replies to that port would be mistaken for new client
 * traffic.
 *
 * This is the slow part of the test. Call it only after a match on the port number.
 */
__noinline bool collides_with_listener(struct flow_entry *entry)
{
	__be32 source[4];

	if (!entry || !may_be_in_range(entry->flow.source_port))
		return true;
	/*
	 * Port ranges can be large, and excluding them everywhere could exhaust the NAT ports. So for a range, compare
	 * the listener's address too.
	 */
	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return listener_at(source, entry->flow.source_port, entry->flow.protocol, translated_family(&entry->flow));
}

/*
 * Returns the index of the NAT address to use, from the listener's :source-addresses. The choice depends on a hash of
 * the client's IP, so a client normally keeps its NAT address. After ADDRESS_TRIES failed tries to find a free port,
 * the next address is used.
 */
static __always_inline __u8 listed_source(const struct service *service, const struct flow *flow, __u32 try)
{
	return nth_source(service, translated_family(flow), hash_mix(0, flow->client) + try / ADDRESS_TRIES);
}

/*
 * Computes the cost (enum port_cost) of using the source address and port in scratch->entry. With may_skip, a port in
 * TIME-WAIT counts as busy if the search will almost certainly choose another one.
 */
static __always_inline struct port_offer port_examine(struct scratch *scratch, bool may_skip,
						      const struct settings *settings)
{
	struct flow *flow = &scratch->entry.flow;
	struct port_offer offer = { .port = flow->source_port, .source = flow->source, .cost = PORT_BUSY };
	struct port_key key = port_key_of(flow);
	const struct flow *holder;
	struct port_slot slot;
	enum port_cost cost;

	if (!offer.port || (is_listener_port(offer.port, flow->protocol) && collides_with_listener(&scratch->entry)))
		return offer;
	cost = may_skip ? guess_time_wait_cost(&key, scratch->ports.sequence) : PORT_FRESH;
	if (cost == PORT_MAY_COLLIDE || (cost == PORT_TIME_WAIT && scratch->ports.cheapest.cost <= cost))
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

/*
 * Whether the latest searches for the flow's target have found nothing better than this cost, which is PORT_CLOSED or
 * PORT_TIME_WAIT. That is normal for a busy target, and each further try would cost up to two cache misses.
 */
static __always_inline bool is_best_available(const struct flow *flow, enum port_cost cost)
{
	const struct load *load = load_of(flow->target);

	return load &&
	       (cost == PORT_CLOSED ? load->searches_without_fresh : load->searches_in_time_wait) >= FUTILE_SEARCHES;
}

/*
 * Records the result of a TCP search, for is_best_available(). All source addresses and CPUs share the counts. An
 * inexact count costs only time or a few connections' TCP timestamps.
 */
static __always_inline void note_search(const struct flow *flow, enum port_cost cost)
{
	struct load *load = load_of(flow->target);

	if (!load || flow->protocol != IPPROTO_TCP || cost > PORT_TIME_WAIT)
		return;
	load->searches_without_fresh = cost == PORT_FRESH ? 0 : load->searches_without_fresh + 1;
	load->searches_in_time_wait = cost == PORT_TIME_WAIT ? load->searches_in_time_wait + 1 : 0;
}

/* Rates one candidate source port, and returns whether the search can stop. */
__noinline bool port_try(struct scratch *scratch, __u32 try)
{
	const struct settings *settings = settings_find();
	struct port_choice *choice;
	struct port_offer offer;
	struct flow *flow;

	if (!scratch)
		return true;
	flow = &scratch->entry.flow;
	choice = &scratch->ports;
	flow->source = listed_source(&scratch->service, flow, try) ?: flow->source;
	/* The first candidate is the port that the caller proposed, if any. All others are random. */
	if (try || !flow->source_port)
		flow->source_port = bpf_htons(random_source_port(settings));
	offer = port_examine(scratch, try < FRESH_TRIES, settings);
	if (offer.cost < choice->cheapest.cost)
		choice->cheapest = offer;
	if (offer.cost == PORT_HALF_OPEN && (!choice->half_open++ || offer.idle > choice->oldest.idle))
		choice->oldest = offer;
	return offer.cost == PORT_FRESH || choice->half_open >= FLOOD_SAMPLE ||
	       (choice->cheapest.cost <= PORT_TIME_WAIT &&
		(try >= FRESH_TRIES - 1 || is_best_available(flow, choice->cheapest.cost)));
}

/*
 * Picks the source port whose reuse does the least harm. For example, during a SYN flood it is better to evict a
 * half-open flow, which is probably forged, than to risk a collision with a TIME-WAIT socket on the target.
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
 * Tries to free a NAT source port by evicting the flow that holds it.
 *
 * - most: the highest acceptable cost of the eviction
 * - id: the existing flow that needs the port, or NO_FLOW for a new connection
 */
static __always_inline void port_evict(struct port_key *key, enum port_cost most, int id,
				       const struct settings *settings)
{
	struct port_slot slot = slot_at(port_search(key));
	const struct flow *holder = slot_holder(slot);
	__u64 word = holder ? flow_word(holder) : 0;

	if (!holder || slot.flow == (__u32)id)
		return;
	/*
	 * An existing connection (id >= 0) cannot change its port. It may therefore evict any flow that is not
	 * established, even if the cost exceeds the limit.
	 */
	if (holder_cost(word, elapsed(holder->seen, jiffies()), settings) <= most ||
	    (id >= 0 && state_of(word) != FLOW_ESTABLISHED))
		remove_obsolete(slot.flow, word);
}

/*
 * Whether the flow's NAT source address happens to be its own VIP. Such an address must always be stored as SOURCE_VIP,
 * and never as an index, because lookups expect that encoding.
 */
static __always_inline bool is_own_vip(const struct flow_entry *entry)
{
	__be32 source[4];

	source_address(source, &entry->flow, entry->addresses.vip, 4);
	return same_address(source, entry->addresses.vip);
}

/*
 * Whether the client must first pass a SYN challenge, to prove that its address is real (see flow/syn_challenge.h).
 *
 * UDP clients cannot be challenged. Clients of the SYN proxy need no challenge, because they have returned a SYN
 * cookie.
 */
static __always_inline bool lacks_proof(struct scratch *scratch)
{
	return !is_udp(&scratch->packet) && !(scratch->entry.flow.mode & MODE_SPLICED) &&
	       !is_proven(&scratch->packet.key);
}

/*
 * Combines the flow's target with the current time. When a SYN flood has used up a target's source ports, port_choose()
 * stores this value, and until the next jiffy skips the search for clients that must first pass a SYN challenge.
 */
static __always_inline __u32 flood_mark(const struct flow *flow)
{
	return jiffies() << 15 | (flow->target + 1);
}

/*
 * Tries once to reserve a NAT source address and port. Returns the reserved slot, NO_SLOT on failure, or NEEDS_PROOF if
 * the client must first pass a SYN challenge.
 */
__noinline int port_choose(struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	const struct port_offer *offer;
	struct port_key key;
	struct flow *flow;
	__u32 *flooded;

	if (!scratch)
		return NO_SLOT;
	flow = &scratch->entry.flow;
	flooded = &scratch->ports.flooded[flow->target % FLOODED_TARGETS];
	if (*flooded == flood_mark(flow) && lacks_proof(scratch))
		return NEEDS_PROOF;
	scratch->ports.cheapest.cost = PORT_BUSY;
	scratch->ports.half_open = 0;
#pragma clang loop unroll(disable)
	for (__u32 try = 0; try < ALL_TRIES; try++)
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
	note_search(flow, offer->cost);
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
 * Whether a NAT source port is available for the flow in scratch->entry. Reserves nothing, but overwrites the flow's
 * NAT source address and port with the last ones that it tried.
 */
__noinline bool port_is_available(struct scratch *scratch)
{
	if (!scratch)
		return false;
	scratch->ports.cheapest.cost = PORT_BUSY;
#pragma clang loop unroll(disable)
	for (__u32 try = FRESH_TRIES; try < ALL_TRIES && scratch->ports.cheapest.cost == PORT_BUSY; try++)
		port_try(scratch, try);
	return scratch->ports.cheapest.cost != PORT_BUSY;
}

/*
 * Reserves a source NAT address and port for a new flow. "sequence" is the SYN's sequence number.
 *
 * Returns the reserved slot, to be passed to port_publish(). Returns NO_SLOT if no port could be reserved. Returns
 * NEEDS_PROOF if the client must first prove that its address is not forged.
 */
static __always_inline int port_allocate(struct scratch *scratch, __u32 sequence, const struct settings *settings)
{
	struct flow *flow = &scratch->entry.flow;
	int position = NO_SLOT;

	scratch->ports.sequence = sequence;
	if (!flow->source_port) /* the fast path may already have picked the first port to try */
		flow->source_port = bpf_htons(first_source_port(flow, settings));
#pragma clang loop unroll(disable)
	for (int i = 0; i < RESERVE_TRIES && position < 0; i++) {
		if (i) /* the previous attempt failed, so choose another port */
			flow->source_port = 0;
		position = port_choose(scratch);
		if (position == NEEDS_PROOF || scratch->ports.cheapest.cost == PORT_BUSY)
			break;
	}
	if (is_in_time_wait(slot_at(position), settings))
		flow->mode |= MODE_NO_TIMESTAMPS;
	return position;
}

/* Reserves the NAT source port of a flow that was copied from a peer or during an upgrade. Returns true on success. */
static __always_inline bool port_adopt(struct flow_entry *entry, const struct settings *settings)
{
	struct port_set *set;
	struct port_key key;
	int position;
	__u32 home;

	if (!entry->flow.source_port)
		return true;
	key = port_key_of(&entry->flow);
	home = port_home(settings, &key);
	set = port_set_of(home);
	position = set ? port_reserve_vacant(set, home, key.source_port) : NO_SLOT;
	if (position < 0 && !is_in(HALF_OPEN, entry->flow.state))
		port_evict(&key, PORT_HALF_OPEN, entry->id, settings);
#pragma clang loop unroll(disable)
	for (int i = 0; i < RESERVE_TRIES && position < 0; i++)
		position = port_reserve(&key, entry->id);
	if (position >= 0)
		port_publish(position, entry->id);
	return position >= 0;
}

#endif
