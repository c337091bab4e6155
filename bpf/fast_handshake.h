/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for the SYN-ACK and the ACK of a TCP handshake. fast_path.h has already found the packet's flow.
 * The record's id is in scratch->entry.id, and its first 8 bytes are in scratch->word.
 *
 * fast_syn.h lists the cases in which a SYN needs the slow path. The SYN-ACK and the ACK need the slow path in the same
 * cases, except for :hairpin.
 */
#ifndef WEIR_FAST_HANDSHAKE_H
#define WEIR_FAST_HANDSHAKE_H

#include "fast_syn.h"

/*
 * Describes a lock-free read of a flow record. The copy is valid as long as "word" (the record's first 8 bytes) and
 * "inserts" (the bucket's insert count) are unchanged in the table.
 */
struct unlocked_read {
	struct flow_bucket *bucket;
	__u64 word;
	__u32 inserts;
};

/*
 * Copies a flow record into scratch->entry, after fast_path.h has looked it up. Returns false if the record's first 8
 * bytes have changed since that lookup, or if the fast path cannot handle the flow's handshake.
 *
 * Do not use scratch->entry as a lookup key afterwards. For an IPv4 flow, entry->addresses is only partly filled in, so
 * read the client and the VIP from entry->flow instead.
 */
static __always_inline bool read_handshake(struct unlocked_read *read, struct scratch *scratch,
					   const struct settings *settings)
{
	struct flow_entry *entry = &scratch->entry;
	const struct flow_bucket *bucket = read->bucket = bucket_of(entry->id);
	__u64 word;

	if (!bucket)
		return false;
	read->word = scratch->word;
	read->inserts = READ_ONCE(bucket->inserts);
	(void)READ_ONCE(bucket->lru_stamp[0]); /* prefetches bucket->lock, which is in the same cache line */
	bucket = load_after(read->inserts, bucket);
	word = flow_word(&bucket->flows[way_of(entry->id)]);
	entry_load(entry, load_after(word, bucket), way_of(entry->id));
	return word == read->word && flow_word(&entry->flow) == word && mode_has_plain_handshake(&entry->flow) &&
	       !has_timed_out(&entry->flow, settings, jiffies());
}

/*
 * Returns true if this is certainly the only flow record with its client address and port. The record must be in its
 * home bucket, which is the bucket that the client's address and port hash to.
 */
static __always_inline bool is_sole_record(const struct unlocked_read *read, __u32 id)
{
	const struct flow_bucket *bucket = load_after(read->inserts, read->bucket);
	const __u64 ways = tagged_ways(bucket, bucket->tag[way_of(id)]);

	return !(ways & (ways - 1)) && !bucket->overflowed;
}

/* Writes "entry" back to the flow table, unless another CPU has changed the flow record since it was read. */
static __always_inline bool write_if_unchanged(const struct unlocked_read *read, const struct flow_entry *entry)
{
	struct flow_bucket *bucket = read->bucket;
	__u64 way = way_of(entry->id);
	bool is_unchanged;

	bpf_spin_lock(&bucket->lock);
	is_unchanged = bucket->inserts == read->inserts && flow_word(&bucket->flows[way]) == read->word;
	if (is_unchanged)
		record_overwrite(bucket, way, entry);
	bpf_spin_unlock(&bucket->lock);
	return is_unchanged;
}

/*
 * Whether a client's packet belongs to the flow in "entry". After fast_path.h found the record, another CPU may have
 * reused the record for a new connection from the same client port.
 */
static __always_inline bool is_request_of(const struct flow_entry *entry, const struct packet *packet)
{
	const struct flow_key *key = &packet->key;

	if (entry->flow.family != packet->family || entry->flow.vip_port != key->destination_port)
		return false;
	if (packet->family == FAMILY_V4)
		return entry->flow.vip == key->destination[0];
	return same_address(entry->addresses.vip, key->destination) &&
	       same_address(entry->addresses.client, key->source);
}

/* Like is_request_of(), but for a target's packet. */
static __always_inline bool is_reply_of(const struct flow_entry *entry, const struct packet *packet)
{
	const struct flow_key *key = &packet->key;
	const struct flow *flow = &entry->flow;

	if (flow->family != packet->family || mode_keeps_addresses(flow->mode) || flow->port != key->source_port ||
	    !same_address(entry->addresses.target, key->source))
		return false;
	if (mode_translates_source(flow))
		return flow->source_port == key->destination_port;
	return flow->client_port == key->destination_port &&
	       (packet->family == FAMILY_V4 || same_address(entry->addresses.client, key->destination));
}

/* Looks up the next hop to the client of the flow in "entry". Overwrites the addresses in packet->key. */
static __always_inline void find_hop_to_client(hook_context *context, struct packet *packet,
					       const struct flow_entry *entry, struct rewrite *route,
					       const struct settings *settings)
{
	if (packet->family == FAMILY_V6) {
		__builtin_memcpy(packet->key.source, entry->addresses.vip, sizeof(packet->key.source));
		__builtin_memcpy(packet->key.destination, entry->addresses.client, sizeof(packet->key.destination));
	} else {
		packet->key.source[0] = entry->flow.vip;
		packet->key.destination[0] = entry->flow.client;
	}
	hop_resolve(context, packet, route, settings);
}

__noinline int forward_syn_ack(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct rewrite route = { .direction = DIRECTION_REPLY };
	struct target_counters *counters;
	struct unlocked_read read;
	const struct tcphdr *tcp;
	struct flow_entry *entry;
	struct packet packet;

	if (!scratch || !settings || !parse_handshake(context, &packet, DIRECTION_REPLY, settings) ||
	    !read_handshake(&read, scratch, settings))
		return SLOW_PATH;
	entry = &scratch->entry;
	tcp = tcp_header(context, &packet);
	if (!tcp || entry->flow.state != FLOW_SYN_SENT || !is_reply_of(entry, &packet))
		return SLOW_PATH;
	entry->flow.acknowledgment = bpf_ntohl(tcp->seq) + 1;
	/*
	 * If other flows have the same client address and port, the reply may belong to one of them, so use the slow
	 * path. Full NAT needs no such check, because the reply's destination port identifies the flow.
	 */
	if (!mode_translates_source(&entry->flow) && !is_sole_record(&read, entry->id))
		return SLOW_PATH;
	/*
	 * Reverse path check: the SYN-ACK must arrive on the interface of the target's cached next hop. If it arrives
	 * on another interface, or the cached next hop is stale, leave the packet to the slow path.
	 */
	counters = counters_of(entry->flow.target);
	if (!counters || !hop_is_current(&counters->hop, settings) || counters->hop.interface != packet.interface)
		return SLOW_PATH;
	find_hop_to_client(context, &packet, entry, &route, settings);
	if (must_defer_to_tc(&packet, &route.hop))
		return SLOW_PATH;
	client_hop_store(&entry->flow, read.word, (const union hop_words *)&route.hop, settings);
	entry_note_syn_ack(entry);
	entry->flow.seen = jiffies();
	if (!write_if_unchanged(&read, entry))
		return SLOW_PATH;
	if (mode_translates_source(&entry->flow))
		return send_translated(context, &packet, entry, DIRECTION_REPLY, &route.hop, counters, MODE_FULL_NAT);
	return send_translated(context, &packet, entry, DIRECTION_REPLY, &route.hop, counters, MODE_NAT);
}

/* Whether the flow table and the flow's target have room for another established flow. */
static __always_inline bool has_room_for(const struct flow *flow, const struct settings *settings)
{
	const struct expiry *expiry = expiry_find();

	return !is_full(expiry, settings) && !(is_forgeable(flow) && is_full_for_forgeable(expiry, settings)) &&
	       !is_target_full(flow->target, settings);
}

__noinline int forward_ack(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct target_counters *counters;
	struct unlocked_read read;
	struct flow_entry *entry;
	struct packet packet;
	__u32 handshake_us;

	/* Read the record first. The CPU can then parse the packet while it waits for the record's cache lines. */
	if (!scratch || !settings || !read_handshake(&read, scratch, settings) ||
	    !parse_handshake(context, &packet, DIRECTION_FORWARD, settings))
		return SLOW_PATH;
	entry = &scratch->entry;
	if (!is_request_of(entry, &packet) || !mode_completes_handshake(context, &packet, &entry->flow) ||
	    !has_room_for(&entry->flow, settings))
		return SLOW_PATH;
	counters = reachable_target(&packet, entry->flow.target, settings);
	if (!counters || !is_sole_record(&read, entry->id))
		return SLOW_PATH;
	if (mode_keeps_addresses(entry->flow.mode) &&
	    (is_for_own_server(context, &packet) || !fits_with_tunnel(&packet, &entry->flow, &counters->hop)))
		return SLOW_PATH;
	handshake_us = entry->flow.handshake; /* read before entry_confirm() overwrites the field */
	/*
	 * The state machine expects a SYN-ACK before it marks a flow as established (ON_CONFIRM). With direct server
	 * return, the SYN-ACK bypasses this host. So apply the SYN-ACK event here, as if the packet had been seen.
	 */
	entry_confirm(entry, flow_next(flow_next(read.word, ON_SYN_ACK, 0), ON_CONFIRM, 0));
	if (!write_if_unchanged(&read, entry))
		return SLOW_PATH;
	/* The flow is no longer half-open. The slow path does this decrement in record_store(). */
	__sync_fetch_and_add(&counters->half_open, -1);
	count_handshake(counters, flow_proxy(&entry->flow), entry->flow.target, HANDSHAKE_COMPLETED);
	account_confirmed(entry, false, handshake_us, settings);
	if (settings->flags & SETTINGS_TOTALS) {
		/*
		 * totals_flush() has nothing to flush yet. It is called here only because it creates the flow's
		 * counters in the map "totals". The slow path also creates them at this point.
		 */
		totals_flush(entry->id, DIRECTION_FORWARD, 0);
		totals_count(entry->id, &read.bucket->flows[way_of(entry->id)], DIRECTION_FORWARD, packet.bytes);
	}
	return send_to_target(context, &packet, entry, counters);
}

#endif
