/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Routes by TLS server name, and what became of the hellos that were read for them.
 * A part of abi.h, which has the rules.
 */
#ifndef WEIR_ABI_HELLO_H
#define WEIR_ABI_HELLO_H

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

/* clang-format on */

#endif
