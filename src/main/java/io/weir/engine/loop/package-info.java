/**
 * The engine's main loop. One thread takes commands and observations from a queue and applies them to the state. It
 * then computes the desired map contents, writes the differences, answers the commands and publishes a snapshot. The
 * loop accesses the kernel only through the interfaces in the {@code image} package, and peers only through {@link
 * io.weir.engine.loop.Outbox}.
 */
package io.weir.engine.loop;
