/**
 * Attaches the programs to XDP and TC, chooses the mode for each interface, and detaches a data path. Knows no flow.
 */
package io.weir.dataplane.attach;
