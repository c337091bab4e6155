// SPDX-License-Identifier: Apache-2.0
/**
 * Implements {@code weir rebalance}: counts a proxy's connections, resets the surplus, and makes the engine steer the
 * reconnecting clients. {@link io.weir.policy.Imbalance} has the arithmetic.
 */
package io.weir.node.rebalance;
