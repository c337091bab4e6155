/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * What the node wants done about single flows: peers' that it holds ready here, those that an operator ends, and those that come from an
 * earlier data path. Only the kernel knows which flows there are at this moment, and which packets are under way. One thread of
 * the node runs this program. Meanwhile, packets on other CPUs may confirm a flow, or take over a peer's.
 */
#include <linux/pkt_cls.h>
#include "peer.h"

static __always_inline struct scratch *order_scratch_find(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&order_scratch, &zero);
}

/* The flow of an order, as if it was told now. */
static __always_inline void entry_of(struct entry *entry, const struct flow_order *order, __u32 now)
{
	__builtin_memset(entry, 0, sizeof(*entry));
	__builtin_memcpy(entry->addresses.client, order->client, sizeof(order->client));
	__builtin_memcpy(entry->addresses.vip, order->vip, sizeof(order->vip));
	__builtin_memcpy(entry->addresses.target, order->target, sizeof(order->target));
	entry->flow.client = address_word(order->client);
	entry->flow.vip = address_word(order->vip);
	entry->flow.address = address_word(order->target);
	entry->flow.client_port = order->client_port;
	entry->flow.vip_port = order->vip_port;
	entry->flow.port = order->target_port;
	entry->flow.protocol = order->protocol;
	entry->flow.family = order->family;
	entry->flow.state = FLOW_SHADOWED;
	entry->flow.seen = now;
	entry->flow.created = now - order->age;
	entry->flow.owner = order->owner;
	entry->flow.scales = order->scales;
	entry->flow.acknowledgment = order->scales ? order->acknowledgment : 0;
	__builtin_memcpy(entry->flow.proxy, order->proxy, sizeof(order->proxy));
}

/* Whether both are plain, or spliced alike. An offset never changes, so another one means another connection. */
static __always_inline bool has_same_splice(const struct flow *flow, const struct entry *entry)
{
	return flow->scales == entry->flow.scales &&
	       (!flow->scales || flow->acknowledgment == entry->flow.acknowledgment);
}

/* Whether a record is of an entry's connection, and not of an earlier or later one of the same client's port. */
static __always_inline bool is_same_connection(const struct flow *flow, const struct flow_addresses *addresses,
					       const struct entry *entry)
{
	return has_end(flow, addresses, entry, BY_TARGET) && has_same_splice(flow, entry);
}

#define STANDING (1u << FLOW_ESTABLISHED | 1u << FLOW_SILENT)

/*
 * A flow that a peer carries may be this node's own as well. It stays that, if it has had a packet since its peer had the last one,
 * or a moment ago (last-seen is kept at one second's grain). If the two differ in target or offset, they are two connections of the
 * same client's port, and the later one is right. Else the flow is given up, without an end: it has none. One that closes is left to
 * end here. act: not only asked.
 */
__noinline int order_give_up(__u32 number, __u32 act, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = order_scratch_find();
	const struct flow_order *order;
	__u32 index = number, idle;
	struct flow *flow;
	int place;
	__u64 word;

	order = bpf_map_lookup_elem(&flow_orders, &index);
	if (!order || !settings || !new)
		return ORDER_REFUSED;
	place = flow_find(&new->entry, BY_VIP, STANDING, now);
	flow = place < 0 ? NULL : flow_at(place);
	if (!flow)
		return ORDER_DONE;
	word = flow_word(flow);
	idle = elapsed(flow->seen, now);
	if (is_same_connection(flow, addresses_at(place), &new->entry) ? idle < order->idle || idle < 2 * settings->hz :
									 elapsed(flow->created, now) < order->age)
		return ORDER_KEPT;
	if (!act)
		return ORDER_DONE;
	if (!is_in(STANDING, state_of(word)) || !flow_turn(flow, word, FLOW_REPLACED, 0))
		return ORDER_KEPT;
	if (state_of(word) == FLOW_ESTABLISHED)
		count_connections(low24_of(flow->proxy), flow->target, 0, -1);
	totals_remove(place);
	return ORDER_DONE;
}

/*
 * Whether the connection that another peer carries for the same port began after this one: who was parted from the others, or
 * claimed what a dead node had left, tells of one that has ended meanwhile.
 */
static __always_inline bool is_outdated(const struct entry *standing, const struct flow_order *order, __u32 now)
{
	return standing->flow.owner != order->owner && elapsed(standing->flow.created, now) < order->age;
}

/* Takes a peer's flow away, unless a packet has just done so. */
static __always_inline void shadow_drop(struct entry *entry, __u32 now)
{
	entry->flow.state = FLOW_NONE;
	record_write(entry, SHADOWED, now);
}

static __always_inline int order_put(const struct flow_order *order, __u32 index, const struct settings *settings,
				     struct scratch *new, __u32 now)
{
	struct shadow_state *state = shadow_state_find();
	struct entry *standing = &new->shadowed;
	int result;

	*standing = new->entry;
	if (!state)
		return ORDER_REFUSED;
	if (record_read(standing, BY_VIP, SHADOWED, now)) {
		if (is_same_connection(&standing->flow, &standing->addresses, &new->entry))
			/* Kept: a packet has just made it this node's own. */
			return record_write(&new->entry, SHADOWED, now) < 0 ? ORDER_KEPT : ORDER_DONE;
		if (is_outdated(standing, order, now))
			return ORDER_OUTDATED;
		shadow_drop(standing, now);
	} else if (state->all >= settings->full) {
		return ORDER_REFUSED;
	}
	result = order_give_up(index, false, now);
	if (result != ORDER_DONE)
		return result;
	if (record_insert(&new->entry, room_find(&new->entry), now) != ENTERED_NEW)
		return ORDER_REFUSED;
	count_shadow(order->owner, 1);
	result = order_give_up(index, true, now); /* only now: a packet in between finds one or the other */
	if (result != ORDER_DONE)
		shadow_drop(&new->entry, now);
	return result;
}

/* The flow of an order becomes another owner's, this node's own (0), or is taken away, if it is that owner's now. */
static __always_inline int order_take(const struct flow_order *order, const struct settings *settings,
				      struct scratch *new, __u32 now)
{
	struct entry *entry = &new->shadowed;
	int place, result = CONFIRM_ALREADY;

	*entry = new->entry;
	if (!order->owner || !record_read(entry, BY_VIP, SHADOWED, now) || entry->flow.owner != order->owner)
		return ORDER_ABSENT;
	if (order->work == ORDER_TURN) {
		if (!order->heir || !is_same_connection(&entry->flow, &entry->addresses, &new->entry))
			return ORDER_ABSENT;
		entry->flow.owner = order->heir;
	} else if (order->work == ORDER_CLAIM) {
		if (!entry_resolve(entry))
			return ORDER_UNKNOWN;
		result = flow_confirm(entry, word_with(flow_word(&entry->flow), FLOW_ESTABLISHED, 0), &place, settings,
				      now);
		if (result == CONFIRM_FULL)
			return ORDER_REFUSED;
		if (result == CONFIRM_DONE) {
			if (settings->flags & SETTINGS_EVENTS)
				event_emit(EVENT_OPENED, &entry->flow,
					   entry->flow.family == FAMILY_V6 ? &entry->addresses : NULL, FLOW_PROMOTED,
					   now, 0, NULL);
			return ORDER_DONE;
		}
	}
	if (order->work != ORDER_TURN)
		entry->flow.state = FLOW_NONE;
	if (record_write(entry, SHADOWED, now) < 0)
		return ORDER_ABSENT;
	return order->work == ORDER_CLAIM ? ORDER_KEPT : ORDER_DONE;
}

/* An operator ends a flow: its client's next packet is answered by an RST, see was_ended(). */
static __always_inline int order_end(const struct settings *settings, struct scratch *new, __u32 now)
{
	int place = flow_find(&new->entry, BY_VIP, CONFIRMED, now);
	struct flow *flow = place < 0 ? NULL : flow_at(place);

	if (!flow || !flow_finish(place, flow, FLOW_DELETED, settings, now))
		return ORDER_ABSENT;
	flow->seen = now;
	return ORDER_DONE;
}

/* What an earlier data path knows of a flow that stands here already. It has counted and reported an end that came there. */
static __always_inline void order_merge(const struct flow_order *order, struct flow *flow, __u32 place, __u32 now)
{
	__u64 word = flow_word(flow);
	__u8 flags = flags_of(word) | order->flags, state = state_of(word);

	if (order->idle < elapsed(flow->seen, now))
		flow->seen = now - order->idle;
	if (order->state == FLOW_REPLACED)
		state = FLOW_REPLACED;
	else if (state == FLOW_ESTABLISHED &&
		 (order->state == FLOW_CLOSING || (flags & FLOW_FIN_CLIENT && flags & FLOW_FIN_TARGET)))
		state = FLOW_CLOSING;
	if (!flow_turn(flow, word, state, flags) || state != FLOW_REPLACED)
		return;
	if (state_of(word) != FLOW_SILENT)
		count_connections(low24_of(flow->proxy), flow->target, 0, -1);
	totals_remove(place);
}

/* Whether a flow of an earlier data path stands here already, and has ended since. Two alike that began at once are one. */
static __always_inline bool has_ended_here(const struct flow_order *order, struct entry *entry,
					   const struct settings *settings, __u32 now)
{
	int place = flow_find(entry, BY_VIP, REPLACED, now);
	const struct flow *flow = place < 0 ? NULL : flow_at(place);
	__u32 apart = flow ? elapsed(flow->created, now) - order->age : 0;

	return flow && has_same_splice(flow, entry) && apart + settings->hz / 16 <= settings->hz / 8;
}

static __always_inline void adopt_totals(const struct flow_order *order, int place)
{
	struct flow_totals counted;
	__u32 key = place;

	__builtin_memcpy(&counted, order->packets, sizeof(counted));
	if (place >= 0 && counted.packets[DIRECTION_FORWARD] + counted.packets[DIRECTION_REPLY])
		bpf_map_update_elem(&totals, &key, &counted, BPF_ANY);
}

/* A flow of an earlier data path, in whatever state it was. Of two connections of the same client's port, the later one stays. */
static __always_inline int order_adopt(const struct flow_order *order, const struct settings *settings,
				       struct scratch *new, __u32 now)
{
	int place = flow_find(&new->entry, BY_VIP, CONFIRMED, now);
	struct flow *flow = place < 0 ? NULL : flow_at(place);
	struct entry *entry = &new->entry;
	const struct target *target;
	__u32 index = order->index, age;

	if (flow) {
		age = elapsed(flow->created, now);
		if (is_in(HALF_OPEN, order->state) || age + settings->hz < order->age)
			return ORDER_KEPT;
		if (!has_same_splice(flow, entry)) {
			/* Of two that began in the same tick, one that has ended is the earlier. */
			if (age < order->age || (age == order->age && order->state != FLOW_ESTABLISHED))
				return ORDER_KEPT;
		} else if (age <= order->age + settings->hz) {
			order_merge(order, flow, place, now);
			return ORDER_KEPT;
		}
		flow_finish(place, flow, 0, settings, now);
	} else if (!is_in(HALF_OPEN, order->state) && has_ended_here(order, entry, settings, now)) {
		return ORDER_KEPT;
	}
	entry->flow.state = order->state;
	entry->flow.flags = order->flags;
	entry->flow.answered = order->answered;
	entry->flow.owner = 0;
	entry->flow.seen = now - order->idle;
	entry->flow.target = index;
	/* Some versions did not note when the target of datagrams was asked for. */
	entry->flow.acknowledgment = order->protocol == IPPROTO_UDP ? now : order->acknowledgment;
	if (order->state == FLOW_SYN_SENT || order->state == FLOW_SYN_RECEIVED)
		entry->flow.created = 0; /* the time of a handshake is on another clock, and lost */
	if (is_in(HALF_OPEN, order->state)) {
		target = bpf_map_lookup_elem(&targets, &index);
		if (!target || target->family != order->family)
			return ORDER_UNKNOWN;
		entry_aim(entry, index, target);
		return record_insert(entry, room_find(entry), now) == ENTERED_NEW ? ORDER_DONE : ORDER_REFUSED;
	}
	if (record_insert(entry, room_find(entry), now) != ENTERED_NEW)
		return ORDER_REFUSED;
	count_flows(expiry_find(), order->protocol, 1);
	if (order->state == FLOW_ESTABLISHED || order->state == FLOW_CLOSING)
		count_connections(low24_of(order->proxy), index, 0, 1);
	adopt_totals(order, flow_find(entry, BY_VIP, 1u << (order->state & 31), now));
	return ORDER_DONE;
}

/* Not static: the verifier looks at a global function once, not once for each order. 0: the orders end here. */
__noinline int order_do(__u32 number, __u32 now)
{
	const struct settings *settings = settings_find();
	struct scratch *new = order_scratch_find();
	__u32 index = number;
	struct flow_order *order = bpf_map_lookup_elem(&flow_orders, &index);
	int result;

	if (!order || !settings || !new)
		return 0;
	entry_of(&new->entry, order, now);
	switch (order->work) {
	case ORDER_PUT:
		result = order_put(order, index, settings, new, now);
		if (result == ORDER_DONE && !entry_resolve(&new->entry))
			result = ORDER_UNKNOWN;
		break;
	case ORDER_REMOVE:
	case ORDER_CLAIM:
	case ORDER_TURN:
		result = order_take(order, settings, new, now);
		break;
	case ORDER_END:
		result = order_end(settings, new, now);
		break;
	case ORDER_ADOPT:
		result = order_adopt(order, settings, new, now);
		break;
	default:
		return 0;
	}
	order->result = result;
	return 1;
}

SEC("tc")
int weir_order(struct __sk_buff *context)
{
	struct shadow_state *state = shadow_state_find();
	__u32 now = bpf_jiffies64();

	(void)context;
	if (!state)
		return 0;
	state->jiffies = now;
	for (__u32 i = 0; i < FLOW_ORDERS; i++)
		if (!order_do(i, now))
			break;
	return 0;
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
