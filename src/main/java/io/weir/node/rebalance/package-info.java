// SPDX-License-Identifier: Apache-2.0
/**
 * Implements {@code weir rebalance}. It resets connections of overloaded targets, and sends the reconnecting clients to
 * underloaded targets. {@link io.weir.policy.Imbalance} calculates how many connections to move.
 */
package io.weir.node.rebalance;
