/**
 * The VRRP roles of this node, which keepalived reports through its notify FIFO, and what keepalived's file says. The
 * roles and their state machine are in {@code policy}. This package only follows the roles; keepalived moves the VIPs.
 */
package io.weir.node.vip;
