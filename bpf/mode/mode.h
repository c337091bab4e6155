/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The interface to everything that depends on a flow's forwarding mode. The pipeline includes this file, and calls only
 * the functions of the three headers below. The flow table, target selection, expiry, replication and output are the
 * same for all modes. Each mode has one file, which defines:
 *
 * - how a reply finds its flow, for mode_lookup.h;
 * - when a flow is confirmed and when it is closed, for mode_lifecycle.h;
 * - how the flow's packets and ICMP errors are rewritten, for mode_rewrite.h.
 *
 * The forwarding modes are in nat.h, full_nat.h and dsr.h. Two optional layers can be added to NAT or full NAT.
 * splice.h handles flows for which this host did separate TCP handshakes with the client and the target.
 * proxy_protocol.h handles flows that begin with a PROXY protocol header.
 *
 * To add a forwarding mode:
 * 1. Add the mode to enum flow_mode in abi/flow.h.
 * 2. Write the mode's file in this folder. A rewrite can change both the source and the destination.
 * 3. Call that file from the three headers below, and choose the mode in mode_choose(). A proxy's choice arrives as a
 *    flag of struct service; see "Add a proxy key" in docs/architecture.md.
 * 4. Carry the mode in struct event and struct flow_order, so that peers and the next version get it with the flow.
 * 5. Check mode_has_plain_handshake(), which decides whether fast_handshake.h handles the mode's handshakes.
 * 6. Handle the mode in forward_found() in fast_forward.h, which rewrites most packets without mode_rewrite().
 */
#ifndef WEIR_MODE_MODE_H
#define WEIR_MODE_MODE_H

#include "mode/mode_lifecycle.h"
#include "mode/mode_lookup.h"
#include "mode/mode_rewrite.h"

#endif
