/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds the next hop in the kernel's routing table, and caches it. A cached hop is looked up again after a second, and
 * whenever user space increments settings.generation because links, routes or neighbours have changed.
 */
#ifndef WEIR_OUTPUT_NEXT_HOP_H
#define WEIR_OUTPUT_NEXT_HOP_H

#include "abi/counters.h"
#include "flow/word.h"
#include "packet/cross_family.h"
#include "packet/hash.h"
#include "packet/interface.h"
#include "packet/rewrite.h"

#define ADDRESS_FAMILY_INET 2
#define ADDRESS_FAMILY_INET6 10

static __always_inline void hop_to_stack(struct hop *hop, enum reason reason)
{
	hop->interface = HOP_STACK;
	hop->reason = reason;
}

/*
 * Converts a bpf_fib_lookup() error to a reason code. The kernel returns NOT_FWDED in two cases: the destination is
 * this host, or there is no route.
 */
static __always_inline enum reason fib_failure_reason(long result, const struct bpf_fib_lookup *fib, __u8 family)
{
	switch (result) {
	case BPF_FIB_LKUP_RET_NOT_FWDED:
		return is_own_address(family, fib->ipv6_dst) ? REASON_LOCAL_TARGET : REASON_NO_ROUTE;
	case BPF_FIB_LKUP_RET_FWD_DISABLED:
		return REASON_FORWARDING_OFF;
	case BPF_FIB_LKUP_RET_UNSUPP_LWT:
		return REASON_NOT_REDIRECTABLE;
	case BPF_FIB_LKUP_RET_FRAG_NEEDED:
		return REASON_MTU_EXCEEDED;
	default:
		return REASON_NO_ROUTE;
	}
}

/*
 * Returns the MTU of an interface, or 0 if the interface does not exist.
 *
 * A next hop with MTU 0 has no size limit in the slow path, unless the target is link-local.
 */
static __always_inline __u16 interface_mtu(hook_context *context, __u32 interface)
{
	__u32 mtu = 0;

	if (!interface || bpf_check_mtu(context, interface, &mtu, 0, 0) < 0)
		return 0;
	return mtu > 0xffff ? 0xffff : mtu;
}

/*
 * Sets the next hop for a link-local target. The routing table cannot resolve such an address, so the interface comes
 * from the target's IPv6 zone ID.
 */
static __always_inline void hop_to_link_local(hook_context *context, __u32 index, struct hop *hop)
{
	const struct target *target = bpf_map_lookup_elem(&targets, &index);

	hop->interface = HOP_LINK;
	hop->mtu = interface_mtu(context, target ? target->interface : 0);
}

/* Whether a MAC address is not all zeros. It must be aligned to 2 bytes. */
static __always_inline bool is_mac(const __u8 *mac)
{
	const __u16 *words = (const void *)mac;

	return words[0] | words[1] | words[2];
}

/* Stores the result of a route lookup in *hop. */
static __always_inline void hop_from_fib(hook_context *context, struct hop *hop, const struct bpf_fib_lookup *fib,
					 bool is_resolved)
{
	hop->interface = fib->ifindex | (interface_has(fib->ifindex, LINK_REDIRECT) ? 0 : HOP_BY_TC);
	/* Kernels from before March 2023 can report a neighbour as resolved although its MAC is all zeros. */
	if (is_resolved && is_mac(fib->dmac)) {
		hop->mtu = fib->mtu_result;
		/* Without the casts, the compiler would copy byte by byte. */
		__builtin_memcpy((__u16 *)hop->destination_mac, (const __u16 *)fib->dmac, ETH_ALEN);
		__builtin_memcpy((__u16 *)hop->source_mac, (const __u16 *)fib->smac, ETH_ALEN);
		return;
	}
	hop->interface |= HOP_NO_NEIGHBOUR;
	hop->mtu = interface_mtu(context, fib->ifindex);
	hop->generation--; /* makes the hop stale, so the next packet looks it up again */
}

/* Returns the address family of the outgoing packet. For a tunnelled packet, this is the outer header's family. */
static __always_inline __u8 family_after(const struct packet *packet, const struct rewrite *rewrite)
{
	if (rewrite->mode & MODE_CROSS_FAMILY)
		return other_family(packet->family);
	return rewrite->tunnel.family ?: packet->family;
}

/* Fills in the parameters of a route lookup, except for the addresses. */
static __always_inline void fib_begin(struct bpf_fib_lookup *fib, const struct packet *packet, __u8 family)
{
	/* A dummy length. With 0, the lookup would not return the MTU. */
	fib->tot_len = 1;
	fib->ifindex = bond_of(packet->interface);
	fib->family = family == FAMILY_V4 ? ADDRESS_FAMILY_INET : ADDRESS_FAMILY_INET6;
}

/* Fills in the parameters of a route lookup, using the addresses that the packet will have after its rewrite. */
static __always_inline void fib_parameters(struct bpf_fib_lookup *fib, const struct packet *packet,
					   const struct rewrite *rewrite)
{
	fib_begin(fib, packet, family_after(packet, rewrite));
	if (!rewrite->tunnel.family)
		end_address(fib->ipv6_src, &rewrite->source, packet->key.source);
	end_address(fib->ipv6_dst, &rewrite->destination, packet->key.destination);
}

/* Like bpf_fib_lookup(), but also works if IP forwarding is disabled on the incoming interface. */
static __always_inline long fib_lookup(hook_context *context, struct bpf_fib_lookup *fib)
{
	long result = bpf_fib_lookup(context, fib, sizeof(*fib), 0);
	const struct settings *settings = settings_find();

	/*
	 * If IP forwarding is off, retry with a dummy interface that has it on. A full NAT host may turn forwarding off
	 * on purpose, to keep clients from reaching the targets directly.
	 */
	if (result != BPF_FIB_LKUP_RET_FWD_DISABLED || !settings->route_interface)
		return result;
	fib->ifindex = settings->route_interface;
	return bpf_fib_lookup(context, fib, sizeof(*fib), 0);
}

/*
 * Whether the packet's source address after NAT belongs to this host.
 *
 * An address without a route gives a false positive, because bpf_fib_lookup() returns NOT_FWDED for both local and
 * unroutable addresses.
 */
__noinline bool is_local_source(hook_context *context, struct packet *packet, struct rewrite *rewrite)
{
	struct bpf_fib_lookup fib = {};

	if (!packet || !rewrite || !rewrite->source.changes)
		return false;
	if (is_own_address(packet->family, rewrite->source.address))
		return true;
	/* is_own_address() reads a map that goes stale while the daemon is stopped. So ask the kernel too. */
	fib_begin(&fib, packet, packet->family);
	__builtin_memcpy(fib.ipv6_dst, rewrite->source.address, sizeof(fib.ipv6_dst));
	return fib_lookup(context, &fib) == BPF_FIB_LKUP_RET_NOT_FWDED;
}

/* Looks up the packet's next hop in the kernel's routing table, and stores it in rewrite->hop. */
static __always_inline void hop_resolve(hook_context *context, const struct packet *packet, struct rewrite *rewrite,
					const struct settings *settings)
{
	const __u8 family = family_after(packet, rewrite);
	struct bpf_fib_lookup fib = {};
	long result;

	rewrite->hop = (struct hop){ .generation = settings->generation };
	fib_parameters(&fib, packet, rewrite);
	if (rewrite->direction == DIRECTION_FORWARD && address_is_link_local(family, fib.ipv6_dst)) {
		hop_to_link_local(context, rewrite->target, &rewrite->hop);
		return;
	}
	/*
	 * Check for a local destination first. For packets from the loopback interface, the route lookup cannot tell a
	 * local destination from a missing route.
	 */
	if (address_is_loopback(family, fib.ipv6_dst) ||
	    (packet->interface == LOOPBACK_INTERFACE && is_own_address(family, fib.ipv6_dst))) {
		hop_to_stack(&rewrite->hop, REASON_LOCAL_TARGET);
		return;
	}
	result = fib_lookup(context, &fib);
	/*
	 * Store the result of the route lookup. If the BPF helper itself failed (result < 0), the hop stays
	 * HOP_UNRESOLVED.
	 */
	if (result == BPF_FIB_LKUP_RET_SUCCESS || result == BPF_FIB_LKUP_RET_NO_NEIGH)
		hop_from_fib(context, &rewrite->hop, &fib, result == BPF_FIB_LKUP_RET_SUCCESS);
	else if (result >= 0)
		hop_to_stack(&rewrite->hop, fib_failure_reason(result, &fib, family));
}

/*
 * Looks up the next hop for scratch->packet, and stores it in scratch->rewrite. This function is a non-inlined wrapper
 * of hop_resolve().
 */
__noinline int hop_lookup(hook_context *context, struct scratch *scratch)
{
	const struct settings *settings = settings_find();

	if (scratch)
		hop_resolve(context, &scratch->packet, &scratch->rewrite, settings);
	return 0;
}

/* Whether a cached hop is still valid: its neighbour was known, and the routes have not changed since the lookup. */
static __always_inline bool hop_is_current(const struct hop *hop, const struct settings *settings)
{
	return hop->interface != HOP_UNRESOLVED && hop->generation == settings->generation;
}

/*
 * Whether a target's cached next hop is valid and less than a second old. All flows to a target share one cache entry
 * per CPU, so a SYN flood causes no extra route lookups.
 */
static __always_inline bool target_hop_is_fresh(const struct target_counters *counters, const struct settings *settings,
						__u32 now)
{
	return hop_is_current(&counters->hop, settings) && now - counters->hop_checked < settings->hz;
}

/* Adjusts a next hop for a packet that will be translated between IPv4 and IPv6. */
static __always_inline void hop_cross_family(hook_context *context, const struct packet *packet, struct hop *hop)
{
	if (!hop->mtu)
		return;
	hop->mtu = mtu_before_translation(packet, hop->mtu);
	/* A UDP checksum is optional in IPv4 but required in IPv6. Only the TC program can compute a missing one. */
	if (lacks_udp_checksum(context, packet))
		hop->interface |= HOP_BY_TC;
}

/* A non-inlined wrapper of hop_cross_family(). */
__noinline int hop_change_family(hook_context *context, struct scratch *scratch)
{
	if (scratch)
		hop_cross_family(context, &scratch->packet, &scratch->rewrite.hop);
	return 0;
}

/*
 * Adjusts the next hop's MTU for a packet whose size will be changed by a tunnel or by IPv4/IPv6 translation. For
 * example, if a tunnel will add 20 bytes, an MTU of 1500 becomes 1480. The caller can then check the unmodified packet
 * against the MTU.
 */
static __always_inline void hop_leave_room(hook_context *context, struct scratch *scratch)
{
	if (scratch->rewrite.mode & MODE_CROSS_FAMILY)
		hop_change_family(context, scratch);
	else if (scratch->rewrite.tunnel.family && scratch->rewrite.hop.mtu)
		scratch->rewrite.hop.mtu -= tunnel_overhead(scratch->rewrite.tunnel);
}

/* Sets the next hop for a packet from the client. Uses the target's cached hop if it is fresh. */
static __always_inline void route_to_target(hook_context *context, struct scratch *scratch,
					    const struct settings *settings)
{
	struct target_counters *counters = counters_of(scratch->rewrite.target);

	/*
	 * Failed route lookups are cached too, as HOP_STACK. But a lookup that fails for one incoming interface may
	 * succeed for another. So reuse a failure only for packets from the same interface.
	 */
	if (counters && target_hop_is_fresh(counters, settings, jiffies()) &&
	    (counters->hop.interface != HOP_STACK || counters->hop_arrival == scratch->packet.interface)) {
		scratch->rewrite.hop = counters->hop;
	} else {
		hop_lookup(context, scratch);
		if (counters) {
			counters->hop = scratch->rewrite.hop;
			counters->hop_checked = jiffies();
			counters->hop_arrival = scratch->packet.interface;
		}
	}
	hop_leave_room(context, scratch);
}

/*
 * An entry in the cache of next hops towards clients. Many flows can share one entry.
 *
 * The cache has no lock. Instead, each flow stores a checksum of its client address and its next hop (flow.client_hop).
 * If another CPU changes the entry or the flow's client, the checksum fails, which counts as a cache miss.
 */
union hop_words {
	struct hop hop;
	__u64 words[sizeof(struct hop) / sizeof(__u64)];
};

static __always_inline __u64 hop_hash(const union hop_words *hop, const struct settings *settings)
{
	return hash_mix(hash_mix(hash_mix(settings->table_key, hop->words[0]), hop->words[1]), hop->words[2]);
}

static __always_inline union hop_words *client_hop_slot(__u64 hash)
{
	__u32 index = hash % CLIENT_HOPS;

	return bpf_map_lookup_elem(&client_hops, &index);
}

#define HOP_CHECKED_SHIFT 5 /* flow.hop_checked is in units of 32 jiffies */

/*
 * Copies the cached next hop towards a flow's client into *copy. Returns false on a cache miss. The parameter "word"
 * holds the first 8 bytes of the flow's record, which include the client's address and port.
 */
static __always_inline bool client_hop_read(union hop_words *copy, const struct flow *flow, __u64 word,
					    const struct settings *settings, __u32 now)
{
	__u64 hash = READ_ONCE(flow->client_hop) ^ client_of(word);
	const union hop_words *cached = client_hop_slot(hash);
	__u16 age = (now >> HOP_CHECKED_SHIFT) - flow->hop_checked;

	if (!cached || age > settings->hz >> HOP_CHECKED_SHIFT)
		return false;
#pragma unroll
	for (int i = 0; i < 3; i++)
		copy->words[i] = READ_ONCE(cached->words[i]);
	return hop_hash(copy, settings) == hash && hop_is_current(&copy->hop, settings);
}

static __always_inline void client_hop_store(struct flow *flow, __u64 word, const union hop_words *hop,
					     const struct settings *settings)
{
	__u64 hash = hop_hash(hop, settings);
	union hop_words *cached = client_hop_slot(hash);

	/* Skip the write if this hop is already cached. A write would invalidate the cache line on other CPUs. */
	if (cached && hop_hash(cached, settings) != hash)
		*cached = *hop;
	flow->client_hop = hash ^ client_of(word);
	flow->hop_checked = jiffies() >> HOP_CHECKED_SHIFT;
}

/*
 * Sets the next hop towards the client in scratch->rewrite, for a reply packet. Does nothing at egress, where the
 * kernel has already routed the packet.
 */
static __always_inline void route_to_client(hook_context *context, struct scratch *scratch, struct flow *flow,
					    __u64 word, const struct settings *settings)
{
	union hop_words *hop = (union hop_words *)&scratch->rewrite.hop;

	if (hook_is_egress(&scratch->packet))
		return;
	if (!client_hop_read(hop, flow, word, settings, jiffies())) {
		hop_lookup(context, scratch);
		client_hop_store(flow, word, hop, settings);
	}
	if (scratch->rewrite.mode & MODE_CROSS_FAMILY)
		hop_change_family(context, scratch);
}

#endif
