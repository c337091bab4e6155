/**
 * Finds the node or the pinned data path that a command should use, and calls the node's admin API. The location comes
 * from command-line options, the environment or the configuration file. This package does not depend on any command.
 */
package io.weir.cli.client;
