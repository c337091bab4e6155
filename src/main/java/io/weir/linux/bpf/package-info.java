/** Generic libbpf wrappers for BPF objects, maps, programs, links, ring buffers and BTF. */
package io.weir.linux.bpf;
