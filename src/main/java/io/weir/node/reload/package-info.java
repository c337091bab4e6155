/**
 * Reloads the configuration of a running node. A command, a signal or the admin API requests a reload, or the node
 * notices that the file has changed. A reload is applied completely or not at all, and its result is recorded for the
 * caller. This package also owns the admin API and metrics listeners, because a reload can change their addresses.
 */
package io.weir.node.reload;
