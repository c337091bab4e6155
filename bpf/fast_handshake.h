/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The XDP fast path for the SYN-ACK and the final ACK of a TCP handshake, and for the first reply of a UDP flow. With a
 * PROXY header, the final ACK is the target's ACK of the header. For a flow's first packet, see fast_new_flow.h.
 */
#ifndef WEIR_FAST_HANDSHAKE_H
#define WEIR_FAST_HANDSHAKE_H

#include "fast_new_flow.h"

/*
 * Detects whether a flow record changed while it was read without a lock, like a seqlock. Before the read, the reader
 * saves two values: the record's first 8 bytes ("word"), and the number of insertions into its bucket ("inserts"). If
 * either value differs after the read, the result must be discarded.
 */
struct unlocked_read {
	struct flow_bucket *bucket;
	struct flow *flow;
	__u64 word;
	__u32 inserts;
};

/*
 * Starts a lock-free read of the flow with this id. Returns false if the flow has changed since the caller looked it
 * up, or if its handshake needs the slow path; see mode_has_plain_handshake() for "expected_progress". For speed, call
 * bucket_prefetch_header() early.
 */
static __always_inline bool begin_read(struct unlocked_read *read, __u32 id, __u64 word, __u8 expected_progress,
				       const struct settings *settings)
{
	struct flow_bucket *bucket = read->bucket = bucket_of(id);

	if (!bucket)
		return false;
	read->inserts = READ_ONCE(bucket->inserts);
	read->flow = load_after(read->inserts, &bucket->flows[way_of(id)]);
	read->word = flow_word(read->flow);
	read->flow = load_after(read->word, read->flow);
	return read->word == word && mode_has_plain_handshake(read->flow, expected_progress) &&
	       !has_timed_out(read->flow, settings, jiffies());
}

/* Whether the record is unchanged since begin_read(). The caller must hold the bucket's lock. */
static __always_inline bool is_unchanged(const struct unlocked_read *read)
{
	return read->bucket->inserts == read->inserts && flow_word(read->flow) == read->word;
}

/*
 * Whether the flow with this id is the only flow from its client address and port. Returns false if in doubt.
 *
 * The caller must ensure that the flow is in its home bucket, because no other bucket is checked.
 */
static __always_inline bool is_sole_record(const struct unlocked_read *read, __u32 id)
{
	const struct flow_bucket *bucket = load_after(read->inserts, read->bucket);
	const __u64 ways = tagged_ways(bucket, bucket->tag[way_of(id)]);

	return !(ways & (ways - 1)) && !bucket->overflowed;
}

/* Whether a flow is in the bucket that its client's address and port hash to. Not inlined, to save stack space. */
__noinline bool is_in_home_bucket(__u32 id)
{
	const struct flow_bucket *bucket = bucket_of(id);
	const struct flow *flow;

	if (!bucket)
		return false;
	flow = &bucket->flows[way_of(id)];
	return id >> WAY_BITS == flow_home(settings_find(), 0, flow->family,
					   flow->family == FAMILY_V6 ? addresses_in(bucket, id)->client : &flow->client,
					   flow->client_port, flow->protocol)
					 .bucket;
}

/*
 * Guards against a forged reply: it must arrive on the interface that leads to the target. Also returns false if the
 * cached route is stale, so that the slow path decides.
 */
static __always_inline bool arrives_from_target(hook_context *context, const struct target_counters *counters,
						const struct settings *settings)
{
	return counters && hop_is_current(&counters->hop, settings) &&
	       counters->hop.interface == bond_of(context->ingress_ifindex);
}

/*
 * Parses the packet into *packet, and returns the frame. Returns NULL if the packet needs the slow path.
 *
 * Also returns NULL if the packet no longer matches the flow record. That happens if another CPU has reused the record
 * since the lookup.
 */
static __always_inline const void *read_matching_packet(const struct unlocked_read *read, hook_context *context,
							struct packet *packet, enum family family,
							enum direction direction)
{
	const void *frame = read_state_changing_packet(context, packet, family, direction);
	struct found_flow found;

	if (!frame)
		return NULL;
	if (direction == DIRECTION_REPLY && mode_translates_source(read->flow) ?
		    !is_full_nat_reply_of(read->flow, packet, frame) :
		    !match_packet(&found, read->flow, packet, frame, direction))
		return NULL;
	reread(packet, frame);
	return frame;
}

/* Returns "word", a flow record's first 8 bytes, with the state that follows the target's SYN-ACK or first datagram. */
static __always_inline __u64 word_after_first_reply(__u64 word)
{
	return state_of(word) == FLOW_SYN_SENT ? flow_next(word, ON_SYN_ACK, 0) : flow_next(word, ON_UDP_REPLY, 0);
}

/*
 * Records the target's SYN-ACK or first datagram in the flow. Returns false, and changes nothing, if the packet needs
 * the slow path.
 */
__noinline bool accept_first_reply(hook_context *context, __u32 id, __u64 word, __u32 family)
{
	const struct settings *settings = settings_find();
	struct unlocked_read read;
	const struct tcphdr *tcp;
	union hop_words hop;
	struct packet packet;
	struct flow update;
	bool is_written;

	if (strips_vlan_tags(context->ingress_ifindex) || !begin_read(&read, id, word, 0, settings))
		return false;
	/* If a UDP flow is at least one second old, a reply establishes it, which only the slow path can do. */
	if (state_of(word) != FLOW_SYN_SENT && (state_of(word) != FLOW_UDP_NEW || is_a_second_old(read.flow, settings)))
		return false;
	if (!arrives_from_target(context, counters_of(read.flow->target), settings))
		return false;
	/*
	 * A client can use one source port for several VIPs, and a plain NAT reply does not contain the VIP. If several
	 * flows could match, let the slow path choose. With a PROXY header, the slow path must also end
	 * older flows from the same client port.
	 */
	if ((!mode_translates_source(read.flow) || mode_header_is_pending(read.flow)) && !is_sole_record(&read, id))
		return false;
	if (family == FAMILY_V4 ? !read_matching_packet(&read, context, &packet, FAMILY_V4, DIRECTION_REPLY) :
				  !read_matching_packet(&read, context, &packet, FAMILY_V6, DIRECTION_REPLY))
		return false;
	tcp = tcp_header(context, &packet);
	if (!tcp)
		return false;
	if (unlikely(mode_header_is_pending(read.flow)) &&
	    (!acknowledges_shifted_syn(tcp, read.flow) || !is_in_home_bucket(id)))
		return false;
	if (!find_hop_to_client(&hop.hop, context, &packet, read.flow, settings) || must_defer_to_tc(&packet, &hop.hop))
		return false;
	/* Prepare the new values here, because BPF allows no calls while a lock is held. */
	client_hop_store(&update, word, &hop, settings);
	update.handshake = read.flow->syn_time ? microseconds() - read.flow->syn_time : 0;
	update.seen = jiffies();
	bpf_spin_lock(&read.bucket->lock);
	is_written = is_unchanged(&read);
	if (is_written) {
		if (state_of(word) == FLOW_SYN_SENT)
			read.flow->acknowledgment = bpf_ntohl(tcp->seq) + 1;
		read.flow->client_hop = update.client_hop;
		read.flow->hop_checked = update.hop_checked;
		read.flow->handshake = read.flow->syn_time ? update.handshake : 0;
		read.flow->seen = update.seen;
		record_set_state(read.bucket, way_of(id), word_after_first_reply(word));
	}
	bpf_spin_unlock(&read.bucket->lock);
	return is_written;
}

/* Whether the flow table and the flow's target have room for another established flow. */
static __always_inline bool has_capacity_for(const struct flow *flow, const struct settings *settings)
{
	const struct expiry *expiry = expiry_find();

	return !is_full(expiry, settings) && !(is_forgeable(flow) && is_full_for_forgeable(expiry, settings)) &&
	       !is_target_full(flow->target, settings);
}

/*
 * Applies a rate limit that counts handshakes. Returns false, and takes no token, if the slow path must decide. If
 * another CPU changes the bucket before the flow is established, the slow path takes a second token.
 */
__noinline bool take_handshake_token(__u32 id)
{
	const struct settings *settings = settings_find();
	const struct flow_bucket *bucket = bucket_of(id);
	struct scratch *scratch = scratch_find();

	/* If both limits count handshakes and the target's refuses, the slow path would take the client's token again. */
	if (!scratch || !bucket ||
	    (settings->flags & SETTINGS_PROVEN_SOURCES && settings->flags & SETTINGS_PROVEN_TARGETS))
		return false;
	scratch->entry.addresses = (struct flow_addresses){ .client = { bucket->flows[way_of(id)].client } };
	entry_load(&scratch->entry, bucket, way_of(id));
	return !limit_check_handshake(&scratch->entry, false);
}

/* Returns "word", a flow record's first 8 bytes, with its state advanced to FLOW_ESTABLISHED. */
static __always_inline __u64 word_after_handshake(__u64 word)
{
	/* In direct server return, Weir never sees the SYN-ACK. So advance the state machine by both steps here. */
	return flow_next(flow_next(word, ON_SYN_ACK, 0), ON_CONFIRM, 0);
}

/* Whether this packet is the handshake's final ACK and can be forwarded in XDP. "family" must be a constant. */
static __always_inline bool is_final_ack(const struct unlocked_read *read, hook_context *context, enum family family,
					 const struct hop *hop)
{
	struct packet packet;
	const void *frame = read_matching_packet(read, context, &packet, family, DIRECTION_FORWARD);

	if (!frame || !mode_completes_handshake(context, &packet, read->flow) || must_defer_to_tc(&packet, hop) ||
	    !fits_with_tunnel(&packet, read->flow, hop))
		return false;
	if (!mode_keeps_addresses(read->flow->mode))
		return true;
	reread(&packet, frame);
	return !is_for_own_server_inline(context, &packet);
}

/* Whether a rate limit that counts handshakes allows this flow's handshake; see take_handshake_token(). */
static __always_inline bool is_within_handshake_rate(__u32 id, const struct settings *settings)
{
	return !(settings->flags & (SETTINGS_PROVEN_SOURCES | SETTINGS_PROVEN_TARGETS)) || take_handshake_token(id);
}

/* Whether a client's packet may establish its flow, which requires that the flow has no PROXY header. */
static __always_inline bool client_ack_confirms(const struct unlocked_read *read, hook_context *context, __u32 family,
						const struct target_counters *counters, const struct settings *settings)
{
	return !(read->flow->mode & MODE_PROXY) && target_hop_is_fresh(counters, settings, jiffies()) &&
	       (family == FAMILY_V4 ? is_final_ack(read, context, FAMILY_V4, &counters->hop) :
				      is_final_ack(read, context, FAMILY_V6, &counters->hop)) &&
	       has_capacity_for(read->flow, settings);
}

/* Whether the packet is the target's ACK of this flow's PROXY header. "family" must be a constant. */
static __always_inline bool matches_header_ack(const struct unlocked_read *read, hook_context *context,
					       enum family family)
{
	struct packet packet;
	const void *frame = read_matching_packet(read, context, &packet, family, DIRECTION_REPLY);

	return frame && is_header_ack(&packet, frame + packet.transport, read->flow);
}

/* Whether a target's packet may establish its flow. The limits were applied before the PROXY header was sent. */
static __always_inline bool target_ack_confirms(const struct unlocked_read *read, hook_context *context, __u32 id,
						__u32 family, const struct target_counters *counters,
						const struct settings *settings)
{
	return state_of(read->word) == FLOW_SYN_RECEIVED && arrives_from_target(context, counters, settings) &&
	       (family == FAMILY_V4 ? matches_header_ack(read, context, FAMILY_V4) :
				      matches_header_ack(read, context, FAMILY_V6)) &&
	       !is_full(expiry_find(), settings) && is_in_home_bucket(id);
}

/*
 * Marks a flow as established, for the client's ACK of the SYN-ACK or the target's ACK of the PROXY header. Returns
 * false, and leaves the flow unchanged, if the packet needs the slow path.
 */
__noinline bool accept_final_ack(hook_context *context, __u32 id, __u64 word, __u32 family, enum direction direction)
{
	const struct settings *settings = settings_find();
	const bool is_from_client = direction == DIRECTION_FORWARD;
	struct target_counters *counters;
	struct unlocked_read read;
	struct flow copy;
	__u32 now;

	if (strips_vlan_tags(context->ingress_ifindex) ||
	    !begin_read(&read, id, word, is_from_client ? 0 : ANSWERED_HEADER, settings))
		return false;
	counters = counters_of(read.flow->target);
	if (!counters ||
	    !(likely(is_from_client) ? client_ack_confirms(&read, context, family, counters, settings) :
				       target_ack_confirms(&read, context, id, family, counters, settings)) ||
	    !is_sole_record(&read, id) || (is_from_client && !is_within_handshake_rate(id, settings)))
		return false;
	now = jiffies();
	bpf_spin_lock(&read.bucket->lock);
	if (!is_unchanged(&read)) {
		bpf_spin_unlock(&read.bucket->lock);
		return false;
	}
	copy = *read.flow;
	word = word_after_handshake(word);
	flow_reset_for_confirm(read.flow, now);
	record_set_state(read.bucket, way_of(id), word);
	bpf_spin_unlock(&read.bucket->lock);
	/* Decrement the count of half-open flows, as record_store() does in the slow path. */
	per_cpu_add(&counters->half_open, -1);
	count_handshake(counters, flow_proxy(&copy), copy.target, HANDSHAKE_COMPLETED);
	account_confirmed(&copy, id, word, false, copy.handshake, settings);
	/* Create the flow's traffic counters in the map "totals". totals_flush() does this as a side effect. */
	if (settings->flags & SETTINGS_TOTALS)
		totals_flush(id, DIRECTION_FORWARD, 0);
	return true;
}

#endif
