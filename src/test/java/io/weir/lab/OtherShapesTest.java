// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.CsvSource;

/** Adds the remaining pairs of a shape and a mode. */
@Tag("slow")
@CsvSource({"ONE_ARM, TC", "TWO_ARM, NATIVE", "ONE_ARM, GENERIC"})
class OtherShapesTest extends ShapesTest {}
