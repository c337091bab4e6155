/**
 * Loads the programs with their maps. Writes the engine's image and the host's addresses to the maps, and reads the
 * counters. Does not deal with individual flows or hooks.
 */
package io.weir.dataplane.maps;
