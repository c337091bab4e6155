// SPDX-License-Identifier: Apache-2.0
/**
 * Tells the routing daemon BIRD which VIPs and source prefixes to announce. Also asks BIRD for the state of the BGP and
 * BFD sessions.
 */
package io.weir.node.bgp;
