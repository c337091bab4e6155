/**
 * Runs the {@code :address-hook}, which asks a network that ignores ARP announcements, such as a cloud, to route the
 * master's addresses to this host. keepalived elects the master; this package only follows its decision.
 */
package io.weir.node.cloud;
