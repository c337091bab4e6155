/**
 * Finds problems that involve several configuration keys. Such settings may contradict each other, or have no effect.
 * They may also let unauthorized users read from the node or control it.
 */
package io.weir.config.lint;
