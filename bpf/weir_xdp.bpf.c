/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The data path at XDP. It sends complete TCP and UDP packets with a known next hop, without a socket buffer.
 *
 * It sends or drops a packet, or passes it on unchanged to weir_ingress (weir_tc.bpf.c). That program is attached to each
 * interface and handles everything else: other headers, fragments, ICMP, interfaces that accept no XDP frames, and neighbours
 * whose MAC must be resolved. It handles a packet as if it were new, so a packet that is passed on must not have changed its
 * flow here.
 */
#include <linux/bpf.h>
#include <bpf/bpf_core_read.h>
#include "maps.h"
#include "packet.h"

typedef struct xdp_md hook_context;

/* Bytes of the frame; one in several buffers is known to kernels from 5.18 on, on older ones there are none. */
static __always_inline __u32 hook_length(hook_context *context)
{
	if (bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_xdp_get_buff_len))
		return bpf_xdp_get_buff_len(context);
	return context->data_end - context->data;
}

#include "checksum.h"
#include "parse.h"

/* Only socket buffers have a checksum of the whole packet. */
static __always_inline void hook_sum_changed(hook_context *context, __u32 delta)
{
	(void)context;
	(void)delta;
}

static __always_inline __sum16 *checksum_of(hook_context *context, const struct packet *packet)
{
	bool udp = packet->key.protocol == IPPROTO_UDP;
	__u32 offset = udp ? offsetof(struct udphdr, check) : offsetof(struct tcphdr, check);

	return packet_at(context, packet->transport + offset, sizeof(__sum16));
}

static __always_inline bool hook_fix_checksum(hook_context *context, const struct packet *packet, __u32 address_delta,
					      __u32 port_delta)
{
	__sum16 *check = checksum_of(context, packet);
	__u16 fixed;

	if (!check)
		return false;
	if (packet->key.protocol == IPPROTO_UDP && !*check)
		return true;
	fixed = checksum_apply(*check, address_delta + port_delta);
	/* In UDP 0 means "no checksum", so a sum of 0 is sent as its other form (RFC 768); TCP takes either. */
	*check = fixed ? fixed : 0xffff;
	return true;
}

#include "link.h"
#include "rewrite.h"
#include "totals.h"

/* Known when this is compiled: what only egress does is left out. */
static __always_inline bool hook_is_egress(const struct packet *packet)
{
	(void)packet;
	return false;
}

/* The interface a packet came in by; 0 for one of this host. */
static __always_inline __u32 hook_arrival(hook_context *context)
{
	return context->ingress_ifindex;
}

/* weir_ingress counts what it does with the packet. */
static __always_inline int hook_pass(int reason)
{
	(void)reason;
	return XDP_PASS;
}

static __always_inline int hook_drop(void)
{
	return XDP_DROP;
}

/* An answer is larger than some packets; weir_ingress has the room to write it. */
static __always_inline int hook_reject(hook_context *context, const struct packet *packet, int reason)
{
	(void)context;
	(void)packet;
	(void)reason;
	return XDP_PASS;
}

/* weir_ingress hands it on to weir_hello. */
#define HOOK_TO_HELLO XDP_PASS

#define HOOK_MAY_LEAVE 1

/* Whether a packet cannot leave by this hop from here. */
static __always_inline bool hook_leaves(const struct packet *packet, const struct hop *hop)
{
	if (hop->interface - 1 >= HOP_BY_TC - 1 || packet->hops <= 1 || packet->bytes > hop->mtu)
		return true;
	return packet->flags & PACKET_SCATTERED && !link_is(hop->interface, LINK_SCATTERED);
}

/* Whether a packet may have had a VLAN tag that its card took off: then it belongs to another interface. */
static __always_inline bool hook_hides_tags(const struct packet *packet)
{
	return is_odd_link(packet->interface) && link_is(packet->interface, LINK_UNTAGS);
}

static __always_inline int hook_send(hook_context *context, struct packet *packet, struct rewrite *rewrite, int place,
				     const struct settings *settings)
{
	if (hook_leaves(packet, &rewrite->hop))
		return XDP_PASS;
	count_packet(packet, rewrite, place, settings);
	if (!rewrite_packet(context, packet, rewrite, true, splice(context, packet, rewrite))) {
		count_reason(REASON_REWRITE_FAILED);
		return XDP_DROP;
	}
	return rewrite->hop.interface == packet->interface ? XDP_TX : bpf_redirect(rewrite->hop.interface, 0);
}

#include "pipeline.h"

/* Whether the second line of an IPv6 flow has the addresses of a packet, of which the first has only a sum. */
static __always_inline bool has_addresses(const struct flow_addresses *addresses, const __be32 *client,
					  const __be32 *other, enum side side)
{
	return same_address(addresses->client, client) &&
	       same_address(side == BY_VIP ? addresses->vip : addresses->target, other);
}

/*
 * Nearly every packet in one straight look: of an established flow about which there is nothing to note, and whose way is known. A
 * verdict; or -1: balance() has to look closer. side and v6 are known when this is compiled.
 */
static __always_inline int carry(hook_context *context, struct packet *packet, const struct settings *settings,
				 enum side side, bool v6)
{
	const bool forward = side == BY_VIP;
	const struct flow_key *key = &packet->key;
	const __be32 *client = forward ? key->source : key->destination,
		     *other = forward ? key->destination : key->source;
	__be16 client_port = forward ? key->source_port : key->destination_port;
	__be16 other_port = forward ? key->destination_port : key->source_port;
	struct spot spot = spot_of(settings, v6 ? FAMILY_V6 : FAMILY_V4, client, client_port, key->protocol);
	struct ends ends = {
		.first = word_of(v6 ? address_word(client) : client[0], client_port, FLOW_ESTABLISHED, 0),
		.other = (v6 ? address_word(other) : other[0]) | (__u64)other_port << 32,
		.kind = key->protocol | (v6 ? FAMILY_V6 : FAMILY_V4) << 8,
	};
	struct flow *flow = flow_soon(&spot, &ends, side, v6);
	const struct flow_addresses *addresses = v6 && flow ? (const void *)flow + LINE : NULL;
	struct target_counters *counters;
	__u32 now = bpf_jiffies64(), spliced = 0;
	struct rewrite rewrite;

	if (!flow || now - flow->seen >= settings->hz ||
	    (forward && key->protocol == IPPROTO_UDP && now - flow->acknowledgment >= settings->hz) ||
	    (v6 && !has_addresses(after(ends.first, addresses), client, other, side)))
		return -1;
	counters = counters_of(flow->target);
	if (!counters)
		return -1;
	rewrite_fill(&rewrite, after(ends.first, flow), addresses, forward ? DIRECTION_FORWARD : DIRECTION_REPLY);
	if (forward) {
		rewrite.hop = counters->hop;
		if (!hop_is_fresh(&rewrite.hop, settings) || now - counters->asked >= settings->hz)
			return -1;
	} else if (!hop_read(flow, &rewrite.hop, settings, now)) {
		return -1;
	}
	if (hook_leaves(packet, &rewrite.hop) ||
	    !flow_stays(flow, ends.first,
			rewrite.address[v6 ? 3 : 0] + rewrite.port + rewrite.target + rewrite.offset + rewrite.scales))
		return -1;
	if (rewrite.scales) {
		struct tcphdr *tcp = packet_at(context, ETH_HLEN + (v6 ? sizeof(struct ipv6hdr) : sizeof(struct iphdr)),
					       sizeof(*tcp));

		if (!tcp || (forward && tcp->doff * 4 > sizeof(*tcp))) /* may have SACK blocks */
			return -1;
		spliced = splice_header(tcp, &rewrite, forward);
	}
	counters->packets[!forward]++;
	counters->bytes[!forward] += packet->bytes;
	if (!rewrite_packet(context, packet, &rewrite, true, spliced)) {
		count_reason(REASON_REWRITE_FAILED);
		return XDP_DROP;
	}
	return rewrite.hop.interface == packet->interface ? XDP_TX : bpf_redirect(rewrite.hop.interface, 0);
}

/* Functions of their own: their stack is free again when balance() has to look closer. */
__noinline int carry_v4(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();

	if (!packet || !settings)
		return -1;
	return to_listener_port(&packet->key) ? carry(context, packet, settings, BY_VIP, false) :
						carry(context, packet, settings, BY_TARGET, false);
}

__noinline int carry_v6(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();

	if (!packet || !settings)
		return -1;
	return to_listener_port(&packet->key) ? carry(context, packet, settings, BY_VIP, true) :
						carry(context, packet, settings, BY_TARGET, true);
}

static __always_inline int carry_or_balance(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	int verdict = -1;

	if (!to_listener_port(&packet->key) && !from_target_port(&packet->key))
		return XDP_PASS;
	if (settings && !(packet->tcp_flags & TCP_TELLING) && !(settings->flags & SETTINGS_TOTALS))
		verdict = packet->family == FAMILY_V4 ? carry_v4(context, packet) : carry_v6(context, packet);
	return verdict >= 0 ? verdict : balance(context, packet, false);
}

/* The bond must drop packets that arrive at a member that is not in use. */
static __always_inline bool is_standby(__u32 interface)
{
	return is_odd_link(interface) && link_is(interface, LINK_STANDBY);
}

/* Only plain packets can be sent from here. */
static __always_inline bool is_plain(hook_context *context, struct packet *packet)
{
	const struct settings *settings = settings_find();
	const void *frame = packet_at(context, 0, sizeof(__u64));

	return settings && frame && is_addressed(frame, packet->interface, settings) &&
	       !is_standby(packet->interface) && parse_plain(context, packet);
}

/*
 * Whether the checksum is only that of the pseudo header, for a card to go on from there. One finished packet in 65,536 looks
 * like that, and is left to weir_ingress for nothing.
 */
static __always_inline bool is_unfinished(hook_context *context, const struct packet *packet)
{
	const __sum16 *check = checksum_of(context, packet);
	__u32 length = packet->bytes - (packet->transport - packet->network);

	return check && *check == checksum_pseudo(&packet->key, length);
}

/* For packets from a wire: each is complete and has its checksum. */
SEC("xdp.frags")
int weir_xdp(struct xdp_md *context)
{
	struct packet packet = { .interface = context->ingress_ifindex };

	return is_plain(context, &packet) ? carry_or_balance(context, &packet) : XDP_PASS;
}

/*
 * For other packets: from this host, from another guest on the same machine, or merged from several. Their checksum may be
 * incomplete, because the sender left it to a card that they never reach. XDP cannot see this, but weir_ingress can.
 */
static __always_inline int balance_local(struct xdp_md *context)
{
	struct packet packet = { .interface = context->ingress_ifindex };

	return is_plain(context, &packet) && !is_unfinished(context, &packet) ? carry_or_balance(context, &packet) :
										XDP_PASS;
}

SEC("xdp.frags")
int weir_xdp_local(struct xdp_md *context)
{
	return balance_local(context);
}

/*
 * Generic XDP copies packets for a program that takes several buffers, and forgets where the Ethernet header is (seen in 6.18):
 * TC would find none.
 */
SEC("xdp")
int weir_xdp_generic(struct xdp_md *context)
{
	return balance_local(context);
}

char weir_license[] SEC("license") = "Dual BSD/GPL";
