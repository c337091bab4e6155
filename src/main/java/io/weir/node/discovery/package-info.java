// SPDX-License-Identifier: Apache-2.0
/**
 * Follows the SRV records and files that list targets, reports the lists to the engine, and stores them for the next
 * start. It knows nothing about health checks or peers.
 */
package io.weir.node.discovery;
