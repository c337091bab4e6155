/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
#ifndef WEIR_ABI_BASE_H
#define WEIR_ABI_BASE_H

#include <linux/bpf.h>
#include "abi/limits.h"

#define WEIR_ASSERT_SIZE(type, bytes) _Static_assert(sizeof(type) == (bytes), #type " must be " #bytes " bytes")

enum family {
	FAMILY_ANY = 0, /* a listener without an address serves both IPv4 and IPv6 */
	FAMILY_V4 = 4,
	FAMILY_V6 = 6,
};

#endif
