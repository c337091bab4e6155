/**
 * A node's integration with its host: the lock on its pins, its runtime files, the host's interfaces and VIPs,
 * readiness for VIPs, checks of the host's settings, and the heap. Reports network changes to the engine.
 */
package io.weir.node.host;
