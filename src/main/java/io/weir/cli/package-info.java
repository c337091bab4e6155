/**
 * Shared parts of the command line: exit codes, one-line failures, JSON and logging. The commands reach this host
 * through {@link io.weir.cli.CommandServices}. The subpackages are:
 * <ul>
 * <li>{@code commands}: the commands and their options
 * <li>{@code client}: finding and calling a node
 * <li>{@code local}: the implementation of {@code CommandServices}
 * <li>{@code render}: tables and pages
 * <li>{@code doctor}, {@code setup} and {@code demo}: the commands of these names
 * </ul>
 */
package io.weir.cli;
