// SPDX-License-Identifier: Apache-2.0
/**
 * Discovers targets by watching SRV records and target files. Reports the discovered targets to the engine, and stores
 * them for the next start. This package knows nothing about health checks or peers.
 */
package io.weir.node.discovery;
