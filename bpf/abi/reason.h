/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The reason codes of the packet counters. See abi.h for the layout rules. */
#ifndef WEIR_ABI_REASON_H
#define WEIR_ABI_REASON_H

#include "abi/base.h"

/* clang-format off */

/*
 * When a packet needs special handling, Weir counts it under one of these reasons. The C and Java enums are
 * generated from this table.
 *
 * The columns are:
 * 1. The name.
 * 2. The number, which must never change.
 * 3. What happens to the packet. PASSED means that the kernel gets it, and TAKEN that SNI routing consumes it.
 *    PASSED_REWRITTEN means that the kernel gets the translated packet, and routes it.
 *    DROPPED_ELSEWHERE means that it is dropped outside Weir's usual drop path, for example by a NIC.
 * 4. The severity on the dashboard: HARMLESS, WARN or BAD.
 * 5. The explanation for operators.
 *
 * To add a reason, append one line here and one in docs/reasons.md. Then run AbiCheckTest for the new ABI hash.
 */
#define REASONS(X) \
	/* The packet was forwarded normally. This reason is never counted. */ \
	X(NONE, 0, FORWARDED, HARMLESS, "Forwarded normally.") \
	/* Neither IPv4 nor IPv6. */ \
	X(NOT_IP, 1, PASSED, HARMLESS, "Protocols other than IP. Passed on unchanged.") \
	/* The packet matches no listener and no flow. */ \
	X(NOT_SERVICE, 2, PASSED, HARMLESS, "Not addressed to a listener. If this is your service, check its address, port and protocols.") \
	/* The packet is not TCP, UDP or an ICMP error. */ \
	X(PROTOCOL, 3, PASSED, HARMLESS, "Not TCP, UDP or ICMP. Passed on unchanged.") \
	/* A header is truncated or has a wrong length. */ \
	X(TRUNCATED, 4, PASSED, HARMLESS, "Malformed packets. Passed on unchanged.") \
	/* An IPv6 extension header that prevents translation, or too many extension headers. */ \
	X(EXTENSION_HEADER, 5, PASSED, HARMLESS, "IPv6 extension headers hide the ports. Passed on unchanged.") \
	/* A non-initial fragment whose first fragment was not seen. */ \
	X(FRAGMENT_UNKNOWN, 6, PASSED, HARMLESS, "Fragments whose first fragment was not seen. If there are many, first fragments take another path.") \
	/* An ICMP error that matches none of our flows. */ \
	X(ICMP_UNMATCHED, 7, PASSED, HARMLESS, "ICMP errors that match no connection. Passed on unchanged.") \
	/* The packet is a broadcast or multicast. A listener without a VIP accepts only unicast destinations. */ \
	X(NOT_UNICAST, 8, PASSED, HARMLESS, "Broadcasts and multicasts. Passed on unchanged.") \
	/* The packet is addressed to a listener, but neither opens a connection nor belongs to one. */ \
	X(NO_FLOW, 9, PASSED, HARMLESS, "Packets that belong to no connection. Passed on unchanged.") \
	/* The destination is an address of this host. */ \
	X(LOCAL_TARGET, 10, PASSED_REWRITTEN, HARMLESS, "The target is this host, so the kernel delivers the packets, which is slower.") \
	/* The kernel must resolve the next hop's MAC. */ \
	X(NO_NEIGHBOUR, 11, PASSED_REWRITTEN, HARMLESS, "The kernel is resolving the target’s MAC address. If this persists, the target does not answer ARP or neighbor discovery.") \
	/* There is no route, or only a reject route; the kernel sends the ICMP error. */ \
	X(NO_ROUTE, 12, PASSED_REWRITTEN, BAD, "This host has no route to a target, or only a reject route.") \
	/* Forwarding is off on the interface. */ \
	X(FORWARDING_OFF, 13, PASSED_REWRITTEN, BAD, "Forwarding is disabled on the interface: enable it with sysctl.") \
	/* The route has an encapsulation, which only the kernel can add. */ \
	X(NOT_REDIRECTABLE, 14, PASSED_REWRITTEN, HARMLESS, "The route to the target uses a tunnel, so the kernel forwards the packets, which is slower.") \
	/* The packet exceeds the path MTU; the kernel fragments it or sends an ICMP error. */ \
	X(MTU_EXCEEDED, 15, PASSED_REWRITTEN, HARMLESS, "Larger than the MTU towards the target; the kernel replies or fragments. Harmless in small numbers.") \
	/* The TTL of a client's packet has run out; the kernel sends an ICMP error. */ \
	X(TTL_EXCEEDED, 16, PASSED_REWRITTEN, HARMLESS, "A traceroute, or a routing loop.") \
	/* A reply with DF exceeds the path's MTU; the kernel sends the target an ICMP error. */ \
	X(REPLY_MTU_EXCEEDED, 17, PASSED, HARMLESS, "Larger than the MTU towards the client; the kernel replies. Harmless in small numbers.") \
	/* A reply's TTL has run out; the kernel sends the target an ICMP error. */ \
	X(REPLY_TTL_EXCEEDED, 18, PASSED, HARMLESS, "A traceroute, or a routing loop behind the targets.") \
	/* The packet has IPv4 options or a hop-by-hop header, which the kernel must process. */ \
	X(IP_OPTIONS, 19, PASSED_REWRITTEN, HARMLESS, "Packets with IP options. The kernel forwards them, which is slower.") \
	/* The packet has two VLAN tags (QinQ). Only the kernel can find the VLAN interface for such a packet. */ \
	X(VLAN, 20, PASSED_REWRITTEN, HARMLESS, "VLAN-tagged packets. The kernel forwards them, which is slower.") \
	/* The target has a link-local address. The TC program picks the interface; the kernel adds the MACs. */ \
	X(LINK_LOCAL, 21, PASSED_REWRITTEN, HARMLESS, "Packets to a link-local target. The kernel forwards them, which is slower.") \
	/* The node adopted a connection mid-stream, without seeing its SYN, and chose the target by hash. */ \
	X(PICKED_UP, 22, FORWARDED, HARMLESS, "Connections that began elsewhere were adopted: normal after a failover or a longer stop.") \
	/* The flow table is full. The packet is forwarded, but its flow may be evicted later. */ \
	X(TABLE_FULL, 23, FORWARDED, WARN, "The flow table is full, so the records of new connections can be evicted: raise :max-connections, or shorten the timeouts. UDP may use half of the table.") \
	/* A half-open flow was evicted to make room for a new flow. */ \
	X(HALF_OPEN_EVICTED, 24, FORWARDED, WARN, "A SYN flood, or more concurrent handshakes than the flow table can hold.") \
	/* A reply arrived on the wrong interface, so it may be forged. */ \
	X(REPLY_UNPROVEN, 25, FORWARDED, WARN, "Replies arrive on another interface than the route to the target uses: make the routing symmetric.") \
	/* The packet has no target: all weights are zero, or the flow's target was removed. */ \
	X(NO_TARGET, 26, DROPPED, BAD, "All weights of the group are zero, or the target was removed: see the reasons in the table of targets.") \
	/* The group has targets, but none in the client's address family. */ \
	X(NO_TARGET_OF_FAMILY, 27, DROPPED, BAD, "The group has no target of the clients’ address family (IPv4 or IPv6): add one.") \
	/* \
	 * A client uses one source port for several VIPs. Each of these connections needs a different target, or \
	 * their replies would have identical addresses and ports. Every usable target is already taken. \
	 */ \
	X(REPLY_TAKEN, 28, DROPPED, BAD, "A client uses one port for two listeners, and no other target is free. It is served once the first connection ends.") \
	/* \
	 * A packet cannot be sent to a link-local target. Either the target's interface is gone, or the packet \
	 * is too big, has IP options or has two VLAN tags. \
	 */ \
	X(LINK_UNREACHABLE, 29, DROPPED, BAD, "A link-local target’s interface is gone, or does not accept these packets.") \
 \
	X(REWRITE_FAILED, 30, DROPPED, BAD, "The kernel refused to modify a packet: report this as a bug.") \
	/* The client opens connections faster than :per-source allows. */ \
	X(SOURCE_LIMITED, 31, DROPPED, WARN, "A client exceeds the per-source limit of :rate-limits.") \
	/* The rate of new connections to the target exceeds :per-backend. */ \
	X(TARGET_LIMITED, 32, DROPPED, WARN, "New connections to a target exceed :rate-limits.") \
	/* No target can answer: the client has a loopback address, or the only target is the client itself. */ \
	X(OWN_CLIENT, 33, DROPPED, WARN, "No target can answer these clients: they are the only target themselves, or use a loopback address.") \
	/* \
	 * The packet's connection was ended by an operator, or by the option :on-unhealthy or :on-idle. Both ends get \
	 * an RST. \
	 */ \
	X(ENDED, 34, DROPPED, HARMLESS, "Segments of connections that were deleted or reset on purpose. Both ends get an RST.") \
	/* \
	 * A packet from the network has a loopback address. Also counts packets with too many priority tags (VLAN 0), \
	 * because Weir cannot check their addresses. \
	 */ \
	X(LOOPBACK, 35, DROPPED, WARN, "Packets from the network with a loopback address: they are forged.") \
	/* Weir's firewall dropped a packet that a client sent directly to a target instead of to a VIP. */ \
	X(PROTECTED, 36, DROPPED, WARN, "Hosts tried to reach targets directly, bypassing the listeners.") \
	/* The kernel had no memory for a map entry that tracks fragments or statistics. */ \
	X(NO_MEMORY, 37, FORWARDED, WARN, "The kernel has no memory for fragments or statistics; connections continue without them.") \
	/* The kernel must resolve the MAC of a reply's next hop. */ \
	X(REPLY_NO_NEIGHBOUR, 38, PASSED_REWRITTEN, HARMLESS, "The kernel is resolving the MAC address of the next hop towards the client.") \
	/* Unused, because the flow table is preallocated and cannot run out of memory. */ \
	X(FLOW_NO_MEMORY, 39, FORWARDED, HARMLESS, "Always 0, because the flow table is preallocated.") \
	/* This packet made the node take over a flow from a peer. */ \
	X(PROMOTED, 40, FORWARDED, HARMLESS, "Connections taken over from a peer: normal after a failover.") \
	/* The frame is for another host's MAC. */ \
	X(OTHER_STATION, 41, PASSED, HARMLESS, "Frames for another host’s MAC address, seen through promiscuous mode or flooding. Passed on unchanged.") \
	/* The kernel must forward this reply. Weir translates it afterwards, at the TC egress hook. */ \
	X(REPLY_BY_STACK, 42, PASSED, HARMLESS, "Replies with IP options, VLAN tags or no direct path. The kernel forwards them, which is slower.") \
	/* XDP redirected the packet to a NIC that refused it, see weir_lost.bpf.c. */ \
	X(REDIRECT_LOST, 43, DROPPED_ELSEWHERE, WARN, "A NIC did not accept frames: its queue is full, or it refuses them. Check its ring sizes.") \
	/* \
	 * Weir found no usable target, and told the client with an RST or ICMP error. The cause is NO_TARGET, \
	 * NO_TARGET_OF_FAMILY, TARGET_FULL or OWN_CLIENT. \
	 */ \
	X(REJECTED, 44, DROPPED_ELSEWHERE, BAD, "No target is available, so the clients were refused: see the reasons in the table of targets.") \
	/* A fragment overtook its datagram's first fragment, and was queued until the first fragment arrived. */ \
	X(FRAGMENT_EARLY, 45, FORWARDED, HARMLESS, "Fragments that arrived before their first fragment and were held: the network reorders packets.") \
	/* The new flow's buckets in the flow table are full, and none of their flows can be evicted. */ \
	X(NO_ROOM, 46, DROPPED, BAD, "Refused, because the flow table had no record to evict: raise :max-connections.") \
	/* SNI routing dropped a segment, for example an early or damaged one. The sender will retransmit it. */ \
	X(HELLO_DROPPED, 47, DROPPED, HARMLESS, "Early or damaged packets of connections that were waiting for their target. The client retransmits them.") \
	/* The connection is unknown, and the listener requires a SYN first. The client gets an RST. */ \
	X(CONNECTION_UNKNOWN, 48, DROPPED, WARN, "Packets of unknown connections to a proxy with SNI routes, full NAT or a PROXY header. The clients were reset.") \
	/* The ClientHello was read, but no target answered in time; the client gets an RST. */ \
	X(TARGET_SILENT, 49, DROPPED, BAD, "Hellos were read, but no target answered in time: see the health of the routes’ targets.") \
	/* This host answered a SYN itself, because the listener has SNI routes. */ \
	X(SYN_ANSWERED, 50, TAKEN, HARMLESS, "New connections to a proxy with SNI routes. Far more of these than hellos indicate a SYN flood.") \
	/* The packet's connection is still waiting for SNI routing. */ \
	X(HELLO_TAKEN, 51, TAKEN, HARMLESS, "Packets of connections that are waiting for their target. A few per connection are normal.") \
	/* The ClientHello could not be read, and the listener has :when-no-name :reject; the client gets an RST. */ \
	X(HELLO_REJECTED, 52, DROPPED_ELSEWHERE, HARMLESS, "Clients sent no readable hello in time, and were reset because of :when-no-name :reject.") \
	/* Weir tried several source ports, but found no free one. */ \
	X(NO_SOURCE_PORT, 53, DROPPED, BAD, "All source ports to a target are in use: add an address to :source-addresses.") \
	/* The BPF programs have no usable route for a packet in full NAT or direct server return. */ \
	X(UNROUTABLE, 54, DROPPED, BAD, "In full NAT or direct server return, the data path has no usable route to the target or client.") \
	/* \
	 * A full NAT or DSR packet exceeds the path MTU. \
	 * \
	 * Also counts dropped ICMP errors that report an MTU below 1280 to a full NAT target. Clients share a NAT \
	 * address, so the target would apply one client's tiny MTU to all; see mode_may_report_mtu(). \
	 */ \
	X(TOO_BIG, 55, DROPPED, HARMLESS, "Packets in full NAT, in direct server return or from a local client that exceed the path MTU. The senders got an ICMP error.") \
	/* The TTL of a full NAT or DSR packet has run out; the sender gets an ICMP error. */ \
	X(TTL_EXPIRED, 56, DROPPED, HARMLESS, "Packets in full NAT, in direct server return or from a local client whose TTL expired here. The senders got an ICMP error.") \
	/* The packet cannot be forwarded yet, because the target must receive the PROXY header first. */ \
	X(HEADER_PENDING, 57, DROPPED, HARMLESS, "Packets that would have reached the target before the PROXY header, or opened a connection without it. They are retransmitted.") \
	/* Another CPU is inserting or freeing the packet's flow, or an upgrade is still copying the flow. */ \
	X(FLOW_PENDING, 58, DROPPED, HARMLESS, "Packets whose connection was just being stored, moved, removed or replicated. They are retransmitted.") \
	/* \
	 * During a SYN flood, Weir tests a client by answering its SYN with an ACK. A real client replies with \
	 * an RST. This reason counts both the SYN and the RST. \
	 */ \
	X(SYN_CHALLENGED, 59, DROPPED, WARN, "During a SYN flood, clients must prove their address before they get a source port. Real clients do so at once.") \
	/* \
	 * A client sent this packet before the target's SYN-ACK. Full NAT reuses source ports, so the target \
	 * could mistake the packet for part of an older connection. \
	 */ \
	X(BEFORE_HANDSHAKE, 60, DROPPED, HARMLESS, "Client packets before the end of the handshake, which could reach an earlier connection with the same source port.") \
	/* An :allow or :deny list refuses the client. */ \
	X(DENIED, 61, DROPPED, HARMLESS, "New connections blocked by an access rule, such as :allow or :deny.") \
	/* \
	 * Every target that this client may use is at :max-connections. With session persistence, the client may be \
	 * tied to a single target. \
	 */ \
	X(TARGET_FULL, 62, DROPPED, WARN, "New connections found no target below its :max-connections: raise it, or add a target.") \
	/* A target refused a SYN. The connection can be retried on another target. */ \
	X(SYN_REFUSED, 63, DROPPED, WARN, "Targets refused new connections, which then went to others: see which target is down.") \
	/* A SYN goes to another target, because the previous one refused it or did not answer. */ \
	X(RETRIED, 64, FORWARDED, WARN, "New connections were retried on another target after a refusal or timeout, as :retries allows.") \
	/* A full NAT or DSR packet exceeds the path MTU and has no DF flag, so it was split. */ \
	X(FRAGMENTED, 65, FORWARDED, HARMLESS, "IPv4 packets in full NAT, in direct server return or from a local client that exceed the path MTU and were fragmented, which is slower.") \
	/* A packet has no equivalent in the other address family (RFC 7915). */ \
	X(UNTRANSLATABLE, 66, DROPPED, WARN, "Packets that cannot be translated between IPv4 and IPv6, such as fragmented datagrams without a UDP checksum.") \
	/* Weir ignored an ARP or ND request, because another VRRP master claims the address; see two_masters.h. */ \
	X(OTHER_MASTER, 67, DROPPED, HARMLESS, "ARP or neighbor discovery requests that were dropped because another host has announced the same IP address. Check for two VRRP masters.")

enum reason {
#define ENUMERATOR(name, number, ...) REASON_##name = number,
	REASONS(ENUMERATOR)
#undef ENUMERATOR
	REASON_COUNT,
};

/* clang-format on */

#endif
