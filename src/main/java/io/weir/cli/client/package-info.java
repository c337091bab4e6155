/**
 * Finds the node or the pinned data path for a command, from options, the environment and the configuration file, and
 * calls the node's admin API. Does not depend on any command.
 */
package io.weir.cli.client;
