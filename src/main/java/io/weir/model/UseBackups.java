// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** Which backup targets are used while too few regular targets are available. */
public enum UseBackups {
    /** The first available backup, in the order of the configuration. */
    FIRST,
    ALL
}
