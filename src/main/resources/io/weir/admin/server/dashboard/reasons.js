// What each reason of the data path means and what to do, and how bad it is while it counts up: [tone, words].

export const REASONS = {
  not_ip: [null, 'Other protocols than IP. Left alone.'],
  not_service: [null, 'Not for a listener. For a service of yours: check its address, port and protocols.'],
  protocol: [null, 'Neither TCP, UDP nor ICMP. Left alone.'],
  truncated: [null, 'Malformed packets. Left alone.'],
  extension_header: [null, 'IPv6 headers that hide the ports. Left alone.'],
  fragment_unknown: [null, 'Later fragments without their first. In numbers: first fragments take another way.'],
  fragment_early: [null, 'Later fragments that came before their first and waited for it: the network changes the order of packets.'],
  icmp_unmatched: [null, 'ICMP errors about no connection of ours. Left alone.'],
  not_unicast: [null, 'Broadcasts and multicasts. Left to the hosts they are for.'],
  no_flow: [null, 'Packets of no connection. Left alone.'],
  local_target: [null, 'The target is this host: the kernel carries it, slower.'],
  no_neighbour: [null, 'The kernel asks for the target’s MAC. If it goes on: the target does not answer ARP or neighbour discovery.'],
  no_route: ['bad', 'This host has no route to a target, or one that refuses.'],
  forwarding_off: ['bad', 'Forwarding was switched off on the interface: switch it on with sysctl.'],
  not_redirectable: [null, 'The route to the target has a tunnel of its own: the kernel carries these, slower.'],
  mtu_exceeded: [null, 'Larger than the path to the target; the kernel answers or fragments. Harmless unless it is many.'],
  ttl_exceeded: [null, 'A traceroute, or a routing loop.'],
  reply_mtu_exceeded: [null, 'Larger than the path to the client; the kernel answers. Harmless unless it is many.'],
  reply_ttl_exceeded: [null, 'A traceroute, or a routing loop behind the targets.'],
  ip_options: [null, 'IP options: the kernel carries these, slower.'],
  vlan: [null, 'Tagged packets: the kernel carries these, slower.'],
  link_local: [null, 'To a link-local target: the kernel carries these, slower.'],
  picked_up: [null, 'Connections that began elsewhere were adopted: normal after a failover or a longer stop.'],
  table_full: ['warn', 'The flow table is full, so the records of new connections can be evicted: raise :max-connections, or shorten the timeouts. UDP may use half of the table.'],
  half_open_evicted: ['warn', 'A flood, or more handshakes at once than the flow table has room for.'],
  reply_unproven: ['warn', 'Replies come in by an interface that the route to the target does not name: make the way back the same.'],
  no_target: ['bad', 'Every weight of the group is zero, or the target is gone: see the reasons of the weights.'],
  rejected: ['bad', 'No target can take these connections, and their clients were told: see the reasons of the weights.'],
  no_target_of_family: ['bad', 'Clients of a family (IPv4 or IPv6) that the group has no target of: add one.'],
  reply_taken: ['bad', 'One client port towards two listeners, and no target free for the second; served when the other connection ends.'],
  link_unreachable: ['bad', 'A link-local target’s interface is gone, or takes no such packets.'],
  rewrite_failed: ['bad', 'The kernel refused to change a packet: report it.'],
  no_memory: ['warn', 'The kernel has no memory for fragments or statistics; connections go on without them.'],
  no_room: ['bad', 'Refused, because the flow table had no record to evict: raise :max-connections.'],
  source_limited: ['warn', 'A client opens more connections than :rate-limits allow one source.'],
  target_limited: ['warn', 'More connections come for a target than :rate-limits allow.'],
  ended: [null, 'Segments of connections that were deleted or reset on purpose. Both ends get an RST.'],
  own_client: ['warn', 'No target can answer these clients: they are the only target, or speak from a loopback address.'],
  loopback: ['warn', 'Packets from the network with a loopback address: they are forged.'],
  protected: ['warn', 'Hosts tried to reach targets past the listeners.'],
  reply_no_neighbour: [null, 'The kernel asks for the next hop’s MAC towards the client.'],
  flow_no_memory: [null, 'Always 0: the flow table has all its memory from the start.'],
  promoted: [null, 'Connections that a peer carried go on here: normal after a failover.'],
  redirect_lost: ['warn', 'A card did not take frames: its queue is full, or it refuses them. See its ring sizes.'],
  other_station: [null, 'Frames for another host’s MAC, on a card or switch that shows them all. Left alone.'],
  reply_by_stack: [null, 'Replies with IP options, tags or no free way: the kernel carries these, slower.'],
  syn_answered: [null, 'Connections to a proxy with SNI routes begin. Far more than hellos: a flood.'],
  hello_taken: [null, 'Packets of connections that wait for their target: a few for each.'],
  hello_dropped: [null, 'Packets that came too early or damaged while their connection waited for its target. They are sent again.'],
  denied: [null, 'New connections of clients that :allow or :deny keep out.'],
  target_full: ['warn', 'New connections found no target below its :max-connections: raise it, or add a target.'],
  syn_refused: ['warn', 'Targets refused new connections, which then went to others: see which target is down.'],
  retried: ['warn', 'New connections went to another target after a refusal or silence, as :retries allows.'],
  hello_rejected: [null, 'Clients sent no readable hello in time, and were reset as :when-no-name :reject says.'],
  connection_unknown: ['warn', 'Packets to a proxy with SNI routes, of connections that this node does not know. Their clients were told.'],
  target_silent: ['bad', 'Hellos were read, but no target answered in time: see the health of the routes’ targets.'],
  no_source_port: ['bad', 'All source ports to a target are in use: add an address to :source-addresses.'],
  unroutable: ['bad', 'Packets in full NAT or with direct return without a route to their target or client that the data path can use.'],
  too_big: [null, 'Packets in full NAT or with direct return that exceed the path’s MTU. Their senders were told.'],
  ttl_expired: [null, 'Packets in full NAT or with direct return whose TTL ran out here. Their senders were told.'],
  header_pending: [null, 'Packets that would have reached the target before the PROXY header, or opened a connection without it. They are sent again.'],
  flow_pending: [null, 'Packets whose connection was just being stored or moved. They are sent again.'],
  syn_challenged: ['warn', 'SYNs during a flood that had to prove their address before they got a source port. Real clients do so at once.'],
  before_handshake: [null, 'Clients’ packets before the handshake, which could reach an earlier connection of their source port.'],
};

/** Of a reason that is newer than this page: what is dropped is trouble. */
function of(verdict) {
  return REASONS[verdict.reason] ?? [verdict.verdict === 'dropped' ? 'bad' : null, ''];
}

/** How bad it is while it counts up; null: it is not. */
export const toneOf = (verdict) => of(verdict)[0];

export const meaningOf = (verdict) => of(verdict)[1];

/** What became of the packets. */
export const OUTCOMES = {
  forwarded: 'forwarded all the same',
  passed: 'left to the kernel',
  passed_rewritten: 'carried on by the kernel',
  dropped: 'dropped',
};
