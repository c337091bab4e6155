/**
 * The failover drill: load balancers whose VIPs keepalived moves, in network namespaces, and a client that holds connections
 * through them and checks every byte. Used by the benchmarks and by tests in {@code lab}.
 */
package io.weir.failover;
