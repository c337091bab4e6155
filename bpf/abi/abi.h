/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Every struct that the data path shares with user space (the "node"). The node reads the layouts from the BTF of
 * weir_abi.bpf.c, so a new struct or enum must be listed there. Maps are pinned in a directory that is named after a
 * hash of these layouts. After a layout change, update Abi.HASH in Java. An upgrade then creates new maps, and copies
 * the old maps' contents into them.
 *
 * Rules:
 * - Types have a fixed width and padding is explicit. There are no bitfields, and nothing is packed.
 * - A field has one meaning. Where two fields share their bytes, an anonymous union names both.
 * - Fields in network order have the type __be16 or __be32. The node byte-swaps only these fields.
 * - An address is four words. IPv4 uses the first, and the others are zero.
 * - A time is the low 32 bits of jiffies, so it wraps around. The difference of two times is valid up to 24 days at
 *   1000 Hz. All timeouts are shorter than that.
 * - The numbers of states, directions and flags never change, because flows are copied from one version to the next.
 * - Comments are aligned in columns, so the formatter is disabled in the included headers.
 *
 * src/launcher/generate.sh generates the Java names of these structs, fields and constants. A test fails if a struct or
 * enum of these headers is missing from weir_abi.bpf.c.
 */
#ifndef WEIR_ABI_ABI_H
#define WEIR_ABI_ABI_H

#include "abi/base.h"
#include "abi/diagnosis.h"
#include "abi/flow.h"
#include "abi/hello.h"
#include "abi/node.h"
#include "abi/order.h"
#include "abi/pool.h"
#include "abi/reason.h"
#include "abi/scratch.h"
#include "abi/service.h"
#include "abi/source.h"
#include "abi/target.h"

#endif
