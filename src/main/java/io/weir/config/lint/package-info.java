/**
 * Finds problems that involve several configuration keys: settings that contradict each other, have no effect, or let
 * others read or control the node.
 */
package io.weir.config.lint;
