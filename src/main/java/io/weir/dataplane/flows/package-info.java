/**
 * Reads the flow table and its events, and changes flows by commands to the data path. Implements the ports of {@code
 * flow} for this node's flows and for the shadows of peers' flows.
 */
package io.weir.dataplane.flows;
