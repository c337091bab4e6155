/**
 * Prepares the host for the data path: checks kernel features, and manages BPF pins, interfaces, neighbours and
 * sysctls. Each change is recorded, so that it can be undone after a crash. Does not load programs or fill maps.
 */
package io.weir.dataplane.host;
