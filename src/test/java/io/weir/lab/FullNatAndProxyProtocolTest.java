// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs several groups of tests on one node for each attach mode. Those of full NAT come first, because they must work
 * while IP forwarding is off, and the tests with plain NAT turn it on.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
@ParameterizedClass(name = "{0}, PROXY protocol {2} with {1}")
@CsvSource({"TC, full-nat, v2", "NATIVE, full-nat, v1", "GENERIC, nat, v2"})
class FullNatAndProxyProtocolTest {

    private static Office office;

    @Parameter(0)
    XdpMode mode;

    @Parameter(1)
    String translation;

    @Parameter(2)
    String version;

    @BeforeParameterizedClassInvocation
    static void build(XdpMode mode) {
        office = new Office(mode);
    }

    @AfterParameterizedClassInvocation
    static void close() {
        office.close();
    }

    @Nested
    @Order(1)
    class FullNat extends FullNatCases {
        FullNat() {
            super(office);
        }
    }

    @Nested
    @Order(2)
    class CrossFamily extends CrossFamilyCases {
        CrossFamily() {
            super(office, 2);
        }
    }

    @Nested
    @Order(3)
    class Fragmentation extends FragmentationCases {
        Fragmentation() {
            super(office);
        }
    }

    @Nested
    @Order(4)
    class ProxyProtocol extends ProxyProtocolCases {
        ProxyProtocol() {
            super(office, mode, translation, version);
        }
    }

    @Nested
    @Order(5)
    class PerDatagram extends PerDatagramCases {
        PerDatagram() {
            super(office);
        }
    }
}
