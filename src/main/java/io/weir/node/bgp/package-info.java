// SPDX-License-Identifier: Apache-2.0
/** Passes the VIPs and source prefixes to BIRD for announcement, and queries the state of its BGP and BFD sessions. */
package io.weir.node.bgp;
