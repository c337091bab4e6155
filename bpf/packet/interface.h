/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Looks up this host's interfaces and addresses. BPF programs cannot ask the kernel for this information, so user space
 * writes it to maps.
 */
#ifndef WEIR_PACKET_INTERFACE_H
#define WEIR_PACKET_INTERFACE_H

#include "abi/maps.h"
#include "packet/packet.h"

static __always_inline bool interface_has(__u32 interface, enum link_flag flag)
{
	const struct link *link = bpf_map_lookup_elem(&links, &interface);

	return link && link->flags & flag;
}

/*
 * Like interface_has(), for paths that most packets skip. This function and master_of() are not inlined, because the
 * verifier expands each map lookup, and then updates all jump offsets in the program.
 */
__noinline bool interface_has_by_call(__u32 interface, enum link_flag flag)
{
	return interface_has(interface, flag);
}

/* Returns the bond that an interface is a member of, or else the interface itself. */
__noinline __u32 master_of(__u32 interface)
{
	const struct link *link = bpf_map_lookup_elem(&links, &(__u32){ interface });

	return link && link->master ? link->master : interface;
}

/* Whether the interface is a bond member or strips VLAN tags. Fast, but can give false positives. */
static __always_inline bool is_special_in(const struct settings *settings, __u32 interface)
{
	return settings->special_interfaces >> (interface & 31) & 1;
}

static __always_inline bool is_special_interface(__u32 interface)
{
	const struct settings *settings = settings_find();

	return is_special_in(settings, interface);
}

/*
 * Returns the bond that an interface is a member of, or else the interface itself. XDP reports the member as the
 * incoming interface, but addresses, routes and listeners belong to the bond.
 */
static __always_inline __u32 bond_of(__u32 interface)
{
	return is_special_interface(interface) ? master_of(interface) : interface;
}

/* Whether all listeners were removed from an interface. Such an interface serves only existing connections. */
__noinline bool is_retiring(__u32 interface)
{
	struct retiring_link key = { .interface = bond_of(interface) };

	return bpf_map_lookup_elem(&retiring_links, &key) != NULL;
}

static __always_inline bool is_own_address(__u8 family, const __be32 *address)
{
	struct own_address key = { .family = family };

	__builtin_memcpy(key.address, address, sizeof(key.address));
	return bpf_map_lookup_elem(&own_addresses, &key);
}

static __always_inline bool is_target_host(__u8 family, const __be32 *address)
{
	struct own_address key = { .family = family };

	__builtin_memcpy(key.address, address, sizeof(key.address));
	return bpf_map_lookup_elem(&target_hosts, &key);
}

__noinline bool is_local_mac(__u64 mac_key)
{
	__u64 key = mac_key; /* copied, because before Linux 6.2 a global function's argument cannot be a map key */

	return bpf_map_lookup_elem(&local_macs, &key) != NULL;
}

static __always_inline __u64 local_mac_key(const void *frame, __u32 interface)
{
	return (*(const __u64 *)frame & LOCAL_MAC_MASK) | (__u64)interface << 48;
}

/*
 * Whether a frame's destination MAC belongs to this host. A promiscuous NIC or a flooding switch also delivers frames
 * for other hosts, and forwarding those would duplicate packets. The frame must be at least eight bytes long.
 */
static __always_inline bool is_for_this_host(const void *frame, __u32 interface, const struct settings *settings)
{
	__u64 key = local_mac_key(frame, interface);

	return likely(settings->local_macs[interface % LOCAL_MAC_SLOTS] == key) || is_local_mac(key);
}

#endif
