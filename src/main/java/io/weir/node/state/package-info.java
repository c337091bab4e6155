/**
 * Saves a node's runtime state to files, and restores it at startup. The state comes from the engine and the cluster:
 * drains, forced health, check results, recovery times, circuit breakers and detached interfaces.
 *
 * <p>The following list has everything that a node stores, including the files of other packages. Every later version
 * must be able to read these files, so a changed format needs a version number and an upgrade test.
 *
 * <ul>
 * <li>{@code /sys/fs/bpf/weir} ({@code :pin-path}): maps, programs and links, accessible only to Weir's user; see
 *     {@code PinDirectory}. If a new version has different structs, {@code Migration} copies the maps at startup.
 * <li>{@code /run/weir}: readiness, locks, keepalived's FIFO, the original values of kernel settings, the health of
 *     targets, and each node's configuration path and API address. The directory must be kept when the process stops.
 * <li>{@code /run/weir/vips/}: the addresses that {@code weir-vips} adds on the master.
 * <li>{@code /run/weir/routed-*}: the addresses that the address hook has confirmed; see {@code RoutedAddresses}.
 * <li>{@code /var/lib/weir/node-id}: the node's id in the cluster.
 * <li>{@code /var/lib/weir/standby}: exists while the node is in standby.
 * <li>{@code /var/lib/weir/revisions/}: the revisions of the shared configuration.
 * <li>{@code /var/lib/weir/running}: the revision that the node runs; see {@code RunRecord}.
 * <li>{@code /var/lib/weir/lists}: the active access lists that no revision stores; see {@code StoredList}.
 * <li>{@code /var/lib/weir/discovered}: the last discovered targets of each source; see {@code ListingsFile}.
 * <li>{@code /var/lib/weir/state}: drains and forced health; see {@code StateLines}.
 * </ul>
 */
package io.weir.node.state;
