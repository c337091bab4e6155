/**
 * Checks and changes the host for a data path: kernel version, pins, interfaces, neighbours and kernel settings. Each
 * change is recorded, so that it can be undone after a crash. Does not deal with programs or the contents of maps.
 */
package io.weir.dataplane.host;
