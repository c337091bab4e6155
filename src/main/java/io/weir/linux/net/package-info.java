/**
 * Network interfaces, addresses, routes, neighbours and nftables chains through netlink, and raw sockets.
 */
package io.weir.linux.net;
