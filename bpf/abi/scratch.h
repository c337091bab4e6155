/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The state of the packet that is being processed. It is in a per-CPU map, as the BPF stack has only 512 bytes. */
#ifndef WEIR_ABI_SCRATCH_H
#define WEIR_ABI_SCRATCH_H

#include "abi/flow.h"
#include "abi/service.h"
#include "abi/source.h"
#include "abi/target.h"

/* clang-format off */

/*
 * A parsed packet. It stores offsets instead of pointers. With pointers, the BPF verifier would check the rest of the
 * program again for each possible combination of headers.
 */
struct packet {
	struct flow_key key;
	__be32 identification; /* the IP identification, if the packet is a fragment */
	__u32 bytes;	       /* the length of the IP packet, according to its header */
	__u32 interface;       /* the incoming interface; at egress, the outgoing one */
	__u16 network;	       /* offset of the IP header */
	__u16 transport;       /* offset of the transport header */
	__u8 family;
	__u8 flags;	       /* enum packet_flag */
	__u8 tcp_flags;
	__u8 ttl;	       /* the IPv4 TTL or the IPv6 hop limit */
	/* True at the egress hook. Packets there are already routed, and Weir translates only replies. */
	__u8 egress;
	__u8 transport_length; /* the length of the transport header, if parse_any() has read it */
	__u16 gso_size;	       /* with PACKET_GSO: the payload size of each segment */
};
WEIR_ASSERT_SIZE(struct packet, 64);

/* The preferred position of a flow in the flow hash table. It is computed from the client's address and port. */
struct flow_home {
	__u32 bucket;
	__u16 tag;
	__u16 way; /* where in the bucket to look first */
};
WEIR_ASSERT_SIZE(struct flow_home, 8);

/*
 * The input and output of a flow table lookup. The caller fills in the key, and the lookup copies the matching record
 * into this struct.
 */
struct flow_entry {
	struct flow flow;
	/* The flow's addresses, in 16-byte form even for IPv4. */
	struct flow_addresses addresses;
	struct flow_home home;
	__s32 id;	 /* a cached position in the flow table, which lookups try first */
	/*
	 * Lets lookups skip useless searches. This mask has one bit per enum flow_state. If a bit is clear, this client
	 * address and port have no flow in that state.
	 */
	__u16 states;
	__u16 direction; /* the direction of the packet being looked up (enum direction) */
};
WEIR_ASSERT_SIZE(struct flow_entry, 144);

/*
 * How to rewrite a packet's source or destination. The deltas are checksum adjustments, as one's complement sums; see
 * packet/checksum.h.
 */
struct end_rewrite {
	__be32 address[4];
	__be16 port;
	__u16 changes; /* 0 if the address and port stay unchanged; both deltas are then 0 */
	__u32 address_delta;
	__u32 port_delta;
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct end_rewrite, 32);

/* Describes how to rewrite a flow's packets in one direction. */
struct rewrite {
	struct end_rewrite source;
	struct end_rewrite destination;
	struct hop hop;
	__u32 sequence_offset; /* this field and the next four are copied from struct flow */
	__u16 target;
	__u8 scales;
	__u8 mode;
	struct tunnel tunnel;
	__u32 proxy;
	__u32 direction;       /* a value of enum direction */
	/*
	 * The length of the PROXY header that Weir inserted. TCP sequence numbers are shifted by this amount; see
	 * mode/proxy_protocol.h.
	 */
	__u32 header_shift;
};
WEIR_ASSERT_SIZE(struct rewrite, 112);

/* The packet that an ICMP error quotes. */
struct quote {
	struct flow_key key; /* the quoted packet's addresses and ports, with source and destination swapped */
	__u16 network;	     /* offset of the quoted packet's IP header */
	__u16 transport;
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct quote, 48);

/* The result of target selection for a new flow: a target group's Maglev table, and a slot in that table. */
struct choice {
	struct group slice;
	__u32 slot; /* an index in the group's Maglev table */
	__u32 group;
	__u16 is_by_client; /* true if the Maglev slot was chosen by hashing only the client's address */
	__u16 has_turn;	    /* true if the round robin counter chose the slot, see select/pool.h */
	/* A hash of the client, for session persistence; 0 if unused. */
	__u32 client;
};
WEIR_ASSERT_SIZE(struct choice, 24);

struct scratch {
	struct packet packet;
	struct flow_entry entry;
	struct rewrite rewrite;
	/*
	 * The flow's client, state and flags as they were at the lookup, packed into one word (flow/word.h). Another
	 * CPU may have changed the flow since.
	 */
	__u64 word;
	/* The id of the packet's flow. It is NO_FLOW until the flow has completed its handshake. */
	__s32 id;
	union {
		/* If Weir ends up refusing the packet, this field says why (enum reason). */
		__u16 reason;
		/* Why the packet cannot be redirected straight to its next hop (enum reason). Valid in STEP_SEND. */
		__u16 obstacle;
	};
	__u8 may_be_request;	  /* judging by its destination, the packet may come from a client */
	__u8 may_be_reply;	  /* judging by its source port, the packet may come from a target */
	struct service service;	  /* a copy of the listener for which a new flow is being opened */
	struct choice choice;
	/* Space for a second flow table lookup, so that the result of the first lookup is kept. */
	struct flow_entry shadow;
	struct quote quote;
	struct port_choice ports;
};
WEIR_ASSERT_SIZE(struct scratch, 736);

/* clang-format on */

#endif
