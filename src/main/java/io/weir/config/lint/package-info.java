/**
 * Checks a configuration whose keys are valid one by one: finds parts that contradict each other, have no effect, or
 * let others read or steer the node.
 */
package io.weir.config.lint;
