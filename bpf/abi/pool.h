/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The structs for connection counts, access lists, session persistence and SYN retries, which are all used to select a
 * target. See abi.h for the layout rules.
 */
#ifndef WEIR_ABI_POOL_H
#define WEIR_ABI_POOL_H

#include "abi/base.h"

/* clang-format off */

#define PORT_ROTATIONS 16

/*
 * The connection counts of one target, summed over all proxies and CPUs; see select/load.h. The struct fills a cache
 * line.
 */
struct load {
	__s32 active;	  /* the number of open connections, see is_open() in flow/state.h */
	__u32 limit;	  /* the target's :max-connections, written by user space; 0: no limit */
	__u32 second;	  /* the time of the last SYN, in seconds */
	/* The number of handshakes in progress, in two one-second buckets. The newer bucket comes first. */
	__s32 pending[2];
	/*
	 * Weir cycles through the NAT source ports in a shuffled order (mode/port_rotation.h). This is the random seed
	 * of that order, or 0 before the first use.
	 */
	__u32 port_secret;
	/* The position in the cycle of source ports. Indexed by the NAT source address, modulo PORT_ROTATIONS. */
	__u16 port_counters[PORT_ROTATIONS];
	/* Consecutive slow path searches that have found no fresh source port; see mode/source_port.h. */
	__u32 searches_without_fresh;
	__u32 searches_in_time_wait; /* searches that have chosen a port in TIME-WAIT since a better one was found */
};
WEIR_ASSERT_SIZE(struct load, 64);

/* The key for an address prefix in an :allow or :deny list. The map's value is nonzero for :allow. */
struct access_key {
	/* The number of key bits to match: all of "list" and "family" (ACCESS_BITS), plus the client's prefix. */
	__u32 prefix_length;
	__u32 list[2];	     /* the access list's hash, as stored in service.access_list */
	__u32 family;
	__be32 client[4];
};
WEIR_ASSERT_SIZE(struct access_key, 32);

#define ACCESS_BITS 96

/* Per-proxy options that are still needed after a flow is created. The lookup key is the flow's proxy ID. */
struct proxy_options {
	__u32 established_timeout_sec; /* the TCP and UDP idle timeouts; 0: use the global timeout */
	__u32 udp_timeout_sec;
	__u32 persistence_group;       /* a hash of the persistence group's name, so it is the same on all nodes */
	__u32 persistence_timeout_sec; /* 0: the proxy does not use the persistence table */
	__u16 persistence_prefix[2];   /* session persistence groups clients by this prefix length (IPv4, IPv6) */
	__u32 resets_idle;	       /* nonzero if idle connections get an RST (:on-idle :reset) */
};
WEIR_ASSERT_SIZE(struct proxy_options, 24);

struct persistence_key {
	__be32 client[4]; /* masked to the prefix length */
	__u32 group;
	__u16 family;
	__u16 prefix;
};
WEIR_ASSERT_SIZE(struct persistence_key, 24);

/* The server that a client is bound to, see select/persistence.h. */
struct persistence {
	__be32 address[4];
	__be16 port;   /* the server port of the client's latest connection */
	__u16 family;  /* the server's address family, or 0 if an operator has cleared the entry */
	/*
	 * The start time of the client's latest connection. Only a newer connection may move the client to another
	 * server. Clearing the entry sets this field to the current time.
	 */
	__u32 since;
	__u32 expires;
	__u32 changed; /* when this node last changed the entry; used for replication */
};
WEIR_ASSERT_SIZE(struct persistence, 32);

/* Remembers a new client's target, so that its parallel connections all go to the same one. */
struct first_choice {
	__u32 client; /* a hash of the client's struct persistence_key */
	__u16 target;
	__u16 second;
};
WEIR_ASSERT_SIZE(struct first_choice, 8);

#define SYN_WORDS 15

/*
 * A copy of a client's SYN, which Weir can resend to another target; see flow/retry.h. A typical SYN fits in the first
 * cache line of this struct.
 */
struct saved_syn {
	/* A checksum of the other fields and the client's address. It detects an overwrite by another flow. */
	__u32 sum;
	__u32 interface;
	__u32 macs[3];
	__u32 header[SYN_WORDS];
	__u32 pad[12];
};
WEIR_ASSERT_SIZE(struct saved_syn, 128);

/* clang-format on */

#endif
