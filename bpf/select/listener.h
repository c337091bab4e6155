/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Quickly rules out packets that are not for the load balancer, and finds the listener for a client's packet. */
#ifndef WEIR_SELECT_LISTENER_H
#define WEIR_SELECT_LISTENER_H

#include "packet/interface.h"

/*
 * Whether a listener or a target uses this port. Pass PORT_LISTENER_TCP to ask about listeners, or PORT_TARGET_TCP to
 * ask about targets. Use these TCP constants even if the protocol is UDP.
 */
static __always_inline bool port_filter_has(__be16 port, __u8 protocol, enum port_bit tcp_bit)
{
	__u32 number = bpf_ntohs(port), index = number >> 4;
	/*
	 * The bitmap has 4 bits per port: TCP listener, UDP listener, TCP target, UDP target. The term in parentheses
	 * is 0 for TCP and 1 for UDP, computed without a branch.
	 */
	__u32 shift = 4 * number + (((protocol ^ IPPROTO_TCP) + 255) >> 8);
	const __u64 *word = bpf_map_lookup_elem(&ports, &index);

	return word && *word >> shift % 64 & tcp_bit;
}

static __always_inline bool is_listener_port(__be16 port, __u8 protocol)
{
	return port_filter_has(port, protocol, PORT_LISTENER_TCP);
}

static __always_inline bool to_listener_port(const struct flow_key *key)
{
	return is_listener_port(key->destination_port, key->protocol);
}

static __always_inline bool from_target_port(const struct flow_key *key)
{
	return port_filter_has(key->source_port, key->protocol, PORT_TARGET_TCP);
}

/* Returns true if the address is definitely neither a VIP nor a NAT source address. Uses a Bloom filter. */
static __always_inline bool cannot_be_vip(const struct settings *settings, const __be32 *address)
{
	__u32 sum = address_word(address);

	sum ^= sum >> 16;
	sum ^= sum >> 8;
	return settings->no_vips[sum >> 5 & 3] >> (sum & 31) & 1;
}

/* Whether a packet may be addressed to a listener. This quick test can give false positives. */
static __always_inline bool may_be_request(const struct settings *settings, const struct flow_key *key)
{
	return !cannot_be_vip(settings, key->destination) && to_listener_port(key);
}

/*
 * Whether a packet may be a full NAT reply, that is, addressed to a NAT source address. This quick test can give false
 * positives. It uses the Bloom filter that holds both the VIPs and the NAT source addresses.
 */
static __always_inline bool may_be_for_source(const struct settings *settings, const struct flow_key *key)
{
	return settings->port_sets && !cannot_be_vip(settings, key->destination);
}

/* Whether a port may be in a listener's port range. If false, the caller can skip the trie lookup. */
static __always_inline bool may_be_in_range(__be16 port)
{
	const struct settings *settings = settings_find();

	return settings->ranges >> (bpf_ntohs(port) >> 10) & 1;
}

/* Returns the bit that stands for this port in the 64-bit mask settings.datagram_ports. */
static __always_inline __u64 datagram_port_bit(__be16 port)
{
	return 1ULL << bpf_ntohs(port) % 64;
}

static __always_inline bool has_retiring_links(void)
{
	const struct settings *settings = settings_find();

	return settings->flags & SETTINGS_RETIRING;
}

/* Returns the index of the listener's nth source address, or SOURCE_NONE if it has none in this family. */
static __always_inline __u8 nth_source(const struct service *service, __u8 family, __u32 n)
{
	const bool v6 = family == FAMILY_V6;
	__u32 count = v6 ? service->source_counts[1] : service->source_counts[0];

	return count ? service->sources[at_most(n % count + (v6 ? FAMILY_SOURCES : 0), 2 * FAMILY_SOURCES - 1)] :
		       SOURCE_NONE;
}

/* Returns the listener for this VIP, port and protocol, or NULL. */
static __always_inline const struct service *listener_at(const __be32 *address, __be16 port, __u8 protocol, __u8 family)
{
	struct range_key key = {
		.prefix_length = RANGE_BITS + 16,
		.listener = { .port = port, .protocol = protocol, .family = family },
	};
	const struct service *service;

	__builtin_memcpy(key.listener.address, address, sizeof(key.listener.address));
	service = bpf_map_lookup_elem(&services, &key.listener);
	return service ?: bpf_map_lookup_elem(&ranges, &key);
}

/*
 * Whether a packet is addressed to this host, that is, to an address in the map own_addresses. This function is not
 * inlined, so that its lookup key does not use the caller's stack space.
 */
__noinline bool is_for_own_address(struct packet *packet, __u32 service_flags)
{
	if (!packet)
		return false;
	/*
	 * A local client may connect to a new VIP before Weir has added the VIP to own_addresses. Linux routes traffic
	 * for this host's addresses through lo, so assume that a packet on lo is for this host. Do not assume this for
	 * loopback addresses such as 127.0.0.1, because a target may listen there.
	 *
	 * Limitation: the assumption is wrong if another host's address is routed to lo. As a workaround, remove
	 * :local-clients, add "lo" to :interfaces, and set :xdp-mode to :auto or :tc.
	 */
	if (service_flags & SERVICE_LOCAL_CLIENTS && packet->interface == LOOPBACK_INTERFACE &&
	    !address_is_loopback(packet->family, packet->key.destination))
		return true;
	return is_own_address(packet->family, packet->key.destination);
}

/* Fills in the key of a listener on the packet's destination port. *key must be WORD_ALIGNED. */
static __always_inline void listener_key_set(struct service_key *key, const struct packet *packet,
					     const __be32 *address, __u8 family, __u32 interface)
{
	_Static_assert(offsetof(struct service_key, protocol) == 20 && offsetof(struct service_key, port) == 22,
		       "the last word must hold the protocol, the family and the port");
	store_pair(&key->address[0], address[0], address[1]);
	store_pair(&key->address[2], address[2], address[3]);
	store_pair(&key->interface, interface,
		   packet->key.protocol | family << 8 | (__u32)packet->key.destination_port << 16);
}

/* Returns the listener with this key, which has a single port or a range, or NULL. */
static __always_inline struct service *listener_lookup(struct range_key *key)
{
	struct service *service = bpf_map_lookup_elem(&services, &key->listener);

	if (likely(service) || !may_be_in_range(key->listener.port))
		return service;
	key->prefix_length = RANGE_BITS + 16;
	return bpf_map_lookup_elem(&ranges, key);
}

/* Returns the combined flags of all listeners on this port that have no address. */
__noinline __u32 interface_listener_flags(__be16 port, __u8 protocol)
{
	const struct settings *settings = settings_find();
	struct range_key key = { .listener = { .port = port, .protocol = protocol, .family = FAMILY_ANY } };
	const struct service *service;
	__u32 flags = 0;

#pragma clang loop unroll(disable)
	for (__u32 i = 0; i < LISTENER_INTERFACES; i++) {
		key.listener.interface = settings->listener_interfaces[i];
		if (!key.listener.interface)
			break;
		service = listener_lookup(&key);
		if (service)
			flags |= service->flags;
	}
	return flags;
}

/*
 * Finds a packet's listener, first by VIP and then by interface. A single port takes precedence over a port range.
 *
 * A packet with a VLAN tag matches only by VIP, because it belongs to a VLAN device rather than to the interface that
 * received it.
 *
 * This function ignores :address :local, so most callers need listener_find() instead.
 */
static __always_inline struct service *listener_match(const struct packet *packet)
{
	struct {
		__u32 pad; /* aligns key.listener to 8 bytes */
		struct range_key key;
	} padded WORD_ALIGNED;
	struct service *service;

	listener_key_set(&padded.key.listener, packet, packet->key.destination, packet->family, 0);
	service = listener_lookup(&padded.key);
	if (service && has_retiring_links() && is_retiring(packet->interface))
		return NULL;
	if (service || packet->flags & PACKET_VLAN)
		return service;
	listener_key_set(&padded.key.listener, packet, (__be32[4]){}, FAMILY_ANY, bond_of(packet->interface));
	return listener_lookup(&padded.key);
}

/* Whether the listener has :address :local, and the packet's destination is not known as an address of this host. */
static __always_inline bool excludes_destination(const struct service *service, const struct packet *packet)
{
	return service && service->flags & SERVICE_LOCAL &&
	       !is_for_own_address((struct packet *)packet, service->flags);
}

/* Returns the listener that serves a packet, or NULL. */
static __always_inline struct service *listener_find(const struct packet *packet)
{
	struct service *service = listener_match(packet);

	return excludes_destination(service, packet) ? NULL : service;
}

#endif
