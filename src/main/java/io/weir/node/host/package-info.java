/**
 * Connects a node to its host: locks the pinned BPF objects, writes the runtime files, tracks interfaces, VIPs and
 * readiness, checks the host's settings, and keeps the heap small. Reports network changes to the engine.
 */
package io.weir.node.host;
