/**
 * Takes over the data path of an earlier Weir process without losing a connection. Compatible BPF maps are reused. If a
 * map's size or struct layout has changed, its contents are copied to a new map. Only this package knows the layouts of
 * earlier versions.
 */
package io.weir.dataplane.upgrade;
