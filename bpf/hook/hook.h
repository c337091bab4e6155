/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Declares the functions that XDP and TC implement differently.
 *
 * For XDP, hook/xdp.h implements all of them. An XDP program must define HOOK_XDP in its first line.
 *
 * For TC, hook/tc.h implements most of them. Each TC program implements the rest, which are listed below under
 * "Program-specific functions".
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

/* Functions that access the packet. */

/* The length of the whole frame, even if it spans several buffers. */
static __always_inline __u32 hook_length(hook_context *context);

/* Whether the program runs at the egress hook, where the kernel has already routed the packet. */
static __always_inline bool hook_is_egress(const struct packet *packet);

/*
 * Whether the NIC may have stripped a VLAN tag that the current hook (XDP or TC) cannot see. If so, the packet looks
 * untagged but may belong to a VLAN device.
 */
static __always_inline bool hook_may_miss_vlan(const struct packet *packet);

/*
 * Whether the packet must be left to the TC program, because the current hook cannot send to this next hop. The caller
 * must then leave the flow record unchanged, because TC processes the packet from the start.
 */
static __always_inline bool must_defer_to_tc(const struct packet *packet, const struct hop *hop);

/* Whether balance() can send a PROXY header at this hook. False in XDP, where only fast_proxy_header.h sends it. */
static __always_inline bool hook_sends_headers(void);

/* Whether this hook can answer a refused packet. If not, the packet goes on to TC, which processes it from the start. */
static __always_inline bool hook_answers_refusals(void);

/*
 * Updates the TCP or UDP checksum for changed addresses and header fields. Returns false if the packet must be dropped.
 */
static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 header_delta);

/*
 * Adds "delta" to skb->csum, the checksum that the NIC computed over the whole packet (CHECKSUM_COMPLETE).
 *
 * Call this only if the sum of the packet's bytes has changed. For example, replacing an IPv4 address leaves the sum
 * unchanged, because the IPv4 header checksum changes by the opposite amount.
 */
static __always_inline void hook_update_checksum(hook_context *context, __u32 delta);

/*
 * Inserts space for a tunnel's headers before the IP header. In an XDP program, the caller must then write a new
 * Ethernet header. Returns false if the packet must be dropped.
 */
static __always_inline bool hook_make_room(hook_context *context, struct tunnel tunnel);

/*
 * Resizes the IP header from IPv4 to IPv6, or the reverse. extension_bytes reserves room for extension headers. Returns
 * false on failure.
 *
 * The caller must fill in the new header. In XDP, it must also write the MAC addresses.
 */
static __always_inline bool hook_replace_ip_header(hook_context *context, const struct packet *packet,
						   __u32 extension_bytes);

/* The following functions are the last steps of the packet pipeline, balance(). */

/*
 * Handles a packet of a flow whose target has not yet acknowledged the PROXY header. The TC version is in
 * proxy/handshake.h, and the XDP version in proxy/xdp.h.
 */
static __always_inline enum step hook_track_header(hook_context *context, struct scratch *scratch, bool egress);

/*
 * Replaces a client's packet with a probe that tests whether the target still has the connection; see
 * mode/proxy_guard.h. The TC version is in proxy/segment.h.
 */
static __always_inline enum step hook_guard_probe(hook_context *context, struct scratch *scratch);

/* Counts the packet and applies scratch->rewrite to it. Returns STEP_SEND if the packet can be sent. */
static __always_inline enum step hook_translate(hook_context *context, struct scratch *scratch);

/* Sends the translated packet, and returns the verdict. */
static __always_inline int hook_send(hook_context *context, struct scratch *scratch);

/* Program-specific functions. */

/*
 * Parses the packet into scratch->packet, and returns the next step of the pipeline. For TCP and UDP, the next step is
 * STEP_FIND_CONFIRMED, which looks up the packet's flow.
 */
static __always_inline enum step hook_parse(hook_context *context, struct scratch *scratch, bool egress);

/* Handles a packet that leaves the pipeline early, and returns its verdict. "step" says what to do with the packet. */
static __always_inline int hook_divert(hook_context *context, struct scratch *scratch, enum step step, bool egress);

/*
 * Whether this program is weir_hello, the SYN proxy for listeners with SNI routes. The other programs pass the
 * handshakes of those listeners on to weir_hello.
 */
static __always_inline bool hook_proxies_handshakes(void);

/* Whether the packet is the SYN that the SYN proxy sends to a target, after its own handshake with the client. */
static __always_inline bool hook_made_syn(void);

/* Returns the SNI route that matches this connection's TLS server name, or NULL if there is none. */
static __always_inline const struct route *hook_route(void);

#endif
