/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Remembers the ports of every fragmented datagram, because only the first fragment contains them. */
#ifndef WEIR_PACKET_FRAGMENT_H
#define WEIR_PACKET_FRAGMENT_H

#include "abi/counters.h"
#include "packet/packet.h"

/* Reassembly times out after 60 s (RFC 8200 section 4.5). After that, a sender may reuse the identification. */
#define FRAGMENT_SECONDS 60

static __always_inline struct fragment_key fragment_key_of(const struct packet *packet)
{
	struct fragment_key key = {
		.identification = packet->identification,
		.protocol = packet->key.protocol,
		.family = packet->family,
	};

	__builtin_memcpy(key.source, packet->key.source, sizeof(key.source));
	__builtin_memcpy(key.destination, packet->key.destination, sizeof(key.destination));
	return key;
}

/*
 * Stores the ports from a datagram's first fragment. This function is not inlined, to keep the large struct
 * fragment_key out of the caller's stack frame.
 */
__noinline int fragment_store_ports(struct packet *packet)
{
	struct fragment fragment = { .seen = jiffies() };
	struct fragment_key key;

	if (!packet)
		return 0;
	key = fragment_key_of(packet);
	fragment.source_port = packet->key.source_port;
	fragment.destination_port = packet->key.destination_port;
	if (bpf_map_update_elem(&fragments, &key, &fragment, BPF_ANY))
		count_reason(REASON_NO_MEMORY);
	return 0;
}

/*
 * Gives up waiting for a datagram's first fragment, so that its other fragments are no longer queued. Port 0 marks the
 * datagram as abandoned.
 */
static __always_inline void fragment_abandon(struct packet *packet)
{
	packet->key.source_port = 0;
	packet->key.destination_port = 0;
	fragment_store_ports(packet);
}

static __always_inline struct fragment *fragment_find(const struct packet *packet)
{
	const struct settings *settings = settings_find();
	struct fragment_key key = fragment_key_of(packet);
	struct fragment *fragment = bpf_map_lookup_elem(&fragments, &key);

	return fragment && elapsed(fragment->seen, jiffies()) <= FRAGMENT_SECONDS * settings->hz ? fragment : NULL;
}

__noinline bool fragment_is_abandoned(struct packet *packet)
{
	const struct fragment *fragment = packet ? fragment_find(packet) : NULL;

	return fragment && !fragment->destination_port;
}

/* Copies the ports saved from a datagram's first fragment into a later fragment's flow key. */
__noinline enum reason fragment_load_ports(struct packet *packet)
{
	const struct fragment *fragment = packet ? fragment_find(packet) : NULL;

	/*
	 * Weir stores the ports of every first fragment that it sees, even for unrelated traffic. If the ports are
	 * missing, the first fragment is late or has taken another path.
	 */
	if (!packet || !fragment || !fragment->destination_port)
		return REASON_FRAGMENT_UNKNOWN;
	packet->key.source_port = fragment->source_port;
	packet->key.destination_port = fragment->destination_port;
	return REASON_NONE;
}

#endif
