/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The reasons by which packets are counted. See abi.h for the layout rules. */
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
	REASON_NOT_SERVICE = 2,		/* passed: no listener and no flow for it */
	REASON_PROTOCOL = 3,		/* passed: neither TCP, UDP nor an ICMP error */
	REASON_TRUNCATED = 4,		/* passed: a header is truncated or has a wrong length */
	REASON_EXTENSION_HEADER = 5,	/* passed: an IPv6 extension header that prevents translation, or too many extension headers */
	REASON_FRAGMENT_UNKNOWN = 6,	/* passed: a later fragment whose first one was not seen */
	REASON_ICMP_UNMATCHED = 7,	/* passed: an ICMP error that matches none of our flows */
	REASON_NOT_UNICAST = 8,	/* passed: broadcast or multicast, which a listener without an address ignores */
	REASON_NO_FLOW = 9,		/* passed: it is addressed to a listener, but it neither opens a connection nor belongs to one */
	REASON_LOCAL_TARGET = 10,	/* passed rewritten: the destination is an address of this host */
	REASON_NO_NEIGHBOUR = 11,	/* passed rewritten: the kernel must resolve the next hop's MAC */
	REASON_NO_ROUTE = 12,		/* passed rewritten: there is no route, or only a reject route; the kernel sends the ICMP error */
	REASON_FORWARDING_OFF = 13,	/* passed rewritten: forwarding is off on the interface */
	REASON_NOT_REDIRECTABLE = 14,	/* passed rewritten: the route has an encapsulation, which only the kernel can add */
	REASON_MTU_EXCEEDED = 15,	/* passed rewritten: larger than the path's MTU; the kernel fragments it or sends an ICMP error */
	REASON_TTL_EXCEEDED = 16,	/* passed rewritten: a request's TTL has run out; the kernel sends an ICMP error */
	REASON_REPLY_MTU_EXCEEDED = 17,	/* passed: a reply with DF exceeds the path's MTU; the kernel sends the target an ICMP error */
	REASON_REPLY_TTL_EXCEEDED = 18,	/* passed: a reply's TTL has run out; the kernel sends the target an ICMP error */
	REASON_IP_OPTIONS = 19,		/* passed rewritten: it has IPv4 options or a hop-by-hop header, which the kernel must process */
	REASON_VLAN = 20,		/* passed rewritten: it has two VLAN tags, and only the kernel can find their VLAN device */
	REASON_LINK_LOCAL = 21,		/* passed rewritten: a link-local target; TC selects the interface, and the kernel resolves the neighbour */
	REASON_PICKED_UP = 22,		/* forwarded: a connection that began elsewhere was adopted mid-stream, with a target selected by hash */
	REASON_TABLE_FULL = 23,		/* forwarded: the table is full, so its flow becomes a guest or stays a shadow */
	REASON_HALF_OPEN_EVICTED = 24,	/* forwarded: its half-open flow evicted another that had not timed out */
	REASON_REPLY_UNPROVEN = 25,	/* forwarded: a reply failed the reverse path check, so it does not change its flow */
	REASON_NO_TARGET = 26,		/* dropped: every weight of the group is zero, or the target is gone */
	REASON_NO_TARGET_OF_FAMILY = 27, /* dropped: the group has targets, but none of the client's family */
	REASON_REPLY_TAKEN = 28,	/* dropped: each target that was tried already has a flow from this client port through another VIP */
	REASON_LINK_UNREACHABLE = 29,	/* dropped: a link-local target's interface is gone, or only the stack could send the packet */
	REASON_REWRITE_FAILED = 30,	/* dropped: the kernel refused a write, and the packet may be half translated */
	REASON_SOURCE_LIMITED = 31,	/* dropped: the client opens connections faster than :per-source allows */
	REASON_TARGET_LIMITED = 32,	/* dropped: the target is sent connections faster than :per-backend allows */
	REASON_OWN_CLIENT = 33,		/* dropped: the client is itself the only target, or has a loopback address */
	REASON_ENDED = 34,		/* dropped: an operator or :on-unhealthy has ended its connection; both ends get an RST */
	REASON_LOOPBACK = 35,		/* dropped: it came from the network with a loopback address, or with so many VLAN tags that its addresses cannot be checked */
	REASON_PROTECTED = 36,		/* dropped: a client sent it straight to a protected target */
	REASON_NO_MEMORY = 37,		/* forwarded: no memory for a fragment or statistics entry */
	REASON_REPLY_NO_NEIGHBOUR = 38,	/* passed rewritten: as NO_NEIGHBOUR, for a reply */
	REASON_FLOW_NO_MEMORY = 39,	/* forwarded: never counted, because the flow table is preallocated */
	REASON_PROMOTED = 40,		/* forwarded: this node's first packet of a flow that a peer owned until now */
	REASON_OTHER_STATION = 41,	/* passed: the frame is for another host's MAC */
	REASON_REPLY_BY_STACK = 42,	/* passed: a reply that only the stack can send; it is translated at egress */
	REASON_REDIRECT_LOST = 43,	/* dropped: XDP redirected it to a NIC that refused it, see weir_lost.bpf.c */
	REASON_REJECTED = 44,		/* dropped: as NO_TARGET, NO_TARGET_OF_FAMILY or OWN_CLIENT, and the client got an RST or ICMP error */
	REASON_FRAGMENT_EARLY = 45,	/* forwarded: a later fragment that came before its first one, and waited for it */
	REASON_NO_ROOM = 46,		/* dropped: the buckets for this client's port have no flow that may be evicted */
	REASON_HELLO_DROPPED = 47,	/* dropped: delayed binding cannot use it now; the sender will retransmit it */
	REASON_CONNECTION_UNKNOWN = 48,	/* dropped: it has no flow, and its listener cannot adopt connections mid-stream; the client gets an RST */
	REASON_TARGET_SILENT = 49,	/* dropped: its hello was read, but no target has answered in time; the client gets an RST */
	REASON_SYN_ANSWERED = 50,	/* taken: a SYN to a listener with SNI routes */
	REASON_HELLO_TAKEN = 51,	/* taken: any other packet of a connection that waits for its target */
	REASON_HELLO_REJECTED = 52,	/* dropped: its hello could not be read, with :when-no-name :reject; the client gets an RST */
	REASON_NO_SOURCE_PORT = 53,	/* dropped: none of the source ports that were tried was available */
	REASON_UNROUTABLE = 54,		/* dropped: in full NAT or with direct return, it has no route, or one that only the stack can use */
	REASON_TOO_BIG = 55,		/* dropped: in full NAT or with direct return, it exceeds the path's MTU, and the sender gets an ICMP error; or it reports an MTU below SHARED_MTU_MIN */
	REASON_TTL_EXPIRED = 56,	/* dropped: in full NAT or with direct return, its TTL has run out; the sender gets an ICMP error */
	REASON_HEADER_PENDING = 57,	/* dropped: it could reach the target before the PROXY header, or in its place */
	REASON_FLOW_PENDING = 58,	/* dropped: its flow may be about to be inserted by another CPU, or copied from an earlier data path */
	REASON_SYN_CHALLENGED = 59,	/* dropped: a SYN that is challenged during a flood to verify its source address, or the RST that answers the challenge */
	REASON_BEFORE_HANDSHAKE = 60,	/* dropped: a client's packet before the SYN-ACK, which could reach an earlier connection that used the same source port */
	REASON_DENIED = 61,		/* dropped: :allow or :deny refuses its client */
	REASON_TARGET_FULL = 62,	/* dropped: every eligible target has reached its :max-connections */
	REASON_SYN_REFUSED = 63,	/* dropped: a target has refused a SYN, which can be retried on another target */
	REASON_RETRIED = 64,		/* forwarded: a SYN goes to another target, because the previous one refused it or did not answer */
	REASON_COUNT,
};

/* clang-format on */

#endif
