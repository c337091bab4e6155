/**
 * Selects the health checks and name lookups that this node runs, keeps them in line with the configuration, and
 * reports their results to the engine. The checks and lookups are implemented in {@code probe}.
 */
package io.weir.node.checks;
