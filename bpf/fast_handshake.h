/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for the SYN, the SYN-ACK and the ACK of a TCP handshake. It gives the same result as the slow path,
 * balance(), but makes no function calls and takes only one lock per packet.
 *
 * The fast path is not used if a rate limit or :hash-seed is set. Nor is it used if the flow table has another record
 * for the client's address and port. A function that returns SLOW_PATH has had no side effects, so balance() can
 * process the packet from the start.
 */
#ifndef WEIR_FAST_HANDSHAKE_H
#define WEIR_FAST_HANDSHAKE_H

#include "fast_path.h"
#include "open_flow.h"

/* Whether the node's settings or the incoming interface rule out the fast path for new flows. */
static __always_inline bool needs_slow_opening(__u32 interface, const struct settings *settings)
{
	return settings->flags & (SETTINGS_LIMIT_SOURCES | SETTINGS_LIMIT_TARGETS | SETTINGS_KEYED) ||
	       is_special_in(settings, interface);
}

/*
 * Parses the packet again, because try_fast_path() does not keep its result. Returns false if the packet needs the slow
 * path.
 */
static __always_inline bool parse_handshake(hook_context *context, struct packet *packet, enum direction direction,
					    const struct settings *settings)
{
	*packet = (struct packet){ .interface = context->ingress_ifindex };
	if (needs_slow_opening(packet->interface, settings) || !parse_plain(context, packet))
		return false;
	/*
	 * A packet that is addressed to a listener is ambiguous if its source port is one that a target uses: it may be
	 * a client's request or a target's reply. Leave it to balance(), which checks both.
	 */
	return direction == DIRECTION_REPLY || !from_target_port(&packet->key);
}

/*
 * Builds the packet's lookup key in the entry. Prefetches the bucket that the key hashes to, and returns that bucket.
 */
static __always_inline struct flow_bucket *prefetch_home_bucket(struct flow_entry *entry, const struct packet *packet,
								enum direction direction,
								const struct settings *settings)
{
	struct flow_bucket *bucket;

	mode_plain_key(entry, packet->family, &packet->key, direction, settings);
	bucket = bucket_find(entry->home.bucket);
	if (bucket)
		bucket_prefetch(bucket, entry->home.way, packet->family);
	return bucket;
}

/* Returns a target's counters, or NULL if its cached next hop is stale or XDP cannot send the packet there. */
static __always_inline struct target_counters *reachable_target(const struct packet *packet, __u32 index,
								const struct settings *settings)
{
	struct target_counters *counters = counters_of(index);

	if (!counters || !target_hop_is_fresh(counters, settings, jiffies()) ||
	    must_defer_to_tc(packet, &counters->hop))
		return NULL;
	return counters;
}

/* Rewrites a packet, counts it for its target, and returns its verdict. */
static __always_inline int translate_and_send(hook_context *context, const struct packet *packet,
					      const struct flow *flow, const struct rewrite *rewrite,
					      const struct hop *hop, struct target_counters *counters)
{
	return count_and_send(rewrite_packet(context, packet, rewrite, hop, 0), packet, flow, rewrite->direction, hop,
			      counters);
}

static __always_inline int send_request(hook_context *context, const struct packet *packet,
					const struct flow_entry *entry, struct target_counters *counters)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, MODE_NAT);
	return translate_and_send(context, packet, &entry->flow, &rewrite, &counters->hop, counters);
}

static __always_inline int send_unchanged(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, MODE_DSR);
	return count_and_send(mode_forward_fast(context, packet, &rewrite, &counters->hop), packet, &entry->flow,
			      DIRECTION_FORWARD, &counters->hop, counters);
}

__noinline int forward_syn(hook_context *context, struct flow_entry *entry, struct choice *choice)
{
	const struct settings *settings = settings_find();
	struct packet packet;
	const struct service *service;
	struct target_counters *counters;
	const struct target *target;
	__u32 index = 0;

	if (!entry || !choice || !settings || !parse_handshake(context, &packet, DIRECTION_FORWARD, settings))
		return SLOW_PATH;
	prefetch_home_bucket(entry, &packet, DIRECTION_FORWARD, settings);
	service = listener_find(&packet);
	if (!service || !mode_has_fast_syn(service) || is_multicast(context, &packet) ||
	    bypasses_listener(context, &packet, service) || select_target(&packet, service, settings, choice, &index))
		return SLOW_PATH;
	target = target_at(index);
	counters = reachable_target(&packet, index, settings);
	if (!counters || !mode_reaches(service->flags, target, packet.family) ||
	    !mode_can_answer(0, target, packet.key.source))
		return SLOW_PATH;
	entry_assign(entry, index, target);
	entry_begin(context, &packet, entry, service, settings);
	mode_choose_fast(context, &packet, &entry->flow, service, target);
	if (packet.bytes + tunnel_overhead(tunnel_of(&entry->flow)) > counters->hop.mtu || !record_insert_first(entry))
		return SLOW_PATH;
	count_handshake(counters, flow_proxy(&entry->flow), index, HANDSHAKE_STARTED);
	if (is_pooled(service, settings))
		pool_commit(&packet, (struct service *)service, choice, index);
	if (service->retries)
		syn_save(context, &packet, entry);
	if (mode_keeps_addresses(entry->flow.mode))
		return send_unchanged(context, &packet, entry, counters);
	return send_request(context, &packet, entry, counters);
}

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
 * Copies the packet's flow record to the entry. The record must be in the given state, and the table must have no other
 * record with the same client address and port.
 */
static __always_inline bool read_sole_record(struct unlocked_read *read, struct flow_entry *entry,
					     const struct packet *packet, enum direction direction,
					     enum flow_state state, const struct settings *settings)
{
	struct flow_bucket *bucket = prefetch_home_bucket(entry, packet, direction, settings);
	__u64 ways, way;

	if (!bucket)
		return false;
	read->inserts = READ_ONCE(bucket->inserts);
	bucket = load_after(read->inserts, bucket);
	ways = tagged_ways(bucket, entry->home.tag);
	if (!ways || ways & (ways - 1) || bucket->overflowed)
		return false;
	way = first_way(ways);
	read->word = flow_word(&bucket->flows[way]);
	bucket = load_after(read->word, bucket);
	if (state_of(read->word) != state || !has_key(bucket, way, entry, direction, STATE(state)))
		return false;
	read->bucket = bucket;
	entry->id = flow_id(entry->home.bucket, way);
	entry_load(entry, bucket, way);
	return mode_has_plain_handshake(&entry->flow) && !entry->flow.answered &&
	       !has_timed_out(&entry->flow, settings, jiffies());
}

/* Writes the entry back, unless another CPU has changed its record since it was read. */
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

__noinline int forward_syn_ack(hook_context *context, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct packet packet;
	const struct tcphdr *tcp;
	struct target_counters *counters;
	struct unlocked_read read;
	struct rewrite rewrite;

	if (!entry || !settings || !parse_handshake(context, &packet, DIRECTION_REPLY, settings))
		return SLOW_PATH;
	tcp = tcp_header(context, &packet);
	if (!tcp || !read_sole_record(&read, entry, &packet, DIRECTION_REPLY, FLOW_SYN_SENT, settings))
		return SLOW_PATH;
	entry->flow.acknowledgment = bpf_ntohl(tcp->seq) + 1;
	counters = counters_of(entry->flow.target);
	/*
	 * Reverse path check: the SYN-ACK must arrive on the interface that leads to the target, according to the
	 * cached next hop. If it does not, or the cache is stale, balance() decides.
	 */
	if (!counters || !hop_is_current(&counters->hop, settings) || counters->hop.interface != packet.interface)
		return SLOW_PATH;
	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet.family, DIRECTION_REPLY, MODE_NAT);
	hop_resolve(context, &packet, &rewrite, settings);
	if (must_defer_to_tc(&packet, &rewrite.hop))
		return SLOW_PATH;
	client_hop_store(&entry->flow, read.word, (const union hop_words *)&rewrite.hop, settings);
	entry_note_syn_ack(entry);
	entry->flow.seen = jiffies();
	if (!write_if_unchanged(&read, entry))
		return SLOW_PATH;
	return translate_and_send(context, &packet, &entry->flow, &rewrite, &rewrite.hop, counters);
}

__noinline int forward_ack(hook_context *context, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct packet packet;
	struct target_counters *counters;
	struct unlocked_read read;
	__u32 handshake_us;

	if (!entry || !settings || !parse_handshake(context, &packet, DIRECTION_FORWARD, settings))
		return SLOW_PATH;
	if (!read_sole_record(&read, entry, &packet, DIRECTION_FORWARD, FLOW_SYN_RECEIVED, settings) ||
	    !acknowledges_syn_ack(context, &packet, &entry->flow) || is_full(expiry_find(), settings) ||
	    is_target_full(entry->flow.target, settings))
		return SLOW_PATH;
	counters = reachable_target(&packet, entry->flow.target, settings);
	handshake_us = entry->flow.handshake; /* read before entry_confirm() overwrites the field */
	entry_confirm(entry, flow_next(read.word, ON_CONFIRM, 0));
	if (!counters || !write_if_unchanged(&read, entry))
		return SLOW_PATH;
	count_half_open(entry->flow.target, -1); /* the slow path decrements this count in record_store() */
	count_handshake(counters, flow_proxy(&entry->flow), entry->flow.target, HANDSHAKE_COMPLETED);
	account_confirmed(entry, false, handshake_us, settings);
	if (settings->flags & SETTINGS_TOTALS) {
		/* The flush creates the flow's element in the map "totals". The slow path does the same. */
		totals_flush(entry->id, DIRECTION_FORWARD, 0);
		totals_count(entry->id, &read.bucket->flows[way_of(entry->id)], DIRECTION_FORWARD, packet.bytes);
	}
	return send_request(context, &packet, entry, counters);
}

#endif
