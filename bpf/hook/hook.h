/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Everything that a hook supplies to the pipeline. hook/xdp.h defines all of it, for programs that define HOOK_XDP in their first
 * line. hook/tc.h defines what the programs at TC share, and each of them defines the group "The program" itself.
 */
#ifndef WEIR_HOOK_HOOK_H
#define WEIR_HOOK_HOOK_H

#include <stdbool.h>
#include "abi/maps.h"
#include "hook/step.h"

#ifdef HOOK_XDP
typedef struct xdp_md hook_context;
#else
typedef struct __sk_buff hook_context;
#endif

/* Access to the packet. */

/* The length of the whole frame, also if it lies in several buffers. */
static __always_inline __u32 hook_length(hook_context *context);

/* Whether the kernel has routed the packet already. */
static __always_inline bool hook_is_egress(const struct packet *packet);

/* Whether the NIC may have stripped a VLAN tag unseen. Then the packet may belong to another interface. */
static __always_inline bool hook_may_miss_vlan(const struct packet *packet);

/* Whether this hook cannot send the packet by this hop. TC then handles it from the start, so its flow must not change here. */
static __always_inline bool must_defer_to_tc(const struct packet *packet, const struct hop *hop);

/* Whether this hook can send the PROXY header. */
static __always_inline bool hook_sends_headers(void);

/* Updates the checksum of TCP or UDP, whose pseudo header has the addresses. False: the packet must not leave. */
static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 header_delta);

/* Updates a NIC's checksum of the whole packet (CHECKSUM_COMPLETE), after a change that no checksum inside it cancels. */
static __always_inline void hook_update_checksum(hook_context *context, __u32 delta);

/* Makes room for a tunnel's headers before the IP header. At XDP the caller must write the Ethernet header anew.
 * False: the packet must not leave. */
static __always_inline bool hook_make_room(hook_context *context, struct tunnel tunnel);

/* The last steps of balance(). */

/* Handles a packet of a flow that owes the PROXY header. proxy/handshake.h defines it for TC. */
static __always_inline enum step hook_track_header(hook_context *context, struct scratch *scratch, bool egress);

/* Replaces a client's packet with a guard probe, see mode/proxy_guard.h. proxy/segment.h defines it for TC. */
static __always_inline enum step hook_guard_probe(hook_context *context, struct scratch *scratch);

/* Counts the packet and applies scratch->rewrite to it. STEP_SEND if it can leave. */
static __always_inline enum step hook_translate(hook_context *context, struct scratch *scratch);

/* Sends the translated packet, and returns the verdict. */
static __always_inline int hook_send(hook_context *context, struct scratch *scratch);

/* The program. */

/* Fills scratch->packet. STEP_FIND_CONFIRMED for TCP and UDP. */
static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress);

/* Returns the verdict for a packet that has left the pipeline with this step. */
static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress);

/* Whether this program is the SYN proxy of delayed binding. The other programs hand its packets over to it. */
static __always_inline bool hook_proxies_handshakes(void);

/* Whether the packet is the SYN that the SYN proxy sends to a target, after its own handshake with the client. */
static __always_inline bool hook_made_syn(void);

/* The route that this program has chosen for that SYN; NULL if the listener's routes apply. */
static __always_inline const struct route *hook_route(void);

#endif
