// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** Which backups serve while too few other targets can. */
public enum UseBackups {
    /** The first one that can, in the order of the configuration. */
    FIRST,
    ALL
}
