// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

/** A protocol timer or polling interval. It is the unit for a time that depends on the timer rather than on the CPU. */
record Timer(String name, double millis) {

    /** Creates a performance goal: {@code measuredMillis} must not exceed {@code factor} times this timer. */
    Goal atMost(String label, double measuredMillis, double factor) {
        return Goal.atMost(
                label + " / " + name + " (" + Numbers.format(millis) + " ms)", measuredMillis / millis, factor);
    }
}
