/** Provides raw sockets, and netlink access to interfaces, addresses, routes, neighbours and nftables chains. */
package io.weir.linux.net;
