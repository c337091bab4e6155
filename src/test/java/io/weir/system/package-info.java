/**
 * The system test. A seed gives a {@link io.weir.system.Scenario}: a network, proxies, traffic and events. A trial runs it on real
 * nodes in network namespaces, records what the sockets of clients and servers see, and checks the invariants. It knows the
 * product only by its configuration file, its admin API and its manual.
 */
package io.weir.system;
