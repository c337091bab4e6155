// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

/**
 * The data path's reason codes as strings, because this package may not use its enum. The build generates the constants
 * from {@code bpf/abi/reason.h}, and inserts them into {@code src/main/templates/ReasonCodes.java}.
 */
final class ReasonCodes {
    // GENERATED ROWS

    private ReasonCodes() {}
}
