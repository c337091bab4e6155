/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Routes by TLS server name, the connections that wait until theirs is read, and what became of them.
 * A part of abi.h, which has the rules.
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

/* What a connection's first bytes led to. From UNKNOWN_NAME to INCOMPLETE: to the source routes and the default target. */
enum hello_outcome {
	HELLO_ROUTED = 0,	/* a route has its name */
	HELLO_UNKNOWN_NAME = 1, /* no route has */
	HELLO_NO_NAME = 2,
	HELLO_UNREADABLE = 3,	/* its lengths lie, or its name is too far behind */
	HELLO_NOT_TLS = 4,
	HELLO_SILENT = 5,	/* no byte came in time, or before the client's FIN */
	HELLO_INCOMPLETE = 6,	/* some came, but not the name */
	HELLO_ABANDONED = 7,	/* the client gave the connection up before */
	HELLO_EVICTED = 8,	/* gave way to a later one before */
	HELLO_OUTCOMES = 9,
};

/* Per CPU, of a proxy. */
struct hello_counts {
	__u64 outcomes[HELLO_OUTCOMES];
};
WEIR_ASSERT_SIZE(struct hello_counts, 72);

/* One element. The node writes the first two, the data path the rest: see tick.h. */
struct hello_state {
	__u64 key[2];	 /* the secret of cookies */
	__u32 interface; /* where the tick is sent to; 0: there is none */
	__u32 ticked;
	__u32 cursor;	 /* the next set */
	__u32 pad;
};
WEIR_ASSERT_SIZE(struct hello_state, 32);

#define ARRIVAL_TAGS 3

/* How a client's packets come in. */
struct arrival {
	struct flow_key key;
	__u32 interface;
	__u32 tags[ARRIVAL_TAGS]; /* as they stand in a frame, the outermost first; 0: none */
	__u8 macs[12];
	__u8 family;
	__u8 pad[3];
};
WEIR_ASSERT_SIZE(struct arrival, 72);

/* A TCP segment, in host order. */
struct segment {
	__u32 sequence;
	__u32 acknowledgment;
	__u32 length; /* of its data */
	__u32 from;   /* where they begin: in the packet that has come, or in the hello that is sent on */
	__u16 window;
	__u8 flags;
	__u8 sack;    /* options of a SYN */
	__u16 mss;
	__u16 scale;
};
WEIR_ASSERT_SIZE(struct segment, 24);

/* See client_hello.h. */
struct hello_reader {
	__u32 left;   /* bytes behind this field, of the vector that it stands in */
	__u32 value;  /* of the field so far */
	__u16 at;     /* the next byte */
	__u16 record; /* bytes left of this record */
	__u16 skip;   /* bytes before the field */
	__u8 header;  /* bytes read of this record's header */
	__u8 field;
	__u8 wanted;  /* bytes left of the field */
	__u8 name_length;
	__u8 first_label; /* its length; 0: there is no second one */
	__u8 pad;
};
WEIR_ASSERT_SIZE(struct hello_reader, 20);

/* Bytes that have come, counted from the client's first. */
struct span {
	__u16 from;
	__u16 to;
};
WEIR_ASSERT_SIZE(struct span, 4);

#define HELLO_ROOM 17408 /* the largest record, and the headers of 200 if it is split */
#define HELLO_PART 1464	 /* the most that is copied at once, for which the verifier wants room behind the last byte */
#define HELLO_SPANS 8
#define HELLO_WAYS 16
#define HELLO_LOSSES 128

/* A connection that waits for its target, see bind.h. */
struct hello {
	struct arrival arrival;
	__u64 route;  /* see route_hash(); 0: its name has none */
	__u32 hash;   /* of its ends */
	__u32 proxy;
	__u32 first;  /* the sequence number of the client's first byte */
	__u32 cookie;
	__u32 since;  /* when its stage began */
	__u32 due;    /* when something has to be done without a packet */
	__u32 nudged; /* when the tick has last tried that */
	__u16 window; /* the client's latest */
	__u16 owed;   /* bytes that this host has acknowledged */
	__u16 fin;    /* bytes before the client's FIN, + 1; 0: none has come */
	__u16 earlier_target; /* + 1, of the flow that had the same ends */
	__u8 way;
	__u8 stage;
	__u8 outcome; /* enum hello_outcome, as far as reading tells */
	__u8 tries;   /* of this stage */
	__u8 nudges;
	__u8 closed;  /* enum flow_flag: the FINs that have passed before the flow was confirmed */
	__u8 reset;   /* the client was told that its target is silent, and may not have heard */
	__u8 pad;
	struct hello_reader reader;
	struct span spans[HELLO_SPANS]; /* the first begins at 0, the others lie behind gaps */
	__u8 name[2 * NAME_ROOM];
	__u8 bytes[HELLO_ROOM + HELLO_PART];
};
WEIR_ASSERT_SIZE(struct hello, 19560);

/* See hello_table.h. */
struct hello_set {
	__u32 lock;
	__u16 waiting; /* a bit for each way */
	__u16 turns;   /* how many have begun here */
	__u16 turn[HELLO_WAYS];
	__u32 hash[HELLO_WAYS];
	__u32 losses[HELLO_LOSSES]; /* see loss_of() */
};
WEIR_ASSERT_SIZE(struct hello_set, 616);

/* The smallest segments that a proxy's targets have asked for. */
struct least_mss {
	__u32 mss; /* 0: none has asked for less than was offered */
	__u32 seen;
	__u32 lowered; /* when it became this; until then clients were offered more */
};
WEIR_ASSERT_SIZE(struct least_mss, 12);

/* Per CPU, beside struct scratch. */
struct hello_scratch {
	struct sni_key name;
	struct arrival arrival;
	struct segment in;
	struct segment out;
	struct route route;
	__u32 hash;
	__u32 proxy;
	__u32 transport; /* the offset of that header in the packet that has come */
	__u8 has_sni;	 /* its listener */
	__u8 calling;	 /* it has become the SYN to the target */
	__u8 routed;	 /* "route" is that SYN's */
	__u8 pad;
};
WEIR_ASSERT_SIZE(struct hello_scratch, 408);

/* clang-format on */

#endif
