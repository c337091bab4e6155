/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Everything that depends on a flow's mode. The pipeline includes this file, and calls only the functions of its three headers. The table,
 * the choice of a target, expiry, replication and the output are the same for all modes. A mode supplies, in one file:
 *
 * - how a reply finds its record, for mode_lookup.h,
 * - when a flow is confirmed and when it is closed, for mode_lifecycle.h,
 * - the rewrite of its packets, which may change both ends, and of ICMP errors about it, for mode_rewrite.h.
 *
 * nat.h, full_nat.h and dsr.h are the forwarding modes. Two layers can be added to NAT or full NAT: splice.h for flows whose handshake this host has
 * proxied, and proxy_protocol.h for flows that begin with a PROXY header.
 */
#ifndef WEIR_MODE_MODE_H
#define WEIR_MODE_MODE_H

#include "mode/mode_lifecycle.h"
#include "mode/mode_lookup.h"
#include "mode/mode_rewrite.h"

#endif
