/**
 * Health checks and name lookups of the configured targets: decides which ones this node makes, follows the engine's
 * configuration, and reports the results to the engine. The single checks and lookups are in {@code probe}.
 */
package io.weir.node.checks;
