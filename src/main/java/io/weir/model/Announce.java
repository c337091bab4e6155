// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** Controls when a node announces a proxy's VIP by BGP. In all cases, the node must be ready for traffic. */
public enum Announce {
    ALWAYS,
    /** The VIP is announced only while at least one target accepts connections and is not unhealthy. */
    WHEN_HEALTHY
}
