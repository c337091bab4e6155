/** The glue that shares a node's target states, flows and configuration with its peers. */
package io.weir.node.peers;
