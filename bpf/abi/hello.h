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
	__u8 name[NAME_ROOM]; /* ASCII in lower case without a final dot, then zeros; the first label may be "*" */
};
WEIR_ASSERT_SIZE(struct sni_key, 264);

/*
 * The result of reading a connection's first bytes. With the outcomes UNKNOWN_NAME to INCOMPLETE, the connection falls
 * back to the source routes and the default target. With SERVICE_REJECT_UNNAMED, the outcomes UNREADABLE to INCOMPLETE
 * reset the connection instead.
 */
enum hello_outcome {
	HELLO_ROUTED = 0,	/* a route matches the server name */
	HELLO_UNKNOWN_NAME = 1, /* no route matches the server name */
	HELLO_NO_NAME = 2,
	HELLO_UNREADABLE = 3,	/* the ClientHello's lengths are inconsistent, or the name lies beyond HELLO_ROOM */
	HELLO_NOT_TLS = 4,
	HELLO_SILENT = 5,	/* the client sent no data before the timeout or before its FIN */
	HELLO_INCOMPLETE = 6,	/* some bytes came, but not the name */
	HELLO_ABANDONED = 7,	/* the client reset the connection while it was read */
	HELLO_EVICTED = 8,	/* a later connection evicted it while it was being read */
	HELLO_OUTCOMES = 9,
};

/* How often each enum hello_outcome has occurred, per proxy and CPU. */
struct hello_counts {
	__u64 outcomes[HELLO_OUTCOMES];
};
WEIR_ASSERT_SIZE(struct hello_counts, 72);

/*
 * The global state of delayed binding. The node writes the first two fields, and the data path the rest, see
 * sni/tick.h.
 */
struct hello_state {
	__u64 key[2];	 /* the secret for SYN cookies */
	__u32 interface; /* the interface that the periodic tick's packet is sent to; 0: none */
	__u32 ticked;	 /* when the tick last ran */
	__u32 cursor;	 /* the next struct hello_set that the tick checks */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct hello_state, 32);

#define ARRIVAL_TAGS 3

/* The addresses, interface, VLAN tags and MACs that a client's packets arrive with. */
struct arrival {
	struct flow_key key;
	__u32 interface;
	__u32 tags[ARRIVAL_TAGS]; /* in wire format, the outermost first; 0: none */
	__u8 macs[12];
	__u8 family;
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct arrival, 72);

/* A TCP segment, in host order. */
struct segment {
	__u32 sequence;
	__u32 acknowledgment;
	__u32 length; /* the payload length */
	__u32 from;   /* the payload's offset in the received packet, or in the hello that is replayed */
	__u16 window;
	__u8 flags;
	__u8 sack;    /* sack, mss and scale are the options of a SYN */
	__u16 mss;
	__u16 scale;
};
WEIR_ASSERT_SIZE(struct segment, 24);

/* The state of the incremental ClientHello parser, see sni/client_hello.h. */
struct hello_reader {
	__u32 left;   /* bytes after this field in the enclosing vector */
	__u32 value;  /* the value of the current field, as far as it was read */
	__u16 at;     /* the offset of the next byte to read */
	__u16 start;  /* the offset of the first byte after the PROXY header, or 0 */
	__u16 record; /* bytes left in the current TLS record */
	__u16 skip;   /* bytes to skip before the next field */
	__u8 header;  /* bytes already read of the current record's header */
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

#define HELLO_ROOM 17408 /* the largest TLS record, and 1 KB for a PROXY header or more record headers */
#define HELLO_PART 1464	 /* the most bytes copied at once; the verifier requires that much slack at the end of the buffer */
#define HELLO_SPANS 8
#define HELLO_WAYS 16
#define HELLO_EVICTED_NOTES 128
#define HELLO_EXACT_MSS 64

/* A connection that waits for its target, see sni/bind.h. An upgrade copies fields by name, and leaves new ones 0. */
struct hello {
	struct arrival arrival;
	__u64 route;   /* the hash of the SNI route, see route_hash(); 0: no route matches the name */
	__u32 hash;    /* the hash of the connection's addresses and ports */
	__u32 proxy;
	__u32 first;   /* the sequence number of the client's first byte */
	__u32 cookie;
	__u32 timeout; /* jiffies for which the client may be silent */
	__u32 since;   /* when the current stage began */
	__u32 due;     /* when its timer expires */
	__u32 woken;   /* when the tick last injected a segment for the timer */
	__u16 window;  /* the client's latest TCP window */
	__u16 client_mss;
	__u16 replay_mss;
	__u16 owed;	       /* bytes that this host has acknowledged to the client, and so must deliver */
	__u16 fin;	       /* the offset of the client's FIN + 1; 0: none has come */
	__u16 earlier_target;  /* 1 + the target index of an earlier flow with the same addresses and ports */
	__u8 way;
	__u8 stage;
	__u8 outcome;  /* the parser's enum hello_outcome, before the route lookup */
	__u8 tries;    /* transmissions in this stage */
	__u8 wakeups;  /* wakeups by the tick since the timer was set */
	__u8 closed;   /* enum flow_flag: the FINs that have passed before the flow was confirmed */
	__u8 reset;    /* the client was sent an RST, which may have been lost */
	__u8 pad[5];
	struct hello_reader reader;
	struct span spans[HELLO_SPANS]; /* the buffered byte ranges; the first begins at 0, and each other one follows a gap */
	__u8 name[2 * NAME_ROOM];
	__u8 bytes[HELLO_ROOM + HELLO_PART];
};
WEIR_ASSERT_SIZE(struct hello, 19576);

/* One set of the set-associative table of hellos, see sni/hello_table.h. */
struct hello_set {
	__u32 lock;
	__u16 waiting;			    /* a bit for each way whose connection is waiting */
	__u16 opened;			    /* counts the hellos that were opened in this set */
	__u16 opened_as[HELLO_WAYS];	    /* the value of "opened" when each way's hello was opened */
	__u32 hash[HELLO_WAYS];
	__u32 evicted[HELLO_EVICTED_NOTES]; /* see eviction_note() */
	__u64 exact_mss[HELLO_EXACT_MSS];   /* see exact_mss_slot() */
};
WEIR_ASSERT_SIZE(struct hello_set, 1128);

/* The TCP options that a proxy has learned from its targets' SYN-ACKs, see sni/offer.h. */
struct target_options {
	__u32 mss;	   /* the smallest MSS of any target; 0: no target has asked for less than was offered */
	__u32 mss_seen;	   /* when a target last asked for this MSS */
	__u32 mss_lowered; /* when mss was last lowered; before that, clients were offered a larger MSS */
	__u32 declines_sack;
	__u32 sack_seen;   /* when a target last declined SACK */
};
WEIR_ASSERT_SIZE(struct target_options, 20);

/* Per-CPU scratch memory that the steps of bind() share, in addition to struct scratch. */
struct hello_scratch {
	struct sni_key name;
	struct arrival arrival;
	struct segment in;  /* the segment that has arrived */
	struct segment out; /* the segment to send */
	struct route route;
	__u32 hash;	    /* hash and way locate the connection's hello */
	__u32 way;
	__u32 proxy;	    /* for a client's packet, proxy, flags and timeout are copied from the listener */
	__u32 flags;	    /* enum service_flag */
	__u32 timeout;	    /* :hello-timeout-ms in jiffies */
	__u32 transport;    /* the offset of the TCP header in the packet that has arrived */
	__u32 reason;	    /* enum reason, for BIND_ANSWER and BIND_DROP */
	__u8 is_locked;	    /* the hello's set is locked */
	__u8 made_syn;	    /* the packet has been rewritten into the SYN for the target */
	__u8 has_route;	    /* the field "route" holds the route for the SYN to the target */
	__u8 reports_mss;   /* BIND_REPORT_MSS follows the replay */
};
WEIR_ASSERT_SIZE(struct hello_scratch, 424);

/* clang-format on */

#endif
