/**
 * The structs, enums and maps that Java shares with the BPF programs, and the calculations that must match on both
 * sides. {@code src/launcher/generate.sh} generates {@code MapShape} and classes such as {@code FlowAbi} from the
 * headers in {@code bpf/abi/}. Layouts are read from the BTF of the compiled objects. Loads nothing into the kernel.
 */
package io.weir.dataplane.abi;
