/**
 * Loads the programs with their maps. Writes the engine's image and the host's addresses to the maps, and reads the
 * counters. Knows no single flow and no hook.
 */
package io.weir.dataplane.maps;
