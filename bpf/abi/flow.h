/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The flow table: records, buckets, and related per-flow data. See abi.h for the layout rules. */
#ifndef WEIR_ABI_FLOW_H
#define WEIR_ABI_FLOW_H

#include "abi/base.h"

/* clang-format off */

enum direction {
	DIRECTION_FORWARD = 0, /* from the client to the target */
	DIRECTION_REPLY = 1,   /* from the target to the client */
};

/*
 * The life cycle of a flow (see flow/state.h). "Half open" and "confirmed" are groups of these states. A TCP flow, for
 * example, is half open during its handshake and confirmed afterwards.
 */
enum flow_state {
	FLOW_NONE = 0,		 /* the record is free */
	FLOW_SYN_SENT = 1,	 /* half open: the client's SYN was seen */
	FLOW_SYN_RECEIVED = 2,	 /* half open: the target's SYN-ACK was seen */
	FLOW_PICKED_UP = 3,	 /* half open: the connection was first seen mid-stream, without a SYN */
	FLOW_UDP_NEW = 4,	 /* half open: only the client has sent datagrams */
	FLOW_ESTABLISHED = 5,	 /* confirmed (for example by a TCP handshake), and neither closed nor timed out */
	FLOW_CLOSING = 6,	 /* closed by both ends, or reset by the target */
	FLOW_REPLACED = 7,	 /* the flow has ended, and the expiry timer will free its record */
	FLOW_UDP_ANSWERED = 8,	 /* half open: the target has sent a datagram */
	FLOW_PICKED_UP_FIN = 9,	 /* the connection was first seen mid-stream, and the client has sent a FIN */
	FLOW_SHADOWED = 10,	 /* a replica of a flow that a peer owns */
	/* The flow was established, but has exceeded its idle timeout. Weir keeps it while the flow table has room. */
	FLOW_SILENT = 11,
	/* A connection that was accepted while the flow table was full. It works normally, but may be evicted. */
	FLOW_GUEST = 12,
	/* Like FLOW_GUEST above, but the target has sent a FIN. */
	FLOW_GUEST_CLOSING = 13,
	/*
	 * A UDP flow of a listener that balances each datagram separately (:per-datagram). The record is only used to
	 * translate the target's replies. It never becomes FLOW_ESTABLISHED.
	 */
	FLOW_PER_DATAGRAM = 14,
};

/* Bits of flow.flags. */
enum flow_flag {
	FLOW_FIN_CLIENT = 1,
	FLOW_FIN_TARGET = 2,
	FLOW_RESET = 4,		    /* either end has sent an RST */
	FLOW_DELETED = 8,	    /* Weir has ended the flow, for example at an operator's request */
	FLOW_CLOSED_BY_TARGET = 16, /* the target has finished closing: it sent an RST, or its FIN and final ACK */
	/*
	 * This node has seen no packet since it took the flow over from a peer, or since a peer reported a later packet.
	 * The flow is exempt from :on-idle :reset, because the peer may still be forwarding its traffic.
	 *
	 * User space also reads this flag in EVENT_OPENED, to tell a takeover from a new connection.
	 */
	FLOW_PROMOTED = 32,
	/*
	 * The client is reconnecting from the same source port. A separate, half-open flow record tracks the new
	 * connection.
	 */
	FLOW_REOPENING = 64,
	FLOW_TIMED_OUT = 128, /* set with FLOW_DELETED if the connection was reset for being idle (:on-idle :reset) */
};

/* The FIN and RST flags of a TCP flow. Peers exchange these bits, so their values must not change. */
#define FLOW_CLOSE_FLAGS (FLOW_FIN_CLIENT | FLOW_FIN_TARGET | FLOW_RESET | FLOW_CLOSED_BY_TARGET)

/* How a flow is forwarded, see mode/mode.h. A flow keeps the mode that it began with. */
enum flow_mode {
	MODE_NAT = 0,
	MODE_FULL_NAT = 1, /* both the destination and the source are translated */
	MODE_DSR = 2,	   /* nothing is translated, and the target answers the client directly */

	/* The remaining values are flags that are ORed with one of the modes above. */
	MODE_CROSS_FAMILY = 4,	 /* the client uses IPv4 and the target IPv6, or vice versa; needs MODE_FULL_NAT */
	MODE_PROXY_V1 = 8,	 /* the target first receives a PROXY protocol header */
	MODE_PROXY_V2 = 16,
	MODE_NO_TIMESTAMPS = 32, /* the timestamp option is removed from the SYN, see mode/source_port.h */
	/*
	 * Full NAT uses this host's own address as the source. No peer can take such a flow over, because the target
	 * would keep sending its replies to this host.
	 */
	MODE_HOST_SOURCE = 64,
	/* SYN proxy: this host completed the client's handshake itself, and connected to a target afterwards. */
	MODE_SPLICED = 128,
};

/* The addresses, ports and protocol of a packet. */
struct flow_key {
	__be32 source[4];
	__be32 destination[4];
	__be16 source_port;
	__be16 destination_port;
	__u8 protocol;
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct flow_key, 40);

/* How a packet is encapsulated for its target in MODE_DSR, see packet/tunnel.h. All zeros: no tunnel. */
struct tunnel {
	__u16 port;  /* the UDP port for Generic UDP Encapsulation (GUE), in host byte order; 0 for IP in IP */
	__u8 family; /* the address family of the outer IP header, which is also the target's family */
	/*
	 * The outer source address, as an index in the map "sources". 0 selects the source address of this host's route
	 * to the target.
	 */
	__u8 source;
};
WEIR_ASSERT_SIZE(struct tunnel, 4);

/*
 * The record of a flow, for both directions. It fills one cache line. Its first eight bytes are read and changed as one
 * 64-bit word, see flow/word.h.
 *
 * The address fields have only 32 bits. For IPv6, each field holds a hash of the address: the XOR of its four words.
 * The full addresses are in the next cache line (struct flow_addresses).
 */
struct flow {
	__be32 client;
	__be16 client_port;
	__u8 state;	/* enum flow_state */
	__u8 flags;	/* enum flow_flag */
	__be32 vip;
	__be16 vip_port;
	__u8 protocol;
	__u8 family;
	__be32 address; /* the target's address */
	__be16 port;	/* the target's port */
	__u16 target;	/* the target's index in the maps "targets" and "target_counters" */
	/*
	 * When the flow's last packet passed, updated once a second. For a replica of a peer's flow (FLOW_SHADOWED),
	 * this is the time when the peer last reported the flow.
	 */
	__u32 seen;
	/* When the flow started. Updated when the TCP handshake completes or a PROXY header is sent. */
	__u32 created;
	union {
		__u32 acknowledgment;  /* TCP in FLOW_SYN_RECEIVED: the ACK number that completes the handshake */
		__u32 fin_acknowledgment; /* the ACK number that acknowledges the client's FIN */
		/*
		 * For a SYN-proxied flow (MODE_SPLICED), the offset added to the target's sequence numbers; see
		 * mode/splice.h.
		 */
		__u32 sequence_offset;
		/* UDP only: the time of the last check that the flow's target is still usable. */
		__u32 target_checked;
		__u32 udp_timeout;     /* the idle timeout of a half-open UDP flow; 0: use the global timeout */
		/* In FLOW_SYN_SENT: how many retries are left, and which targets were tried. See flow/retry.h. */
		__u32 retries;
	};
	__u8 proxy[3];	  /* the proxy's ID, low byte first */
	union {
		/* The peer that owns this flow, as an index in the map "shadow_owners". Valid in FLOW_SHADOWED. */
		__u8 owner;
		/* TCP keepalive state; see flow/probe.h. */
		__u8 probes;
	};
	union {
		/*
		 * Selects the cached next hop to the client. It is a key in the map "client_hops"; see
		 * output/next_hop.h.
		 */
		__u64 client_hop;
		struct tunnel tunnel; /* used only with MODE_DSR */
	};
	union {
		/*
		 * The flow's packet and byte counters, packed into one word; see flow/totals.h.
		 *
		 * During a PROXY protocol handshake, the upper 32 bits hold the client's sequence number instead; see
		 * first_sequence().
		 */
		__u64 recent_totals;
		/* In FLOW_SYN_SENT, the time of the client's SYN in microseconds, or 0 if it was not measured. */
		__u32 syn_time;
		/* In FLOW_SYN_RECEIVED, the time from SYN to SYN-ACK in microseconds, or 0 if it was not measured. */
		__u32 handshake;
	};
	__be16 source_port; /* MODE_FULL_NAT: the port that replaces client_port; 0 in other modes */
	/*
	 * The source address of the flow's packets to the target, by forwarding mode:
	 * - Full NAT: an index in the map "sources", or SOURCE_VIP to use the VIP.
	 * - Plain NAT: always 0.
	 * - Direct server return: always SOURCE_VIP; mode/dsr.h explains why.
	 */
	__u8 source;
	__u8 mode;	    /* enum flow_mode */
	__u16 hop_checked;  /* when client_hop was looked up, in units of 32 jiffies */
	/*
	 * Flags with two uses:
	 * - During the handshake: what the client and the target have sent so far (ANSWERED_* below).
	 * - Afterwards: the state of the defense against forged PROXY headers (GUARD_* in mode/proxy_guard.h).
	 */
	__u8 answered;
	/*
	 * The TCP window scales of a SYN-proxied flow (MODE_SPLICED), encoded as mode/splice.h describes. The value is
	 * nonzero for SYN-proxied flows, and 0 for all others.
	 */
	__u8 scales;
};
WEIR_ASSERT_SIZE(struct flow, 64);
_Static_assert(__builtin_offsetof(struct flow, family) == __builtin_offsetof(struct flow, vip) + 7 &&
		       __builtin_offsetof(struct flow, target) == __builtin_offsetof(struct flow, address) + 6,
	       "lookups and StoredFlow.java read the VIP's fields and the target's fields as one word each");

/*
 * Bits of flow.answered. They record what happened during the handshake. If the handshake times out and no bit is set,
 * the timeout counts as a failure of the target.
 */

/*
 * Weir cannot tell whether the target has answered. There are two causes:
 * - The flow uses direct server return, so replies bypass Weir.
 * - A reply arrived on an unexpected interface, so it may be forged.
 */
#define ANSWERED_UNPROVEN 1
/*
 * Set if the client already has a direct connection (without a VIP) to this target, from the same port. The target
 * could not tell the two connections apart, so the flow needs another target. Weir tries to switch when the client
 * retransmits its SYN. See flow/direct.h.
 */
#define ANSWERED_DIRECT 2
/* The client has sent one RST during a full NAT handshake; see full_nat_outlives_reset(). */
#define ANSWERED_RESET 4
#define ANSWERED_HEADER 8   /* the handshake is complete, and the PROXY header was sent */
#define ANSWERED_REFUSED 16 /* the target has refused the SYN, so a retransmitted SYN goes to another target */
#define ANSWERED_DELIVERED 32 /* SNI routing: the target has acknowledged the PROXY header */
/*
 * A NAT or full NAT flow with ANSWERED_UNPROVEN stays half-open until the idle timeout. These two bits follow its
 * connection instead; see flow/unproven.h. Older versions do not set them, so a flow without them counts as open.
 */
#define ANSWERED_AWAITS_ACK 64 /* the client has not answered the SYN-ACK yet */
#define ANSWERED_CLOSING 128   /* the client has sent a FIN, or either end an RST */

/* Bits of flow.probes. */
#define PROBES_LEFT 3	       /* a mask for the number of keepalive probes that may still be sent */
#define PROBE_SECOND_ARMED 32  /* the wait for the second series has begun */
#define PROBE_SECOND_SERIES 64 /* a second series of probes will follow, after a long idle time */
#define PROBE_INHERITED 128    /* the flow was taken over from a peer, or picked up mid-stream in a cluster */

/* The full addresses of a flow that has an IPv6 address. They are stored in the cache line after the flow's record. */
struct flow_addresses {
	/* Always 0, so that lookups see this cache line as an unused flow record (FLOW_NONE) and skip it. */
	__u64 none;
	__be32 client[4];
	__be32 vip[4];
	__be32 target[4];
	__u64 pad;
};
WEIR_ASSERT_SIZE(struct flow_addresses, 64);

#define FLOW_WAYS 30

/*
 * A hash bucket of the flow table, with room for 30 records. An IPv6 flow takes two adjacent records, starting at an
 * even index.
 */
struct flow_bucket {
	/* Lookups read tag[] and then flows[]. Keeping both arrays in one struct usually saves a TLB miss. */
	__u16 tag[FLOW_WAYS];	    /* a hash of the client's address and port, or a TAG_* value; 0 if unused */
	__u16 lru_clock;	    /* a logical clock that provides the values for lru_stamp */
	__u8 inserts;		    /* counts insertions, so that a CPU can detect a concurrent insertion */
	__u8 overflowed;	    /* nonzero if some flows did not fit here and were stored in the next bucket */
	__u16 lru_stamp[FLOW_WAYS]; /* the record with the lowest stamp is evicted first, see flow/eviction.h */
	struct bpf_spin_lock lock;
	struct flow flows[FLOW_WAYS];
	/*
	 * Avoids conflict misses in the CPU cache. Addresses that are a large power of two apart compete for the same
	 * cache sets, and an unpadded bucket would be exactly 2 KiB long.
	 */
	__u64 pad[8];
};
WEIR_ASSERT_SIZE(struct flow_bucket, 2112);

/* Packets and bytes of a flow, by enum direction. */
struct flow_totals {
	__u64 packets[2];
	__u64 bytes[2];
};
WEIR_ASSERT_SIZE(struct flow_totals, 32);

/* A TCP connection that a client has made to a target's own address instead of a VIP; see flow/direct.h. */
struct direct_connection {
	__u32 seen;
	__u32 syn_acknowledgment; /* the ACK number that acknowledges the client's SYN */
	__u32 is_closing;	  /* the client has sent its FIN */
};
WEIR_ASSERT_SIZE(struct direct_connection, 12);

/* Identifies a health check's connection by its local port and the target's port, see output/check.h. */
struct check_key {
	__be16 own_port;
	__be16 port;
};
WEIR_ASSERT_SIZE(struct check_key, 4);

struct check {
	__be32 vip[4];
	__be32 target[4];
	/* The health check's source address inside the tunnel. Used only if the inner and outer IP versions differ. */
	__be32 client[4];
	struct tunnel tunnel;
	__u32 family; /* the VIP's address family */
	/* User space writes the fields above, and the BPF programs write the fields below. */
	__be32 source[4]; /* the source address of the health check's socket */
	__be32 sequence;  /* the sequence number of the health check's SYN */
	__u16 has_begun;  /* the SYN has been sent */
	__u16 has_ended;  /* this entry is stale: another connection has reused the health check's port */
};
WEIR_ASSERT_SIZE(struct check, 80);

/*
 * Identifies a fragmented datagram. Only the first fragment contains the ports, so the ports are stored under this key
 * for the later fragments.
 */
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

/* clang-format on */

#endif
