/** Implements the interfaces in {@code io.weir.api} for a running node. */
package io.weir.node.operations;
