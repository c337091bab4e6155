/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Selects the target of a new flow. In the simplest case, the flow's hash selects a slot of the Maglev table, and that
 * slot names the target. A configuration can add these steps, which run in this order:
 *
 * 1. The access lists :allow and :deny may refuse the client.
 * 2. Session persistence selects the target that is stored for the client, if there is one.
 * 3. Otherwise the balancing algorithm selects a target. For round robin, the slots of the Maglev table list the
 *    targets in rotation, and a counter selects the next slot.
 * 4. If that target has reached :max-connections, the least loaded target with spare capacity is used instead. Pending
 *    handshakes count toward the limit.
 *
 * pool_select() can run twice for one connection: for a retransmitted packet, or first in XDP and again in TC. It must
 * therefore have no side effects. pool_commit() updates the counters once the flow is open.
 *
 * The selection takes no lock, so two CPUs that select at the same moment can choose the same target.
 */
#ifndef WEIR_SELECT_POOL_H
#define WEIR_SELECT_POOL_H

#include "select/access.h"
#include "select/least_loaded.h"
#include "select/persistence.h"

/* Multiplying by 2^64 / phi spreads consecutive numbers evenly (Fibonacci hashing). */
#define GOLDEN_RATIO 0x9e3779b97f4a7c15ULL

/* Whether a listener's targets must be chosen by pool_select(), and not by the hash alone. */
static __always_inline bool is_pooled(const struct service *service, const struct settings *settings)
{
	return service->flags & (SERVICE_ROUND_ROBIN | SERVICE_LEAST | SERVICE_STORED | SERVICE_PER_DATAGRAM) ||
	       settings->flags & SETTINGS_LIMIT_CONNECTIONS;
}

/*
 * Returns a proxy's round robin counter for a target group. The index includes the proxy's ID, because several proxies
 * can share a group but should not share a counter.
 */
static __always_inline __u64 *round_robin_counter(const struct packet *packet, const struct service *service,
						  const struct choice *choice)
{
	__u32 index = (service->proxy * 4099 + choice->group * 2 + (packet->family == FAMILY_V6)) % TURNS;

	return bpf_map_lookup_elem(&turns, &index);
}

/*
 * Returns the round-robin counter for datagram_target(). Returns NULL if the packet is a fragment, or if the listener
 * selects targets by client address.
 */
static __always_inline __u64 *datagram_counter(const struct packet *packet, const struct service *service,
					       const struct choice *choice)
{
	return !choice->is_by_client && !is_fragment(packet) ? round_robin_counter(packet, service, choice) : NULL;
}

/*
 * Selects a target for one datagram, or returns -1. The choice must be repeatable: all fragments of the datagram need
 * the same target, and the slow path may repeat the fast path's selection.
 */
static __always_inline int datagram_target(const struct packet *packet, const struct service *service,
					   struct choice *choice, const __u64 *turn)
{
	const __u64 number = turn ? READ_ONCE(*turn) : hash_mix(choice->slot, packet->identification);

	choice->has_turn = turn != NULL;
	if (turn && service->flags & SERVICE_ROUND_ROBIN)
		choice->slot = number % choice->slice.size;
	else if (!choice->is_by_client)
		choice->slot = (number * GOLDEN_RATIO >> 32) * choice->slice.size >> 32;
	return slot_target(choice->slice.offset + choice->slot);
}

/*
 * Returns the target for a new flow, or -REASON_* on failure.
 *
 * If session persistence has already chosen a target, pass it as "index". Otherwise pass -1.
 */
__noinline int pool_select(struct packet *packet, struct service *service, struct choice *choice, int index)
{
	const struct settings *settings = settings_find();
	const __u64 *turn;
	bool is_least_loaded;

	if (!packet || !service || !choice)
		return -REASON_NO_TARGET;
	/*
	 * A TCP packet without SYN belongs to an existing connection, whose target we have to guess. Use the target
	 * from the client's session persistence entry if there is one, and the hash otherwise.
	 */
	if (!is_syn(packet) && !is_udp(packet))
		return index >= 0 ? index : (__u16)slot_target(choice->slice.offset + choice->slot);
	if (index >= 0)
		return is_target_full(index, settings) ? -REASON_TARGET_FULL : index;

	if (service->flags & SERVICE_PER_DATAGRAM) {
		index = datagram_target(packet, service, choice, datagram_counter(packet, service, choice));
		return index < 0 ? -REASON_NO_TARGET : index;
	}
	turn = service->flags & SERVICE_ROUND_ROBIN && !choice->is_by_client ?
		       round_robin_counter(packet, service, choice) :
		       NULL;
	if (turn) {
		choice->slot = READ_ONCE(*turn) % choice->slice.size;
		choice->has_turn = true;
	}
	index = slot_target(choice->slice.offset + choice->slot);
	if (index < 0)
		return -REASON_NO_TARGET;
	is_least_loaded = service->flags & SERVICE_LEAST && !choice->is_by_client;
	if (is_least_loaded ||
	    (settings->flags & SETTINGS_LIMIT_CONNECTIONS && load_is_filling(load_of(index), seconds(settings))))
		index = least_loaded(choice, index, seconds(settings), settings->flags & SETTINGS_LIMIT_CONNECTIONS);
	return index < 0 ? -REASON_TARGET_FULL : index;
}

/* Whether the caller must call pool_commit() after opening the flow. */
static __always_inline bool pool_needs_commit(const struct service *service, const struct choice *choice,
					      const struct settings *settings)
{
	return choice->has_turn || choice->client || service->flags & SERVICE_LEAST ||
	       settings->flags & SETTINGS_LIMIT_CONNECTIONS;
}

/* Records a new flow to this target, for round robin, load counts and session persistence. */
static __always_inline void pool_commit_inline(const struct packet *packet, const struct service *service,
					       const struct choice *choice, __u32 target)
{
	const struct settings *settings = settings_find();
	__u64 *turn = choice->has_turn ? round_robin_counter(packet, service, choice) : NULL;
	struct first_choice *first;

	if (turn)
		__sync_fetch_and_add(turn, 1);
	if (service->flags & SERVICE_PER_DATAGRAM) /* a datagram is not a connection, and adds no load */
		return;
	first = choice->client ? first_choice_of(choice->client) : NULL;
	if (first)
		*first = (struct first_choice){ .client = choice->client,
						.target = target,
						.second = seconds(settings) };
	if (service->flags & SERVICE_LEAST || settings->flags & SETTINGS_LIMIT_CONNECTIONS)
		load_add_pending(target, seconds(settings));
}

/* A non-inlined wrapper of pool_commit_inline(). */
__noinline int pool_commit(struct packet *packet, struct service *service, struct choice *choice, __u32 target)
{
	if (packet && service && choice)
		pool_commit_inline(packet, service, choice, target);
	return 0;
}

/* Reverses pool_commit() for a TCP flow, because that function will run again for the same packet. */
static __always_inline void pool_undo(const struct packet *packet, const struct service *service,
				      const struct choice *choice, __u32 target, const struct settings *settings)
{
	/* With session persistence, the second run finds the client's first choice, and does not advance the counter. */
	__u64 *turn = choice->has_turn && !choice->client ? round_robin_counter(packet, service, choice) : NULL;

	if (turn)
		__sync_fetch_and_add(turn, -1);
	if (service->flags & SERVICE_LEAST || settings->flags & SETTINGS_LIMIT_CONNECTIONS)
		load_end_pending(target);
}

/* The first step of select_target(): applies the access lists, and stores the client's Maglev slot in *choice. */
static __always_inline enum reason admit_and_select_slot(const struct packet *packet, const struct service *service,
							 const struct settings *settings, struct choice *choice)
{
	/* With SNI routing, answer_syn() has already admitted the client, whose connection is established by now. */
	if (service->flags & SERVICE_MAY_DENY && !hook_made_syn() &&
	    is_denied((struct packet *)packet, (struct service *)service))
		return REASON_DENIED;
	return select_slot(packet, service, settings, choice);
}

/* The second step of select_target(): applies session persistence, the balancing algorithm and connection limits. */
static __always_inline enum reason select_from_slot(const struct packet *packet, const struct service *service,
						    const struct settings *settings, struct choice *choice,
						    __u32 *target)
{
	int index;

	if (!is_pooled(service, settings)) {
		*target = index = slot_target(choice->slice.offset + choice->slot);
		return index < 0 ? REASON_NO_TARGET : REASON_NONE;
	}
	index = service->flags & SERVICE_STORED ?
			persistent_target((struct packet *)packet, (struct service *)service, choice) :
			-1;
	if (index < 0 || is_target_full(index, settings))
		index = pool_select((struct packet *)packet, (struct service *)service, choice, index);
	*target = index;
	return index < 0 ? -index : REASON_NONE;
}

/* Writes the index of a new flow's target to *target, or returns the reason why there is none. */
static __always_inline enum reason select_target(const struct packet *packet, const struct service *service,
						 const struct settings *settings, struct choice *choice, __u32 *target)
{
	return admit_and_select_slot(packet, service, settings, choice) ?:
		       select_from_slot(packet, service, settings, choice, target);
}

#endif
