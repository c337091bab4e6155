/**
 * Java access to libbpf and a few libc functions, through the Foreign Function and Memory API: BPF objects, maps,
 * programs, links, ring buffers, BTF, network namespaces and netlink. It also binds AES-GCM of libcrypto. Every failure is a
 * {@link io.weir.libbpf.BpfException} with its errno. The package knows nothing about Weir and the meaning of its maps.
 */
package io.weir.libbpf;
