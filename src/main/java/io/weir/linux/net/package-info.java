/**
 * Provides netlink access to interfaces, addresses, routes, neighbours and nftables chains. Also provides raw sockets.
 */
package io.weir.linux.net;
