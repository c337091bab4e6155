/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/* The capacities of the BPF maps that hold the configuration. Java reads them from the generated class MapLimits. */
#ifndef WEIR_ABI_LIMITS_H
#define WEIR_ABI_LIMITS_H

#define WEIR_LISTENERS 65536
#define WEIR_SOURCE_ROUTES 262144
#define WEIR_GROUPS 32768
#define WEIR_TARGETS 16384
#define WEIR_SLOTS 4194304 /* the slots of all Maglev tables together */
#define WEIR_SOURCES 256 /* the maximum number of source addresses for NAT and tunnels */
#define FAMILY_SOURCES 16 /* the maximum number of source addresses per listener and address family */

#endif
