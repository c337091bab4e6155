/**
 * Parses the EDN configuration file to a validated {@link io.weir.model.Desired}, writes it back, and compares two
 * configurations. All errors are reported together, with their paths and lines. This package does not use the clock,
 * the network or the host's interfaces. It delegates to these subpackages, which do not depend on it:
 *
 * <ul>
 *   <li>{@code edn}: parses text to a tree with line numbers
 *   <li>{@code schema}: the framework for declaring keys
 *   <li>{@code keys}: the declaration of each key
 *   <li>{@code lint}: checks across several keys
 * </ul>
 */
package io.weir.config;
