/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Which listener a packet is for, and which group its connection goes to.
 * A part of abi.h, which has the rules.
 */
#ifndef WEIR_ABI_SERVICE_H
#define WEIR_ABI_SERVICE_H

#include "abi/base.h"

/* clang-format off */

/* address and interface select a listener: (VIP, 0) or (zero, interface). The port is last, so that ranges can be prefixes. */
struct service_key {
	__be32 address[4];
	__u32 interface; /* 0 for a VIP */
	__u8 protocol;
	__u8 family; /* FAMILY_ANY for a listener without an address */
	__be16 port;
};
WEIR_ASSERT_SIZE(struct service_key, 24);

/* Ports with the same first bits, of a listener for a range: at most 30 of these are a range. */
struct range_key {
	__u32 prefix_length; /* RANGE_BITS + the port's first bits */
	struct service_key listener;
};
WEIR_ASSERT_SIZE(struct range_key, 28);
#define RANGE_BITS 176 /* of struct service_key before the port */

/* Bits of service.flags and route.flags. */
enum service_flag {
	SERVICE_ROUTES = 1,	/* has source routes */
	SERVICE_PERSISTENT = 2, /* the client's address alone chooses the target */
	SERVICE_PICK_UP = 4,	/* adopt connections that began elsewhere (listeners with a VIP) */
	SERVICE_SAME_PORT = 8,	/* has several ports, and maybe targets without one: these get the port that the client asked for */
	SERVICE_REJECT = 16,	/* :when-no-target :reject */
	SERVICE_SNI = 32,	/* TCP, and has SNI routes */
	SERVICE_REJECT_UNNAMED = 64, /* :when-no-name :reject */
};

struct service {
	__u32 proxy;
	__u32 group;
	__u32 flags; /* enum service_flag */
	__u32 hello_timeout_ms; /* with SERVICE_SNI; 0: the default */
};
WEIR_ASSERT_SIZE(struct service, 16);

/* One trie for all proxies and both families: the fixed part is proxy * 2 + (IPv6 ? 1 : 0). */
struct route_key {
	__u32 prefix_length; /* 32 bits of scope + the route's own prefix */
	__be32 scope;
	__be32 source[4];
};
WEIR_ASSERT_SIZE(struct route_key, 24);

struct route {
	__u32 group;
	__u32 flags; /* SERVICE_PERSISTENT */
};
WEIR_ASSERT_SIZE(struct route, 8);

/* A slice of the slots. Group g has the IPv4 slice at index 2 g and the IPv6 slice at 2 g + 1. Written in one 8-byte store. */
struct group {
	__u32 offset;
	__u32 size; /* 0: no target of this family */
};
WEIR_ASSERT_SIZE(struct group, 8);

#define ANSWER_LENGTHS 2048

/* Per CPU: what a client is told whom no target can take, see answer.h. */
struct answer {
	__u64 full_at; /* of the limit of ICMP errors */
	__u8 packet[ANSWER_LENGTHS + 120]; /* IP header and what follows: 1,280 bytes at most, but the verifier only sees masks */
};
WEIR_ASSERT_SIZE(struct answer, 2176);

/*
 * Four bits a port, sixteen ports a word: word = port / 16, bits = 4 * (port % 16). A packet of ours has a
 * listener's port as destination or a target's port as source; all others leave after this look. Port 0 has the bits of targets
 * without a port of their own.
 */
enum port_bit {
	PORT_LISTENER_TCP = 1,
	PORT_LISTENER_UDP = 2,
	PORT_TARGET_TCP = 4,
	PORT_TARGET_UDP = 8,
};
#define PORT_WORDS 4096

/* clang-format on */

#endif
