/**
 * The engine's loop. One thread takes commands and facts from its mailbox, applies them to the state, plans, writes the
 * differences, answers, and publishes a snapshot. Reaches the kernel only through the interfaces in {@code image}, and
 * peers through {@link io.weir.engine.loop.Outbox}.
 */
package io.weir.engine.loop;
