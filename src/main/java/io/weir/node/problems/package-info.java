/** Detects and lists the problems of a running node. */
package io.weir.node.problems;
