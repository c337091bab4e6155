// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** Controls when a node announces a proxy's VIP by BGP. In all cases, the node must be ready for traffic. */
public enum Announce {
    ALWAYS,
    /** Announce the VIP only while at least one target is available. */
    WHEN_HEALTHY
}
