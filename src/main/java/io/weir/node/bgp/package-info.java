// SPDX-License-Identifier: Apache-2.0
/** Tells the routing daemon BIRD which VIPs and source prefixes to announce, and reads its BGP and BFD sessions. */
package io.weir.node.bgp;
