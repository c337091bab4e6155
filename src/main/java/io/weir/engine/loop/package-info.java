/**
 * Keeps the BPF maps in sync with the desired state. All changes go through one queue and run on one thread. This
 * package reaches the kernel only through the {@code image} package, and peers only through {@link
 * io.weir.engine.loop.Outbox}.
 */
package io.weir.engine.loop;
