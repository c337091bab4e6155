/**
 * Reads the configuration file, EDN text, to a validated {@link io.weir.model.Desired}, writes it back, and compares
 * two configurations. All errors are reported together, with their paths and lines. Reads no clock, network or
 * interface. The work is done in the packages below, which do not know this one:
 *
 * <ul>
 *   <li>{@code edn}: from text to a tree with line numbers
 *   <li>{@code schema}: the means to declare a key
 *   <li>{@code keys}: the declaration of each key
 *   <li>{@code lint}: checks across several keys
 * </ul>
 */
package io.weir.config;
