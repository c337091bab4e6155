/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The reason codes of the packet counters. See abi.h for the layout rules. */
#ifndef WEIR_ABI_REASON_H
#define WEIR_ABI_REASON_H

#include "abi/base.h"

/* clang-format off */

/*
 * Why a packet was not forwarded normally. The map "verdicts" has a counter for each reason. A reason has one verdict:
 *
 * - passed: the kernel gets the packet unchanged.
 * - passed rewritten: the kernel gets it translated, and does what a router does (ARP, ICMP, options, fragmentation).
 * - forwarded: it is sent as usual, and the reason is only counted.
 * - dropped: it is discarded, and for some reasons answered with an RST or an ICMP error.
 * - taken: delayed binding has consumed it, see sni/bind.h.
 *
 * This enum is the only definition of the reasons. To add one, append a line in the same format and run ReasonsTest, which prints
 * what the Java enum, is_drop(), the manual and the dashboard need. AbiCheckTest prints the new ABI hash. Never renumber a reason.
 */
enum reason {
	REASON_NONE = 0,		/* forwarded: the normal case, which is not counted here */
	REASON_NOT_IP = 1,		/* passed: neither IPv4 nor IPv6 */
	REASON_NOT_SERVICE = 2,		/* passed: the packet matches no listener and no flow */
	REASON_PROTOCOL = 3,		/* passed: neither TCP, UDP nor an ICMP error */
	REASON_TRUNCATED = 4,		/* passed: a header is truncated or has a wrong length */
	REASON_EXTENSION_HEADER = 5,	/* passed: an IPv6 extension header that prevents translation, or too many extension headers */
	REASON_FRAGMENT_UNKNOWN = 6,	/* passed: a non-initial fragment whose first fragment was not seen */
	REASON_ICMP_UNMATCHED = 7,	/* passed: an ICMP error that matches none of our flows */
	REASON_NOT_UNICAST = 8,	/* passed: broadcast or multicast, which a listener without an address ignores */
	REASON_NO_FLOW = 9,		/* passed: the packet is addressed to a listener, but neither opens a connection nor belongs to one */
	REASON_LOCAL_TARGET = 10,	/* passed rewritten: the destination is an address of this host */
	REASON_NO_NEIGHBOUR = 11,	/* passed rewritten: the kernel must resolve the next hop's MAC */
	REASON_NO_ROUTE = 12,		/* passed rewritten: there is no route, or only a reject route; the kernel sends the ICMP error */
	REASON_FORWARDING_OFF = 13,	/* passed rewritten: forwarding is off on the interface */
	REASON_NOT_REDIRECTABLE = 14,	/* passed rewritten: the route has an encapsulation, which only the kernel can add */
	REASON_MTU_EXCEEDED = 15,	/* passed rewritten: the packet exceeds the path MTU; the kernel fragments it or sends an ICMP error */
	REASON_TTL_EXCEEDED = 16,	/* passed rewritten: the TTL of a client's packet has run out; the kernel sends an ICMP error */
	REASON_REPLY_MTU_EXCEEDED = 17,	/* passed: a reply with DF exceeds the path's MTU; the kernel sends the target an ICMP error */
	REASON_REPLY_TTL_EXCEEDED = 18,	/* passed: a reply's TTL has run out; the kernel sends the target an ICMP error */
	REASON_IP_OPTIONS = 19,		/* passed rewritten: the packet has IPv4 options or a hop-by-hop header, which the kernel must process */
	REASON_VLAN = 20,		/* passed rewritten: the packet has two VLAN tags, and only the kernel can find their VLAN device */
	REASON_LINK_LOCAL = 21,		/* passed rewritten: a link-local target; TC selects the interface, and the kernel resolves the neighbour */
	REASON_PICKED_UP = 22,		/* forwarded: a connection that began elsewhere was adopted mid-stream, with a target selected by hash */
	REASON_TABLE_FULL = 23,		/* forwarded: the table is full, so the packet's flow could not be confirmed */
	REASON_HALF_OPEN_EVICTED = 24,	/* forwarded: the packet's new flow evicted a half-open flow that had not timed out */
	REASON_REPLY_UNPROVEN = 25,	/* forwarded: a reply failed the reverse path check, so it does not change its flow */
	REASON_NO_TARGET = 26,		/* dropped: all targets of the group have weight zero, or the flow's target was removed */
	REASON_NO_TARGET_OF_FAMILY = 27, /* dropped: the group has targets, but none in the client's address family */
	REASON_REPLY_TAKEN = 28,	/* dropped: replies would be ambiguous, because this client port already reaches each candidate target through another VIP */
	REASON_LINK_UNREACHABLE = 29,	/* dropped: the target is link-local, and either its interface is gone or the packet would need the kernel's stack */
	REASON_REWRITE_FAILED = 30,	/* dropped: the kernel refused a write, and the packet may be half translated */
	REASON_SOURCE_LIMITED = 31,	/* dropped: the client opens connections faster than :per-source allows */
	REASON_TARGET_LIMITED = 32,	/* dropped: the rate of new connections to the target exceeds :per-backend */
	REASON_OWN_CLIENT = 33,		/* dropped: the client is itself the only target, or has a loopback address */
	REASON_ENDED = 34,		/* dropped: an operator or :on-unhealthy has ended the packet's connection; both ends get an RST */
	REASON_LOOPBACK = 35,		/* dropped: the packet came from the network with a loopback address, or with so many VLAN tags that its addresses cannot be checked */
	REASON_PROTECTED = 36,		/* dropped: a client bypassed the VIP and addressed a protected target directly */
	REASON_NO_MEMORY = 37,		/* forwarded: no memory for a fragment or statistics entry */
	REASON_REPLY_NO_NEIGHBOUR = 38,	/* passed rewritten: the kernel must resolve the MAC of a reply's next hop */
	REASON_FLOW_NO_MEMORY = 39,	/* forwarded: unused, because the flow table is preallocated and cannot run out of memory */
	REASON_PROMOTED = 40,		/* forwarded: this packet made the node take over a flow from a peer */
	REASON_OTHER_STATION = 41,	/* passed: the frame is for another host's MAC */
	REASON_REPLY_BY_STACK = 42,	/* passed: a reply that only the stack can send; it is translated at egress */
	REASON_REDIRECT_LOST = 43,	/* dropped: XDP redirected the packet to a NIC that refused it, see weir_lost.bpf.c */
	REASON_REJECTED = 44,		/* dropped: there is no usable target (NO_TARGET, NO_TARGET_OF_FAMILY or OWN_CLIENT), and the client got an RST or ICMP error */
	REASON_FRAGMENT_EARLY = 45,	/* forwarded: a fragment arrived before its datagram's first fragment, and was queued until that arrived */
	REASON_NO_ROOM = 46,		/* dropped: the flow table's buckets for this client address and port are full, and none of their flows can be evicted */
	REASON_HELLO_DROPPED = 47,	/* dropped: SNI routing cannot process the segment now; the sender will retransmit it */
	REASON_CONNECTION_UNKNOWN = 48,	/* dropped: the packet has no flow, and its listener cannot adopt connections mid-stream; the client gets an RST */
	REASON_TARGET_SILENT = 49,	/* dropped: the ClientHello was read, but no target answered in time; the client gets an RST */
	REASON_SYN_ANSWERED = 50,	/* taken: this host answered a SYN itself, because the listener has SNI routes */
	REASON_HELLO_TAKEN = 51,	/* taken: SNI routing consumed a packet, other than a SYN, of a connection that waits for its target */
	REASON_HELLO_REJECTED = 52,	/* dropped: the ClientHello could not be read, and the listener has :when-no-name :reject; the client gets an RST */
	REASON_NO_SOURCE_PORT = 53,	/* dropped: none of the source ports that were tried was available */
	REASON_UNROUTABLE = 54,		/* dropped: a full NAT or DSR packet has no route, or has a route that only the kernel's stack can use */
	REASON_TOO_BIG = 55,		/* dropped: a full NAT or DSR packet exceeds the path MTU, and the sender gets an ICMP error; also counts ICMP errors that report an MTU below SHARED_MTU_MIN */
	REASON_TTL_EXPIRED = 56,	/* dropped: the TTL of a full NAT or DSR packet has run out; the sender gets an ICMP error */
	REASON_HEADER_PENDING = 57,	/* dropped: the packet could reach the target before the PROXY header, or instead of that header */
	REASON_FLOW_PENDING = 58,	/* dropped: the packet's flow may appear shortly, because another CPU is inserting it or an upgrade is copying it */
	REASON_SYN_CHALLENGED = 59,	/* dropped: during a flood, a SYN was answered with a challenge to verify its source address; also counts the client's RST in response */
	REASON_BEFORE_HANDSHAKE = 60,	/* dropped: the client sent the packet before the SYN-ACK, so it could reach an older connection on the same source port */
	REASON_DENIED = 61,		/* dropped: an :allow or :deny list refuses the client */
	REASON_TARGET_FULL = 62,	/* dropped: every eligible target has reached its :max-connections */
	REASON_SYN_REFUSED = 63,	/* dropped: a target has refused a SYN, which can be retried on another target */
	REASON_RETRIED = 64,		/* forwarded: a SYN goes to another target, because the previous one refused it or did not answer */
	REASON_COUNT,
};

/* clang-format on */

#endif
