// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** When a ready node announces a proxy's VIP by BGP. */
public enum Announce {
    ALWAYS,
    /** While one of its targets takes connections and has not failed. */
    WHEN_HEALTHY
}
