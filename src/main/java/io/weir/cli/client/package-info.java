/**
 * Finds the node or the pinned data path that a command is meant for, from options, the environment and the
 * configuration file, and calls the node's admin API. Knows no single command.
 */
package io.weir.cli.client;
