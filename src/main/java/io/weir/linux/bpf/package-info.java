/**
 * BPF objects, maps, programs, links, ring buffers and BTF, through libbpf. The package does not know the meaning of
 * the maps.
 */
package io.weir.linux.bpf;
