/**
 * The Java side of the data path. {@link io.weir.dataplane.KernelDataplane} implements interfaces of {@code engine},
 * {@code stats} and {@code flow} with {@code linux.bpf}. It connects the packages below, each of which uses only the
 * packages listed before it:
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
