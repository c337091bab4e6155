/**
 * What a data path needs of its host and changes there: the kernel's version, pins, interfaces, neighbours and kernel
 * settings. Each change is recorded, so that it can be undone after a crash. Knows no program and no map's contents.
 */
package io.weir.dataplane.host;
