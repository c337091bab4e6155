/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for the SYN, the SYN-ACK and the ACK of a TCP handshake. It gives the same result as the slow path,
 * balance(), but makes few function calls and takes only one lock per packet.
 *
 * The fast path is not used if a rate limit or :hash-seed is set. Nor is it used if the flow table has another record
 * for the client's address and port. A function that returns SLOW_PATH has had no side effects, so balance() can
 * process the packet from the start.
 *
 * SNI routes, the PROXY protocol and :cross-family also need the slow path. With :hairpin, only the SYN does.
 */
#ifndef WEIR_FAST_HANDSHAKE_H
#define WEIR_FAST_HANDSHAKE_H

#include "fast_insert.h"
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
	 * If a packet to a listener has a source port that a target uses, it could be a client's request or a target's
	 * reply. Leave such a packet to the slow path, which checks both possibilities.
	 */
	return direction == DIRECTION_REPLY || !from_target_port(&packet->key);
}

/*
 * Returns a target's counters, which also hold its cached next hop. Returns NULL if the next hop is stale, or if XDP
 * cannot send packets to it.
 */
static __always_inline struct target_counters *reachable_target(const struct packet *packet, __u32 index,
								const struct settings *settings)
{
	struct target_counters *counters = counters_of(index);

	if (!counters || !target_hop_is_fresh(counters, settings, jiffies()) ||
	    must_defer_to_tc(packet, &counters->hop))
		return NULL;
	return counters;
}

/* "mode" must be a constant, so that the compiler leaves out the code for the other NAT mode. */
static __always_inline int send_request(hook_context *context, const struct packet *packet,
					const struct flow_entry *entry, struct target_counters *counters, __u32 mode)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, mode);
	return count_and_send(rewrite_packet(context, packet, &rewrite, &counters->hop, 0), packet, &entry->flow,
			      DIRECTION_FORWARD, &counters->hop, counters);
}

static __always_inline int send_unchanged(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	struct rewrite rewrite;

	mode_rewrite(&rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_FORWARD, MODE_DSR);
	return count_and_send(mode_forward_fast(context, packet, &rewrite, &counters->hop), packet, &entry->flow,
			      DIRECTION_FORWARD, &counters->hop, counters);
}

/* Sends a client's packet to the target of the flow in "entry", and returns the verdict. */
static __always_inline int send_to_target(hook_context *context, const struct packet *packet,
					  const struct flow_entry *entry, struct target_counters *counters)
{
	if (mode_keeps_addresses(entry->flow.mode))
		return send_unchanged(context, packet, entry, counters);
	if (mode_translates_source(&entry->flow))
		return send_request(context, packet, entry, counters, MODE_FULL_NAT);
	return send_request(context, packet, entry, counters, MODE_NAT);
}

/* Whether a packet still fits the next hop's MTU after the flow's tunnel header is added. */
static __always_inline bool fits_with_tunnel(const struct packet *packet, const struct flow *flow,
					     const struct hop *hop)
{
	return packet->bytes + tunnel_overhead(tunnel_of(flow)) <= hop->mtu;
}

__noinline int forward_syn(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct packet packet;
	const struct service *service;
	struct target_counters *counters;
	const struct target *target;
	enum first_insert inserted;
	struct flow_entry *entry;
	__u32 index = 0;

	if (!scratch || !settings || !parse_handshake(context, &packet, DIRECTION_FORWARD, settings))
		return SLOW_PATH;
	entry = &scratch->entry;
	mode_plain_key(entry, packet.family, &packet.key, DIRECTION_FORWARD, settings);
	if (!settings->port_sets) /* without full NAT, prefetch now, so the load overlaps the listener lookup */
		prefetch_home_bucket(entry);
	service = listener_find(&packet);
	if (!service || !mode_has_fast_syn(service))
		return SLOW_PATH;
	if (settings->port_sets)
		prefetch_for_insert(entry, service);
	if (is_multicast(context, &packet) || bypasses_listener(context, &packet, service) ||
	    select_target(&packet, service, settings, &scratch->choice, &index))
		return SLOW_PATH;
	target = target_at(index);
	counters = reachable_target(&packet, index, settings);
	if (!counters || !mode_reaches(service->flags, target, packet.family) ||
	    !mode_can_answer(0, target, packet.key.source))
		return SLOW_PATH;
	entry_assign(entry, index, target);
	entry_begin(context, &packet, entry, service, settings);
	if (!mode_choose_fast(context, &packet, entry, service, target) ||
	    !fits_with_tunnel(&packet, &entry->flow, &counters->hop))
		return SLOW_PATH;
	inserted = insert_first(entry);
	if (inserted == FIRST_REFUSED)
		return SLOW_PATH;
	if (is_pooled(service, settings))
		pool_commit(&packet, (struct service *)service, &scratch->choice, index);
	if (service->retries)
		syn_save(context, &packet, entry);
	if (inserted == FIRST_NEEDS_PORT)
		return continue_with_port_search(scratch, &packet, service);
	count_handshake(counters, flow_proxy(&entry->flow), index, HANDSHAKE_STARTED);
	return send_to_target(context, &packet, entry, counters);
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

/* Begins a lock-free read of a bucket, and returns the bucket. */
static __always_inline const struct flow_bucket *begin_read(struct unlocked_read *read, struct flow_bucket *bucket)
{
	read->bucket = bucket;
	read->inserts = READ_ONCE(bucket->inserts);
	return load_after(read->inserts, bucket);
}

/*
 * Copies the flow record with the id entry->id from the bucket to "entry". Returns false if the fast path cannot handle
 * the flow's handshake.
 */
static __always_inline bool read_handshake(struct unlocked_read *read, struct flow_entry *entry,
					   const struct flow_bucket *bucket, const struct settings *settings)
{
	const __u64 way = way_of(entry->id);

	read->word = flow_word(&bucket->flows[way]);
	entry_load(entry, load_after(read->word, bucket), way);
	return is_in(IN_HANDSHAKE, state_of(read->word)) && flow_word(&entry->flow) == read->word &&
	       mode_has_plain_handshake(&entry->flow) && !has_timed_out(&entry->flow, settings, jiffies());
}

/*
 * Copies the packet's flow record to "entry". Fails if the table has another record with the same client address and
 * port.
 */
static __always_inline bool read_sole_record(struct unlocked_read *read, struct flow_entry *entry,
					     const struct packet *packet, enum direction direction,
					     const struct settings *settings)
{
	const struct flow_bucket *bucket;
	struct flow_bucket *home;
	__u64 ways, way;

	mode_plain_key(entry, packet->family, &packet->key, direction, settings);
	home = prefetch_home_bucket(entry);
	if (!home)
		return false;
	bucket = begin_read(read, home);
	ways = tagged_ways(bucket, entry->home.tag);
	if (!ways || ways & (ways - 1) || bucket->overflowed)
		return false;
	way = first_way(ways);
	entry->id = flow_id(entry->home.bucket, way);
	return has_key(bucket, way, entry, direction, IN_HANDSHAKE) && read_handshake(read, entry, bucket, settings);
}

/*
 * Finds the full NAT flow that a target's reply belongs to, and copies its record to "entry". The lookup uses the
 * reply's destination port, which is unique to the flow. So, unlike read_sole_record(), this function works even if the
 * table has several records for the client's address and port.
 */
static __always_inline bool read_record_by_port(struct unlocked_read *read, struct flow_entry *entry,
						const struct packet *packet, const struct settings *settings)
{
	const struct port_key key = port_key_of_reply(packet->family, &packet->key);
	struct flow_bucket *bucket;

	entry->id = port_guess(settings, &key);
	bucket = bucket_of(entry->id);
	entry->addresses = (struct flow_addresses){};
	return bucket && read_handshake(read, entry, begin_read(read, bucket), settings) &&
	       mode_translates_source(&entry->flow) && has_ports(&entry->flow, &key) &&
	       same_address(entry->addresses.target, packet->key.source) &&
	       has_source(&entry->flow, entry->addresses.vip, 4, &packet->key);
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
 * Forwards the SYN-ACK of the flow in "entry". "rewrite" is working memory. "mode" must be a constant, so that the
 * compiler leaves out the code for the other NAT mode.
 */
static __always_inline int send_syn_ack(hook_context *context, const struct packet *packet, struct flow_entry *entry,
					const struct unlocked_read *read, struct rewrite *rewrite, __u32 mode,
					const struct settings *settings)
{
	const struct tcphdr *tcp = tcp_header(context, packet);
	struct target_counters *counters;

	if (!tcp || entry->flow.state != FLOW_SYN_SENT ||
	    mode_translates_source(&entry->flow) != (mode == MODE_FULL_NAT))
		return SLOW_PATH;
	entry->flow.acknowledgment = bpf_ntohl(tcp->seq) + 1;
	counters = counters_of(entry->flow.target);
	/*
	 * Reverse path check: the SYN-ACK must arrive on the interface of the target's cached next hop. If it arrives
	 * on another interface, or the cached next hop is stale, leave the packet to the slow path.
	 */
	if (!counters || !hop_is_current(&counters->hop, settings) || counters->hop.interface != packet->interface)
		return SLOW_PATH;
	mode_rewrite(rewrite, &entry->flow, &entry->addresses, packet->family, DIRECTION_REPLY, mode);
	hop_resolve(context, packet, rewrite, settings);
	if (must_defer_to_tc(packet, &rewrite->hop))
		return SLOW_PATH;
	client_hop_store(&entry->flow, read->word, (const union hop_words *)&rewrite->hop, settings);
	entry_note_syn_ack(entry);
	entry->flow.seen = jiffies();
	if (!write_if_unchanged(read, entry))
		return SLOW_PATH;
	return count_and_send(rewrite_packet(context, packet, rewrite, &rewrite->hop, 0), packet, &entry->flow,
			      DIRECTION_REPLY, &rewrite->hop, counters);
}

__noinline int forward_full_nat_syn_ack(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	struct unlocked_read read;
	struct packet packet;

	if (!scratch || !settings || !parse_handshake(context, &packet, DIRECTION_REPLY, settings) ||
	    !may_be_for_source(settings, &packet.key) ||
	    !read_record_by_port(&read, &scratch->entry, &packet, settings))
		return SLOW_PATH;
	return send_syn_ack(context, &packet, &scratch->entry, &read, &scratch->rewrite, MODE_FULL_NAT, settings);
}

__noinline int forward_nat_syn_ack(hook_context *context, struct flow_entry *entry)
{
	const struct settings *settings = settings_find();
	struct unlocked_read read;
	struct rewrite rewrite;
	struct packet packet;

	if (!entry || !settings || !parse_handshake(context, &packet, DIRECTION_REPLY, settings) ||
	    !read_sole_record(&read, entry, &packet, DIRECTION_REPLY, settings))
		return SLOW_PATH;
	return send_syn_ack(context, &packet, entry, &read, &rewrite, MODE_NAT, settings);
}

static __always_inline int forward_syn_ack(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();
	int verdict = settings && settings->port_sets ? forward_full_nat_syn_ack(context, scratch) : SLOW_PATH;

	return verdict == SLOW_PATH ? forward_nat_syn_ack(context, &scratch->entry) : verdict;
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
	if (!read_sole_record(&read, entry, &packet, DIRECTION_FORWARD, settings) ||
	    !mode_completes_handshake(context, &packet, &entry->flow) || is_full(expiry_find(), settings) ||
	    is_target_full(entry->flow.target, settings))
		return SLOW_PATH;
	counters = reachable_target(&packet, entry->flow.target, settings);
	if (!counters)
		return SLOW_PATH;
	if (mode_keeps_addresses(entry->flow.mode) &&
	    (is_full_for_forgeable(expiry_find(), settings) || is_for_own_server(context, &packet) ||
	     !fits_with_tunnel(&packet, &entry->flow, &counters->hop)))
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
	count_half_open(entry->flow.target, -1);
	count_handshake(counters, flow_proxy(&entry->flow), entry->flow.target, HANDSHAKE_COMPLETED);
	account_confirmed(entry, false, handshake_us, settings);
	if (settings->flags & SETTINGS_TOTALS) {
		/*
		 * Allocate the flow's counters in the map "totals" now, as the slow path does. There is nothing to
		 * flush yet, but totals_flush() creates missing counters.
		 */
		totals_flush(entry->id, DIRECTION_FORWARD, 0);
		totals_count(entry->id, &read.bucket->flows[way_of(entry->id)], DIRECTION_FORWARD, packet.bytes);
	}
	return send_to_target(context, &packet, entry, counters);
}

#endif
