/** Keeps the BPF maps in sync with the desired state. All changes go through one queue and run on one thread. */
package io.weir.engine.loop;
