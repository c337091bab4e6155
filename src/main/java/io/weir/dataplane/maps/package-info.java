/**
 * Loads the BPF programs with their maps. Writes the configuration and the host's addresses to the maps, and reads the
 * counters. Does not deal with individual flows or hooks.
 */
package io.weir.dataplane.maps;
