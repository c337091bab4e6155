/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The first fragment of a datagram carries the ports and leaves them for the rest, whether or not the datagram is ours: then what is
 * unknown has come early, or its first fragment went another way.
 */
#ifndef WEIR_PACKET_FRAGMENT_H
#define WEIR_PACKET_FRAGMENT_H

#include "abi/counters.h"
#include "packet/packet.h"

/* RFC 8200 section 4.5 gives a datagram 60 s to be whole; a sender may use an identification again after that. */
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

/* Global functions: their stack is free again when the packet goes on. */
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

/* The first fragment did not come in time: the rest of the datagram need not wait for it. No datagram is for port 0. */
static __always_inline void fragment_give_up(struct packet *packet)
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

	return fragment && settings && elapsed(fragment->seen, bpf_jiffies64()) <= FRAGMENT_SECONDS * settings->hz ?
		       fragment :
		       NULL;
}

__noinline int fragment_is_given_up(struct packet *packet)
{
	const struct fragment *fragment = packet ? fragment_find(packet) : NULL;

	return fragment && !fragment->destination_port;
}

/* Gives a later fragment its ports. */
__noinline int fragment_load_ports(struct packet *packet)
{
	const struct fragment *fragment = packet ? fragment_find(packet) : NULL;

	if (!packet || !fragment || !fragment->destination_port)
		return REASON_FRAGMENT_UNKNOWN;
	packet->key.source_port = fragment->source_port;
	packet->key.destination_port = fragment->destination_port;
	return REASON_NONE;
}

#endif
