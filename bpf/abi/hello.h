/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The structs for routing by TLS server name: the routes, the connections that wait for a target, and the counters of
 * their outcomes. See abi.h for the layout rules.
 */
#ifndef WEIR_ABI_HELLO_H
#define WEIR_ABI_HELLO_H

#include "abi/flow.h"
#include "abi/service.h"

/* clang-format off */

#define NAME_ROOM 256

struct sni_key {
	__u32 proxy;
	__u32 pad;
	__u8 name[NAME_ROOM]; /* lowercase ASCII, no trailing dot, padded with zeros; the first label may be "*" */
};
WEIR_ASSERT_SIZE(struct sni_key, 264);

/* The result of parsing a connection's first bytes as a TLS ClientHello. */
enum hello_outcome {
	HELLO_ROUTED = 0,	/* a route matches the server name */
	HELLO_UNKNOWN_NAME = 1, /* no route matches the server name */
	HELLO_NO_NAME = 2,
	/* The next four outcomes reset the connection if the listener has :when-no-name :reject. */
	HELLO_UNREADABLE = 3,	/* the ClientHello is malformed, or its server name lies beyond the buffer */
	HELLO_NOT_TLS = 4,
	HELLO_SILENT = 5,	/* the client sent no data before the timeout or before its FIN */
	HELLO_INCOMPLETE = 6,	/* the client sent some bytes, but the server name never arrived */
	/*
	 * The connection ended before the server name arrived. There are three causes:
	 * - The client sent an RST.
	 * - The client reconnected from the same port.
	 * - Weir repeatedly failed to run the connection's timeout handler, and gave up; see sni/tick.h.
	 */
	HELLO_ABANDONED = 7,
	HELLO_EVICTED = 8,	/* a newer connection took the table entry before the server name arrived */
	HELLO_OUTCOMES = 9,
};

/* How often each enum hello_outcome has occurred, per proxy and CPU. */
struct hello_counts {
	__u64 outcomes[HELLO_OUTCOMES];
};
WEIR_ASSERT_SIZE(struct hello_counts, 72);

/* The global state of SNI routing. User space writes only "key" and "interface". */
struct hello_state {
	__u64 key[2];	 /* the secret for SYN cookies */
	__u32 interface; /* the ifindex of the veth that drives the SNI timer (see sni/tick.h); 0: none */
	__u32 ticked;	 /* when the waiting connections were last scanned for timeouts, in jiffies */
	__u32 cursor;	 /* the next bucket (struct hello_set) of the connection table to scan for timeouts */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct hello_state, 32);

#define ARRIVAL_TAGS 3

/* The addresses, interface, VLAN tags and MACs that a client's packets arrive with. */
struct arrival {
	struct flow_key key;
	__u32 interface;
	__u32 tags[ARRIVAL_TAGS]; /* the VLAN tags in wire format, the outermost first; 0: no tag */
	__u8 macs[12];
	__u8 family;
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct arrival, 72);

/* The header fields of a TCP segment, in host byte order. */
struct segment {
	__u32 sequence;
	__u32 acknowledgment;
	__u32 length; /* the payload length */
	/*
	 * Where the payload starts. For a received segment, this is an offset in the packet. For a segment to send, it
	 * is an offset in the buffer hello.bytes.
	 */
	__u32 from;
	__u16 window;
	__u8 flags;
	__u8 sack;    /* the SACK-permitted option; sack, mss and scale are valid only for a SYN */
	__u16 mss;
	__u16 scale;
};
WEIR_ASSERT_SIZE(struct segment, 24);

/* The state of the incremental ClientHello parser, see sni/client_hello.h. */
struct hello_reader {
	__u32 left;   /* bytes left in the enclosing TLS structure, after the current field */
	__u32 value;  /* the current TLS field as an integer, built from the bytes read so far */
	__u16 at;     /* the offset of the next byte to read */
	__u16 start;  /* the offset of the first byte after the client's PROXY header; 0 if there is no such header */
	__u16 record; /* bytes left in the current TLS record */
	__u16 skip;   /* bytes to skip before the next field */
	__u8 header;  /* how many bytes of the current TLS record's header have been read */
	__u8 field;
	__u8 wanted;  /* bytes left in the current field */
	__u8 name_length;
	__u8 first_label; /* the length of the name's first label; 0: the name has only one label */
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct hello_reader, 24);

/* A range of buffered bytes, as offsets in the client's stream. */
struct span {
	__u16 from;
	__u16 to;
};
WEIR_ASSERT_SIZE(struct span, 4);

#define HELLO_ROOM 17408 /* the buffer size: the largest TLS record, plus 1 KB for PROXY and record headers */
/*
 * The size limit for one copy to or from hello.bytes. The BPF verifier assumes the worst case: a full-size copy that
 * starts at the last offset. So hello.bytes ends with this many spare bytes.
 */
#define HELLO_PART 1464
#define HELLO_SPANS 8
#define HELLO_WAYS 16
#define HELLO_EVICTED_NOTES 128
#define HELLO_EXACT_MSS 64

/*
 * Holds a connection's TLS ClientHello until Weir has chosen a target; see sni/bind.h.
 *
 * If this struct changes between Weir versions, the upgrade copies its fields by name and sets new fields to 0.
 */
struct hello {
	struct arrival arrival;
	__u64 route;   /* the hash of the SNI route, see route_hash(); 0: no route matches the name */
	__u32 hash;    /* the hash of the connection's addresses and ports */
	__u32 proxy;
	__u32 first;   /* the sequence number of the client's first byte */
	__u32 cookie;
	__u32 timeout; /* how long to wait for the client's first byte, in jiffies */
	__u32 since;   /* when the connection entered its current stage (enum stage) */
	__u32 due;     /* when the connection's timer expires */
	__u32 woken;   /* when sni/tick.h last tried to run this connection's timeout handler */
	__u16 window;  /* the client's latest TCP window */
	__u16 client_mss;
	__u16 replay_mss;
	/*
	 * How many of the client's bytes Weir has acknowledged. The client will not resend these bytes, so Weir must
	 * deliver them to the target.
	 */
	__u16 owed;
	__u16 fin;	       /* the stream offset of the client's FIN, plus 1; 0: no FIN yet */
	/* If this connection replaces an older flow, that flow's target index plus 1. Otherwise 0. */
	__u16 earlier_target;
	__u8 way;
	__u8 stage;
	/*
	 * The ClientHello parser's result (enum hello_outcome). The parser knows nothing about routes, so here
	 * HELLO_ROUTED means only that a server name was found.
	 */
	__u8 outcome;
	__u8 tries;    /* the number of transmissions to the target in the current stage */
	/*
	 * How often the timer has tried to wake this connection. A wakeup is an injected packet, so it can get lost;
	 * see sni/tick.h.
	 */
	__u8 wakeups;
	__u8 closed;   /* the FINs seen so far: FLOW_FIN_CLIENT, FLOW_FIN_TARGET, or both */
	__u8 reset;    /* true if the client was sent an RST; the RST is repeated if the client keeps sending */
	__u8 pad[5];
	struct hello_reader reader;
	struct span spans[HELLO_SPANS]; /* the buffered ranges: first the in-order data, then any out-of-order data */
	__u8 name[2 * NAME_ROOM];
	__u8 bytes[HELLO_ROOM + HELLO_PART];
};
WEIR_ASSERT_SIZE(struct hello, 19576);

/* One bucket ("set") of the hash table that holds the connections waiting for a target, see sni/hello_table.h. */
struct hello_set {
	__u32 lock;
	__u16 waiting;			    /* bit n is set if entry n holds a connection that waits for a target */
	__u16 opened;			    /* counts the connections that have been added to this bucket */
	__u16 opened_as[HELLO_WAYS];	    /* each entry's serial number, which is used to find the oldest entry */
	__u32 hash[HELLO_WAYS];
	/*
	 * Identifies the connections that were evicted from this bucket, by SYN cookie. An evicted connection has lost
	 * its buffered data, so Weir must reset it.
	 */
	__u32 evicted[HELLO_EVICTED_NOTES];
	/* Caches each client's exact MSS, because a SYN cookie has room only for a rounded value. */
	__u64 exact_mss[HELLO_EXACT_MSS];
};
WEIR_ASSERT_SIZE(struct hello_set, 1128);

/* The TCP options that a proxy has learned from its targets' SYN-ACKs, see sni/offer.h. */
struct target_options {
	/*
	 * The smallest MSS that the proxy's targets have announced, or 0 if none is known. Weir offers clients no more
	 * than this. learn_mss() explains which announcements count.
	 */
	__u32 mss;
	__u32 mss_seen;	   /* when a target last announced this MSS */
	__u32 mss_lowered; /* when the field "mss" last decreased, in jiffies */
	__u32 declines_sack;
	/* The last time that a target refused SACK. Weir stops offering SACK for a day afterwards. */
	__u32 sack_seen;
};
WEIR_ASSERT_SIZE(struct target_options, 20);

/* Extra per-CPU working memory for SNI routing (sni/bind.h). */
struct hello_scratch {
	struct sni_key name;
	struct arrival arrival;
	struct segment in;  /* the segment that has arrived */
	struct segment out; /* the segment to send */
	struct route route;
	__u32 hash;	    /* the connection's hash, which selects its bucket (struct hello_set) */
	__u32 way;
	__u32 proxy;	    /* the ID of the listener's proxy; set for packets from a client */
	__u32 flags;	    /* enum service_flag */
	__u32 timeout;	    /* how long to wait for the ClientHello (:hello-timeout-ms), in jiffies */
	__u32 transport;    /* the offset of the TCP header in the received packet */
	__u32 reason;	    /* why the packet is answered or dropped (enum reason), for the counters */
	__u8 is_locked;	    /* true while this CPU holds the lock of the connection's struct hello_set */
	__u8 made_syn;	    /* the packet has been rewritten into the SYN for the target */
	__u8 has_route;	    /* true if an SNI route has matched; the field "route" then holds it */
	/* True if Weir offered the client a larger MSS than the target accepts. report_mss() corrects that. */
	__u8 reports_mss;
};
WEIR_ASSERT_SIZE(struct hello_scratch, 424);

/* clang-format on */

#endif
