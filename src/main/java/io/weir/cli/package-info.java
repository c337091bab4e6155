/**
 * What all parts of the command line share: exit codes, one-line failures, JSON and the log. The commands do their work
 * through {@link io.weir.cli.CommandServices}, which the root package implements. The packages below use this one:
 *
 * <ul>
 *   <li>{@code verbs}: the commands and their options
 *   <li>{@code client}: finding and calling a node
 *   <li>{@code render}: tables and pages
 *   <li>{@code setup}: the questions and files of {@code weir setup}
 *   <li>{@code demo}: the lab of {@code weir demo}
 * </ul>
 */
package io.weir.cli;
