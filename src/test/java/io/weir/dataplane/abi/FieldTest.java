// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.MemorySegment;
import java.util.HexFormat;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FieldTest {

    @ParameterizedTest
    @CsvSource({
        "1, false, f1, f1",
        "2, false, f1e2, e2f1",
        "2, true, f1e2, f1e2",
        "4, false, f1e2d3c4, c4d3e2f1",
        "4, true, f1e2d3c4, f1e2d3c4",
        "8, false, f1e2d3c4b5a69788, 8897a6b5c4d3e2f1",
        "8, true, f1e2d3c4b5a69788, f1e2d3c4b5a69788"
    })
    void struct_fields_are_unsigned_and_use_their_declared_byte_order(
            int width, boolean bigEndian, String valueHex, String storedHex) {
        Field field = new Field("x", 3, width, 2, bigEndian);
        long value = Long.parseUnsignedLong(valueHex, 16);
        byte[] struct = new byte[3 + 2 * width + 1];
        field.set(struct, 1, value);
        assertThat(HexFormat.of().formatHex(struct)).isEqualTo("00".repeat(3 + width) + storedHex + "00");
        assertThat(field.get(struct, 0, 1)).isEqualTo(value);
        assertThat(field.get(struct, width, 0)).isEqualTo(value);
        assertThat(field.get(MemorySegment.ofArray(struct), 1)).isEqualTo(value);
    }
}
