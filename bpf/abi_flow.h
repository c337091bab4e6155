/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * A flow: its record, where that stands, and what else is kept of it.
 * A part of abi.h, which has the rules.
 */
#ifndef WEIR_ABI_FLOW_H
#define WEIR_ABI_FLOW_H

/* clang-format off */

enum direction {
	DIRECTION_FORWARD = 0, /* client to target: the destination is rewritten */
	DIRECTION_REPLY = 1,   /* target to client: the source is rewritten */
};

enum flow_state {
	FLOW_NONE = 0,	      /* nobody's record */
	FLOW_SYN_SENT = 1,    /* half-open: the client's SYN was seen */
	FLOW_SYN_RECEIVED = 2, /* half-open: the target's SYN-ACK was seen */
	FLOW_PICKED_UP = 3,   /* half-open: began before this node knew it; a reply that is no RST confirms it */
	FLOW_UDP_NEW = 4,     /* half-open: datagrams of the client */
	FLOW_ESTABLISHED = 5, /* confirmed, see handshake.h */
	FLOW_CLOSING = 6,     /* FIN both ways, RST after the target's FIN, or RST of the target; see flow_close() */
	FLOW_REPLACED = 7,    /* has ended; expiry takes the record away */
	FLOW_UDP_ANSWERED = 8, /* half-open: a datagram of the target was seen */
	FLOW_PICKED_UP_FIN = 9, /* half-open: as FLOW_PICKED_UP, and the client has sent its FIN */
	FLOW_SHADOWED = 10,   /* a peer carries it */
	FLOW_SILENT = 11,     /* nothing came for its timeout; it counts no longer, and is remembered while there is room */
	FLOW_GUEST = 12,      /* confirmed while the table was full: gives way to others like one that is half open, but after those */
	FLOW_GUEST_CLOSING = 13, /* the same, and the target has sent its FIN */
};

/* Bits of flow.flags. */
enum flow_flag {
	FLOW_FIN_CLIENT = 1,
	FLOW_FIN_TARGET = 2,
	FLOW_RESET = 4, /* RST of either; one of the client may be forged and closes nothing */
	FLOW_DELETED = 8, /* an operator ended it */
	FLOW_OVER = 16, /* the target itself ended it: by RST, or it acknowledged the client's FIN after its own */
	FLOW_PROMOTED = 32, /* in EVENT_OPENED alone: a peer carried it until now */
	FLOW_CONTESTED = 64, /* the client's port begins anew, in a record of its own: this flow stays until that is proven */
};

/* What a packet shows of a flow. */
struct flow_key {
	__be32 source[4];
	__be32 destination[4];
	__be16 source_port;
	__be16 destination_port;
	__u8 protocol;
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct flow_key, 40);

/* hop.interface: the number of an interface. Alone, XDP can send there; with either of these, only TC can. */
#define HOP_BY_TC 0x40000000u /* the interface takes no frames of XDP: only a socket buffer leaves by it */
#define HOP_NO_NEIGHBOUR 0x80000000u /* the next hop's MAC is not known: the kernel finds it out, and the next packet asks again */
#define HOP_NUMBER 0x3fffffffu

/* hop.interface: values that are no interface. */
#define HOP_UNRESOLVED 0u /* not asked yet, or the kernel did not say */
#define HOP_LINK 0xfffffffeu /* a link-local target: the interface of its zone, by the kernel's neighbours */
#define HOP_STACK 0xffffffffu /* the kernel's own stack carries it: a local target, a tunnel of the route */

/* Where the next packet goes: what bpf_fib_lookup said, kept because asking costs more than all the rest. */
struct hop {
	__u32 interface;
	__u8 destination_mac[6];
	__u8 source_mac[6];
	__u16 mtu;	  /* of the path, IP bytes, 0: unknown; with HOP_STACK the reason why */
	__u16 generation; /* of settings.generation when it was looked up */
};
WEIR_ASSERT_SIZE(struct hop, 20);

/*
 * The record of a flow, with both directions, which fills a cache line. An address has one word here: of IPv6 the four words are
 * XORed, and the whole addresses stand in the next line. The first eight bytes say whose record it is, see table.h.
 */
struct flow {
	__be32 client;
	__be16 client_port;
	__u8 state; /* enum flow_state */
	__u8 flags; /* enum flow_flag */
	__be32 vip;
	__be16 vip_port;
	__u8 protocol;
	__u8 family;
	__be32 address; /* the target's */
	__be16 port;
	__u16 target;	/* its index in targets and target_counters */
	__u32 seen;	/* last packet, at one second's grain; of a peer's flow when that told of it */
	__u32 created;	/* when it was confirmed, or began. Of a handshake in us: when the SYN came, then how long the target took */
	__u32 acknowledgment; /* host order: what completes the handshake, then takes the client's FIN. UDP: see leaves_target() */
	__u8 proxy[3];	/* the listener that took it, low byte first */
	__u8 owner;	/* the peer that carries it, a number the node gives; 0: this node */
	struct hop hop; /* to the client. The one to the target is that target's own */
	__u16 asked;	/* when the hop was asked for, see hop_moment() */
	__u8 answered;	/* half-open: ANSWERED_UNPROVEN, ANSWERED_ANOTHER */
	__u8 scales;	/* not 0: the flow is spliced, and "acknowledgment" is its offset; see splice.h */
};
WEIR_ASSERT_SIZE(struct flow, 64);

/* flow.answered: packets with the target's address that changed nothing else. */
#define ANSWERED_UNPROVEN 1 /* not proven to be the target's */
#define ANSWERED_ANOTHER 2 /* of another connection of the client's port, one with the target itself */

/* The line behind the record of an IPv6 flow. */
struct flow_addresses {
	__u64 none; /* 0: who looks for a record here finds none */
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__u64 pad;
};
WEIR_ASSERT_SIZE(struct flow_addresses, 64);

/* A record outside the table, with the addresses of either family. */
struct entry {
	struct flow flow;
	struct flow_addresses addresses;
};
WEIR_ASSERT_SIZE(struct entry, 128);

/* What becomes of a flow's packets in one direction. */
struct rewrite {
	__be32 address[4];
	__u16 address_delta; /* one's complement sum: new address - old address */
	__be16 port;
	__u16 target;
	__u8 direction; /* enum direction */
	__u8 scales;	/* not 0: the flow is spliced */
	struct hop hop;
	__u32 offset;
};
WEIR_ASSERT_SIZE(struct rewrite, 48);

#define FLOW_WAYS 30

/*
 * A bucket has so many ways, each with room for a record. An IPv6 flow takes two ways, the first of which is even. What is known of the
 * ways stands before them: nearly always in the same page of memory as the record that is wanted, which saves a look for that page.
 */
struct flow_bucket {
	__u16 tag[FLOW_WAYS]; /* of the client's port; 0: free */
	__u16 turns;  /* the highest turn that was given */
	__u8 changes; /* how often a record was put here */
	__u8 spilled; /* not 0: some have found no place here, and stand in the next bucket */
	__u16 turn[FLOW_WAYS]; /* the lowest gives way first, see bucket_turn() */
	struct bpf_spin_lock lock;
	struct flow flows[FLOW_WAYS];
	__u64 apart[8]; /* with an even number of lines, the first ones of all buckets would compete for places in the caches */
};
WEIR_ASSERT_SIZE(struct flow_bucket, 2112);

/* Packets and bytes of a flow by enum direction, kept only when settings asks for it. */
struct flow_totals {
	__u64 packets[2];
	__u64 bytes[2];
};
WEIR_ASSERT_SIZE(struct flow_totals, 32);

/* The first fragment leaves its ports for the rest. */
struct fragment_key {
	__be32 source[4];
	__be32 destination[4];
	__be32 identification;
	__u8 protocol;
	__u8 family;
	__u8 pad[2];
};
WEIR_ASSERT_SIZE(struct fragment_key, 40);

struct fragment {
	__be16 source_port;
	__be16 destination_port;
	__u32 seen;
};
WEIR_ASSERT_SIZE(struct fragment, 8);

/* The packet that an ICMP error quotes. */
struct quote {
	struct flow_key key; /* its addresses and ports read backwards */
	__u16 network; /* offsets of its headers */
	__u16 transport;
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct quote, 48);

/* Per CPU: room for what a flow needs beside the 512 bytes of stack. */
struct scratch {
	struct entry entry;
	struct entry shadowed; /* what a peer says, while entry is asked whether its client has begun anew */
	struct rewrite rewrite;
	__s32 place; /* of the confirmed flow that the packet belongs to; -1: it does not */
	__u32 egress; /* for weir_hello: the hook that has jumped there */
	__s64 room;  /* for the record of a flow that begins, see room_find() */
	__u64 word;  /* the first word of that flow's record, which this packet confirms; 0: it does not */
	struct quote quote;
};
WEIR_ASSERT_SIZE(struct scratch, 376);

/* clang-format on */

#endif
