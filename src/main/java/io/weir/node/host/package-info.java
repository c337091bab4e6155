/**
 * How a node fits into its host: the lock on its pins, the host's interfaces and VIPs, whether the host is ready for
 * VIPs, and the memory of the process. Reports changes of the network to the engine.
 */
package io.weir.node.host;
