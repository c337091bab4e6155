/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Listeners, routes and groups, which select the Maglev table for a new flow. See abi.h for the layout rules. */
#ifndef WEIR_ABI_SERVICE_H
#define WEIR_ABI_SERVICE_H

#include "abi/pool.h"

/* clang-format off */

/*
 * The key for looking up a listener.
 *
 * Keep the port last. Port ranges are found by longest prefix match on this struct, and a prefix match can ignore only
 * the last bits of a key.
 */
struct service_key {
	__be32 address[4];
	__u32 interface; /* the interface that the listener is bound to; 0 if it is bound to a VIP instead */
	__u8 protocol;
	__u8 family; /* FAMILY_ANY for a listener without an address */
	__be16 port;
};
WEIR_ASSERT_SIZE(struct service_key, 24);

/*
 * The LPM trie key for a listener's port range. A range is stored as up to 30 port prefixes, in the same way as an
 * address range is split into CIDR blocks.
 */
struct range_key {
	__u32 prefix_length; /* RANGE_BITS plus the number of leading port bits that must match */
	struct service_key listener;
};
WEIR_ASSERT_SIZE(struct range_key, 28);
#define RANGE_BITS 176 /* the number of bits before the port in struct service_key */

/*
 * Bits of service.flags and route.flags.
 *
 * The maps can survive an upgrade, so a new Weir version may read flags that an older version wrote. Therefore add new
 * flags at the end, and never reuse a bit. A new flag's value 0 must select the old behaviour.
 */
enum service_flag {
	SERVICE_ROUTES = 1,	/* the listener has routes that select a target group by the client's address */
	SERVICE_PERSISTENT = 2, /* the client's address alone chooses the target */
	/*
	 * The listener is bound to a VIP, not to an interface. Such a listener may accept a TCP connection mid-stream,
	 * without a SYN. This is needed when the VIP fails over from another node.
	 */
	SERVICE_HAS_VIP = 4,
	SERVICE_SAME_PORT = 8,	/* multi-port listener: if a target has no port, keep the packet's destination port */
	SERVICE_REJECT = 16,	/* :when-no-target :reject */
	SERVICE_SNI = 32,	/* the listener is for TCP and has SNI routes */
	SERVICE_REJECT_UNNAMED = 64, /* reset the connection if its ClientHello is unreadable (:when-no-name :reject) */
	SERVICE_FULL_NAT = 128, /* :mode :full-nat */
	SERVICE_HAIRPIN = 256,	/* apply source NAT to clients in the target's subnet (:hairpin) */
	SERVICE_PROXY_V1 = 512, /* send a PROXY protocol v1 header to the target; TCP only */
	SERVICE_PROXY_V2 = 1024,
	SERVICE_DSR = 2048,	/* :mode :dsr */
	SERVICE_TUNNEL = 4096,	/* :encapsulation :ipip or :gue */
	SERVICE_LOCAL = 8192,	/* listen on this host's own addresses (:address :local) */
	SERVICE_ROUND_ROBIN = 16384, /* :algorithm :round-robin */
	SERVICE_LEAST = 32768,	/* :algorithm :least-connections */
	SERVICE_STORED = 65536, /* :session-persistence with a timeout */
	SERVICE_ACCESS = 131072, /* :allow or :deny */
	SERVICE_PER_DATAGRAM = 262144, /* :per-datagram true; UDP only */
	SERVICE_CROSS_FAMILY = 524288, /* translate between IPv4 and IPv6 (:cross-family) */
	/* With :address :local, also balance connections that come from this host itself. */
	SERVICE_LOCAL_CLIENTS = 1048576,
};

struct service {
	__u32 proxy;
	__u32 group;
	__u32 flags; /* enum service_flag */
	__u32 retries;
	__u32 access_list[2];	/* a hash that identifies the :allow or :deny list; valid if SERVICE_ACCESS is set */
	struct proxy_options options;
	__u32 hello_timeout_ms; /* with SERVICE_SNI: how long to wait for the ClientHello; 0: use the default */
	__u16 source_counts[2]; /* how many source addresses are configured: [0] IPv4, [1] IPv6 */
	__u32 gue_port;		/* with SERVICE_TUNNEL: the UDP port for GUE; 0: use IP in IP */
	/*
	 * The listener's :source-addresses, as indices in the map "sources". IPv4 addresses start at element 0, and
	 * IPv6 addresses at element FAMILY_SOURCES.
	 */
	__u8 sources[2 * FAMILY_SOURCES];
	/*
	 * The proxy's first IPv4 VIP and first IPv6 VIP, as indices in the map "sources"; 0: none. Translation between
	 * IPv4 and IPv6 needs a source address in the target's IP version, and can use one of these.
	 */
	__u8 vips[2];
	__u8 pad[2];
};
WEIR_ASSERT_SIZE(struct service, 96);

/*
 * The LPM trie key of a route that selects a target group by the client's address. All proxies and both address
 * families share one trie. The field "scope" keeps them apart: it is the proxy's ID * 2, plus 1 for IPv6.
 */
struct route_key {
	__u32 prefix_length; /* in bits: 32 for "scope", plus the length of the client prefix */
	__be32 scope;
	__be32 source[4];
};
WEIR_ASSERT_SIZE(struct route_key, 24);

struct route {
	__u32 group;
	__u32 flags; /* 0 or SERVICE_PERSISTENT */
};
WEIR_ASSERT_SIZE(struct route, 8);

/*
 * The position of a target group's Maglev table in the map "slots". This struct is stored in the map "groups". Its
 * index is 2 * group for IPv4, and 2 * group + 1 for IPv6.
 */
struct group {
	__u32 offset;
	__u32 size; /* 0: the group has no target in this address family */
};
WEIR_ASSERT_SIZE(struct group, 8);

#define ANSWER_LENGTHS 2048

/* The per-CPU buffer in which an RST or an ICMP error is built, see output/reject.h. */
struct answer {
	/*
	 * Rate-limits ICMP errors with a token bucket (select/limit.h). Holds the time at which the bucket will be full
	 * again.
	 */
	__u64 full_at;
	/*
	 * The IP packet of the RST or ICMP error. It never exceeds 1,280 bytes, but the BPF verifier cannot prove that.
	 * So the array has room for the largest length that the verifier considers possible.
	 */
	__u8 packet[ANSWER_LENGTHS + 120];
};
WEIR_ASSERT_SIZE(struct answer, 2176);

/*
 * To skip unrelated packets quickly, Weir keeps a bitmap of the ports that it uses. Each port has these four bits, so a
 * 64-bit word holds 16 ports, low bits first.
 *
 * A target with no configured port is listed under port 0.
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
