/**
 * Checks across keys that are each valid: finds settings that contradict each other, have no effect, or let others read
 * or control the node.
 */
package io.weir.config.lint;
