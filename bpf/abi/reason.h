/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* Reasons, by which packets are counted. A part of abi.h, which has the rules. */
#ifndef WEIR_ABI_REASON_H
#define WEIR_ABI_REASON_H

#include "abi/base.h"

/* clang-format off */

/*
 * Why a packet was not plainly forwarded. Each reason has one verdict, named in its comment; a counter
 * stands at the index of the reason. "passed rewritten" means: translated, then given to the kernel,
 * which does what a router does (ARP, ICMP, options, fragmentation) and sends it on. Those that are
 * dropped stand in two ranges, which is_drop() asks for. "taken" means: it has ended here, see bind.h.
 */
enum reason {
	REASON_NONE = 0,		/* plain forwarding, not counted here */
	REASON_NOT_IP = 1,		/* passed: neither IPv4 nor IPv6 */
	REASON_NOT_SERVICE = 2,		/* passed: no listener and no flow for it */
	REASON_PROTOCOL = 3,		/* passed: neither TCP, UDP nor an ICMP error */
	REASON_TRUNCATED = 4,		/* passed: headers end before they should, or their lengths lie */
	REASON_EXTENSION_HEADER = 5,	/* passed: an IPv6 header that must not be translated, or too many */
	REASON_FRAGMENT_UNKNOWN = 6,	/* passed: a later fragment whose first one was not seen */
	REASON_ICMP_UNMATCHED = 7,	/* passed: an ICMP error about no flow of ours */
	REASON_NOT_UNICAST = 8,	/* passed: for all or many hosts; a listener without an address takes what is for one */
	REASON_NO_FLOW = 9,		/* passed: to a listener, but it neither opens a connection nor belongs to one */
	REASON_LOCAL_TARGET = 10,	/* passed rewritten: this host's own address */
	REASON_NO_NEIGHBOUR = 11,	/* passed rewritten: the next hop's MAC is not known yet; the kernel asks for it and sends on */
	REASON_NO_ROUTE = 12,		/* passed rewritten: no route, or one that refuses; the kernel answers */
	REASON_FORWARDING_OFF = 13,	/* passed rewritten: forwarding is off on the interface */
	REASON_NOT_REDIRECTABLE = 14,	/* passed rewritten: the route has a tunnel of its own, which only the kernel makes */
	REASON_MTU_EXCEEDED = 15,	/* passed rewritten: larger than the path; the kernel answers or fragments */
	REASON_TTL_EXCEEDED = 16,	/* passed rewritten: a client's, at its end; the kernel answers */
	REASON_REPLY_MTU_EXCEEDED = 17,	/* passed: a target's, larger than the path and not to be cut; the kernel answers the target */
	REASON_REPLY_TTL_EXCEEDED = 18,	/* passed: a target's, at its end; the kernel answers the target */
	REASON_IP_OPTIONS = 19,		/* passed rewritten: IPv4 options or hop-by-hop header; the kernel obeys them */
	REASON_VLAN = 20,		/* passed rewritten: tagged twice; the kernel knows the tags' device */
	REASON_LINK_LOCAL = 21,		/* passed rewritten: a link-local target; TC names the link, the kernel finds the neighbour */
	REASON_PICKED_UP = 22,		/* forwarded: a connection that began elsewhere was adopted by its hash */
	REASON_TABLE_FULL = 23,		/* forwarded: the table is full, so that its flow is a guest, or stays a peer's */
	REASON_HALF_OPEN_EVICTED = 24,	/* forwarded: its half-open flow took the place of another that was not over */
	REASON_REPLY_UNPROVEN = 25,	/* forwarded: a target's by its address, but not from where that is: changes nothing */
	REASON_NO_TARGET = 26,		/* dropped: every weight of the group is zero, or the target is gone */
	REASON_NO_TARGET_OF_FAMILY = 27, /* dropped: the group has targets, none of the client's family */
	REASON_REPLY_TAKEN = 28,	/* dropped: this client's port is answered for another VIP by each target that was tried */
	REASON_LINK_UNREACHABLE = 29,	/* dropped: a link-local target's interface is gone, or only the stack could send the packet */
	REASON_REWRITE_FAILED = 30,	/* dropped: the kernel refused a write; nothing half-translated leaves */
	REASON_SOURCE_LIMITED = 31,	/* dropped: the client opens connections faster than :per-source allows */
	REASON_TARGET_LIMITED = 32,	/* dropped: the target is sent connections faster than :per-backend allows */
	REASON_OWN_CLIENT = 33,		/* dropped: no target can answer the client: it is the only one itself, or has a loopback address */
	REASON_ENDED = 34,		/* dropped: of a connection that an operator has ended; the client is told */
	REASON_LOOPBACK = 35,		/* dropped: from outside with a loopback address, or with so many tags that it may have one */
	REASON_PROTECTED = 36,		/* dropped: a client's, to a target past the listeners */
	REASON_NO_MEMORY = 37,		/* forwarded: no memory for a fragment or statistics entry */
	REASON_REPLY_NO_NEIGHBOUR = 38,	/* passed rewritten: as NO_NEIGHBOUR, a target's */
	REASON_FLOW_NO_MEMORY = 39,	/* never counted: the flow table has all its memory from the start */
	REASON_PROMOTED = 40,		/* forwarded: the first packet here of a flow that a peer carried */
	REASON_OTHER_STATION = 41,	/* passed: the frame is for another host's MAC */
	REASON_REPLY_BY_STACK = 42,	/* passed: a target's that only the kernel's stack can send; translated where it leaves */
	REASON_REDIRECT_LOST = 43,	/* dropped by the kernel: XDP sent it to a card that did not take it, see weir_lost.bpf.c */
	REASON_REJECTED = 44,		/* dropped: as NO_TARGET, NO_TARGET_OF_FAMILY or OWN_CLIENT, and the client was told */
	REASON_FRAGMENT_EARLY = 45,	/* forwarded: a later fragment that came before its first one, and waited for it */
	REASON_NO_ROOM = 46,		/* dropped: no flow gives way where one of this client's port could stand */
	REASON_HELLO_DROPPED = 47,	/* dropped: of a connection that waits for its target, and cannot be used; it is sent again */
	REASON_CONNECTION_UNKNOWN = 48,	/* dropped: to a listener with SNI routes, which can pick up nothing; the client is told */
	REASON_TARGET_SILENT = 49,	/* dropped: its hello was read, but no target has answered in time; the client is told */
	REASON_SYN_ANSWERED = 50,	/* taken: a SYN to a listener with SNI routes */
	REASON_HELLO_TAKEN = 51,	/* taken: any other packet that ends here while its connection waits for its target */
	REASON_COUNT = 52,
};

/* clang-format on */

#endif
