/**
 * The structs, enums, maps and calculations that Java shares with the BPF programs. This package loads nothing into the
 * kernel. {@code src/launcher/generate.sh} generates classes such as {@code MapShape} and {@code FlowAbi} from the
 * headers in {@code bpf/abi/}. Struct layouts come from the BTF of the compiled programs.
 */
package io.weir.dataplane.abi;
