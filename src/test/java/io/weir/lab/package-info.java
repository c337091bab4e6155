/**
 * Tests with real programs, the real kernel and real connections. Hosts are network namespaces, linked by veth pairs.
 * Weir runs as a separate process. The tests use its command line and the public classes of all packages.
 */
package io.weir.lab;
