// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs {@link CrossFamilyCases} and {@link FragmentationCases}. They share this class so that testing another kernel
 * needs only one VM boot.
 *
 * <p>The property {@code weir.megabytes} sets the size of the bulk transfers. The default is a gigabyte in each
 * direction.
 */
@LabTest
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = {"TC", "NATIVE"})
class CrossFamilyTest {

    private static OfficeNetwork office;

    @Parameter
    XdpMode mode;

    @BeforeParameterizedClassInvocation
    static void build(XdpMode mode) {
        office = new OfficeNetwork(mode);
    }

    @AfterParameterizedClassInvocation
    static void close() {
        office.close();
    }

    @Nested
    class Translation extends CrossFamilyCases {
        Translation() {
            super(office, Integer.getInteger("weir.megabytes", 1024));
        }
    }

    @Nested
    class Fragmentation extends FragmentationCases {
        Fragmentation() {
            super(office);
        }
    }
}
