/**
 * Attaches the programs to XDP and TC, chooses the mode for each interface, and detaches a data path. Does not deal
 * with flows.
 */
package io.weir.dataplane.attach;
