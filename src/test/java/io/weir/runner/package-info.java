// SPDX-License-Identifier: Apache-2.0
/**
 * Runs JUnit classes in several JVMs for {@code ./weir test}. Maven's Surefire is not used for that, because it cannot
 * choose which classes run at the same time; see {@link io.weir.runner.Schedule}.
 */
package io.weir.runner;
