/**
 * The failover test ("drill"). Load balancers run in network namespaces, and keepalived moves their VIPs. A client
 * keeps connections open through the load balancers and checks every byte. The benchmarks and the tests in {@code lab}
 * use this package.
 */
package io.weir.failover;
