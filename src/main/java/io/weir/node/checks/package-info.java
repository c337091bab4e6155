/**
 * Health checks and name lookups of the configured targets: selects those that this node runs, tracks the engine's
 * configuration, and reports the results to the engine. The checks and lookups themselves are in {@code probe}.
 */
package io.weir.node.checks;
