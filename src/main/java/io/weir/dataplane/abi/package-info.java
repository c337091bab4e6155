/**
 * The structs, enums and maps that Java shares with the BPF programs, and the calculations that must match on both
 * sides. Layouts are read from the BTF of the compiled objects. Loads nothing into the kernel.
 */
package io.weir.dataplane.abi;
