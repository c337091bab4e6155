// SPDX-License-Identifier: Apache-2.0
/** Tells BIRD which VIPs to announce, and asks it for its sessions. */
package io.weir.node.bgp;
