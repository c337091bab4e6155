/**
 * Takes over from the data path of an earlier process without losing a connection: reuses its maps where they fit, and
 * copies their contents where sizes or structs differ. Only this package knows the layouts of earlier versions.
 */
package io.weir.dataplane.upgrade;
