// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the combinations of topology and XDP mode that {@link ShapesTest} omits. */
@Tag("slow")
@CsvSource({"ONE_ARM, TC", "ONE_ARM, GENERIC", "TWO_ARM, NATIVE"})
class OtherShapesTest extends ShapesTest {}
