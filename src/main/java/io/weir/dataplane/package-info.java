/**
 * The Java side of the data path. {@link io.weir.dataplane.KernelDataplane} implements the APIs that the
 * packages {@code engine}, {@code stats} and {@code flow} define. It uses {@code linux.bpf} and the following
 * subpackages, each of which uses only those listed before it:
 * <ul>
 *   <li>{@code abi}: the structs, enums and maps that Java shares with the BPF programs
 *   <li>{@code host}: pins, network interfaces and kernel settings
 *   <li>{@code maps}: the loaded programs, and the maps of configuration and counters
 *   <li>{@code flows}: the flow table
 *   <li>{@code attach}: the hooks on network interfaces
 *   <li>{@code upgrade}: taking over from an earlier data path
 * </ul>
 */
package io.weir.dataplane;
