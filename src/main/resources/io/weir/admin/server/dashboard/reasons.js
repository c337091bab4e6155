// For each reason code of the data path: [its severity while the counter is rising, an explanation with advice].

export const REASONS = {
  not_ip: [null, 'Protocols other than IP. Passed on unchanged.'],
  not_service: [null, 'Not addressed to a listener. If this is your service, check its address, port and protocols.'],
  protocol: [null, 'Not TCP, UDP or ICMP. Passed on unchanged.'],
  truncated: [null, 'Malformed packets. Passed on unchanged.'],
  extension_header: [null, 'IPv6 extension headers hide the ports. Passed on unchanged.'],
  fragment_unknown: [null, 'Fragments whose first fragment was not seen. If there are many, first fragments take another path.'],
  fragment_early: [null, 'Fragments that arrived before their first fragment and were held: the network reorders packets.'],
  icmp_unmatched: [null, 'ICMP errors that match no connection. Passed on unchanged.'],
  not_unicast: [null, 'Broadcasts and multicasts. Passed on unchanged.'],
  no_flow: [null, 'Packets that belong to no connection. Passed on unchanged.'],
  local_target: [null, 'The target is this host, so the kernel delivers the packets, which is slower.'],
  no_neighbour: [null, 'The kernel is resolving the target’s MAC address. If this persists, the target does not answer ARP or neighbor discovery.'],
  no_route: ['bad', 'This host has no route to a target, or only a reject route.'],
  forwarding_off: ['bad', 'Forwarding is disabled on the interface: enable it with sysctl.'],
  not_redirectable: [null, 'The route to the target uses a tunnel, so the kernel forwards the packets, which is slower.'],
  mtu_exceeded: [null, 'Larger than the MTU towards the target; the kernel replies or fragments. Harmless in small numbers.'],
  ttl_exceeded: [null, 'A traceroute, or a routing loop.'],
  reply_mtu_exceeded: [null, 'Larger than the MTU towards the client; the kernel replies. Harmless in small numbers.'],
  reply_ttl_exceeded: [null, 'A traceroute, or a routing loop behind the targets.'],
  ip_options: [null, 'Packets with IP options. The kernel forwards them, which is slower.'],
  vlan: [null, 'VLAN-tagged packets. The kernel forwards them, which is slower.'],
  link_local: [null, 'Packets to a link-local target. The kernel forwards them, which is slower.'],
  picked_up: [null, 'Connections that began elsewhere were adopted: normal after a failover or a longer stop.'],
  table_full: ['warn', 'The flow table is full, so the records of new connections can be evicted: raise :max-connections, or shorten the timeouts. UDP may use half of the table.'],
  half_open_evicted: ['warn', 'A SYN flood, or more concurrent handshakes than the flow table can hold.'],
  reply_unproven: ['warn', 'Replies arrive on another interface than the route to the target uses: make the routing symmetric.'],
  no_target: ['bad', 'All weights of the group are zero, or the target was removed: see the reasons in the table of targets.'],
  rejected: ['bad', 'No target is available, so the clients were refused: see the reasons in the table of targets.'],
  no_target_of_family: ['bad', 'The group has no target of the clients’ address family (IPv4 or IPv6): add one.'],
  reply_taken: ['bad', 'A client uses one port for two listeners, and no other target is free. It is served once the first connection ends.'],
  link_unreachable: ['bad', 'A link-local target’s interface is gone, or does not accept these packets.'],
  rewrite_failed: ['bad', 'The kernel refused to modify a packet: report this as a bug.'],
  no_memory: ['warn', 'The kernel has no memory for fragments or statistics; connections continue without them.'],
  no_room: ['bad', 'Refused, because the flow table had no record to evict: raise :max-connections.'],
  source_limited: ['warn', 'A client exceeds the per-source limit of :rate-limits.'],
  target_limited: ['warn', 'New connections to a target exceed :rate-limits.'],
  ended: [null, 'Segments of connections that were deleted or reset on purpose. Both ends get an RST.'],
  own_client: ['warn', 'No target can answer these clients: they are the only target themselves, or use a loopback address.'],
  loopback: ['warn', 'Packets from the network with a loopback address: they are forged.'],
  protected: ['warn', 'Hosts tried to reach targets directly, bypassing the listeners.'],
  reply_no_neighbour: [null, 'The kernel is resolving the MAC address of the next hop towards the client.'],
  flow_no_memory: [null, 'Always 0, because the flow table is preallocated.'],
  promoted: [null, 'Connections taken over from a peer: normal after a failover.'],
  redirect_lost: ['warn', 'A NIC did not accept frames: its queue is full, or it refuses them. Check its ring sizes.'],
  other_station: [null, 'Frames for another host’s MAC address, seen through promiscuous mode or flooding. Passed on unchanged.'],
  reply_by_stack: [null, 'Replies with IP options, VLAN tags or no direct path. The kernel forwards them, which is slower.'],
  syn_answered: [null, 'New connections to a proxy with SNI routes. Far more of these than hellos indicate a SYN flood.'],
  hello_taken: [null, 'Packets of connections that are waiting for their target. A few per connection are normal.'],
  hello_dropped: [null, 'Early or damaged packets of connections that were waiting for their target. The client retransmits them.'],
  denied: [null, 'New connections blocked by :allow or :deny.'],
  target_full: ['warn', 'New connections found no target below its :max-connections: raise it, or add a target.'],
  syn_refused: ['warn', 'Targets refused new connections, which then went to others: see which target is down.'],
  retried: ['warn', 'New connections were retried on another target after a refusal or timeout, as :retries allows.'],
  hello_rejected: [null, 'Clients sent no readable hello in time, and were reset because of :when-no-name :reject.'],
  connection_unknown: ['warn', 'Packets of unknown connections to a proxy with SNI routes. The clients were reset.'],
  target_silent: ['bad', 'Hellos were read, but no target answered in time: see the health of the routes’ targets.'],
  no_source_port: ['bad', 'All source ports to a target are in use: add an address to :source-addresses.'],
  unroutable: ['bad', 'In full NAT or direct server return, the data path has no usable route to the target or client.'],
  too_big: [null, 'Packets in full NAT or direct server return that exceed the path MTU. The senders got an ICMP error.'],
  ttl_expired: [null, 'Packets in full NAT or direct server return whose TTL expired here. The senders got an ICMP error.'],
  header_pending: [null, 'Packets that would have reached the target before the PROXY header, or opened a connection without it. They are retransmitted.'],
  flow_pending: [null, 'Packets whose connection was just being stored or moved. They are retransmitted.'],
  syn_challenged: ['warn', 'During a SYN flood, clients must prove their address before they get a source port. Real clients do so at once.'],
  before_handshake: [null, 'Client packets before the end of the handshake, which could reach an earlier connection with the same source port.'],
};

/** Looks up a reason. An unknown reason counts as bad if its packets are dropped. */
function of(verdict) {
  return REASONS[verdict.reason] ?? [verdict.verdict === 'dropped' ? 'bad' : null, ''];
}

/** The severity while the counter is rising; null if it is harmless. */
export const toneOf = (verdict) => of(verdict)[0];

export const meaningOf = (verdict) => of(verdict)[1];

/** The display text of each verdict. */
export const OUTCOMES = {
  forwarded: 'forwarded anyway',
  passed: 'left to the kernel',
  passed_rewritten: 'forwarded by the kernel',
  dropped: 'dropped',
};
