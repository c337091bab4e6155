/**
 * Reads this node's VRRP roles from keepalived's notify FIFO, and reads keepalived's configuration file. The roles and
 * their state machine are in {@code policy}. This package only observes; keepalived moves the VIPs.
 */
package io.weir.node.vip;
