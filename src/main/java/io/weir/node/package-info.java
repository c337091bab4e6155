/**
 * A running node. {@link io.weir.node.Node} starts and stops the data path, the engine, the health checks and the
 * cluster. {@link io.weir.node.Daemon} adds the configuration file, the admin API and systemd. The subpackages hold the
 * parts, and do not depend on this package.
 */
package io.weir.node;
