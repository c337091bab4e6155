/**
 * Runs the {@code :address-hook} program. Some networks, such as clouds, ignore ARP announcements. The program asks
 * such a network to route the VRRP master's addresses to this host. keepalived elects the master; this package only
 * follows its decision.
 */
package io.weir.node.cloud;
