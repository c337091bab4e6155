/**
 * The system test. A random seed generates a {@link io.weir.system.Scenario}: a network, proxies, traffic and events.
 * The test runs the scenario on real nodes in network namespaces. It records what the sockets of clients and servers
 * see, and checks the invariants. It is a black-box test that relies only on Weir's configuration file, admin API and
 * manual.
 */
package io.weir.system;
