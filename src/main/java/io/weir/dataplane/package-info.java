/**
 * The Java side of the data path. The packages {@code engine}, {@code stats} and {@code flow} define Java interfaces.
 * {@link io.weir.dataplane.KernelDataplane} implements them, using {@code linux.bpf} and the packages below. Each
 * package in this list uses only those listed before it:
 * <ul>
 * <li>{@code abi}: the structs, enums and maps that Java shares with the programs
 * <li>{@code host}: pins, interfaces and kernel settings
 * <li>{@code maps}: the loaded programs, and the maps of configuration and counters
 * <li>{@code flows}: the flow table
 * <li>{@code attach}: the hooks on interfaces
 * <li>{@code upgrade}: taking over from an earlier data path
 * </ul>
 */
package io.weir.dataplane;
