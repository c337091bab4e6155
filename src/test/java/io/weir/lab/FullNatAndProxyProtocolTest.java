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
 * Runs {@link FullNatCases} and {@link ProxyProtocolCases} on one node for each attach mode. Full NAT comes first,
 * because it checks that IP forwarding is off, and the PROXY protocol with plain NAT turns it on.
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
    class ProxyProtocol extends ProxyProtocolCases {
        ProxyProtocol() {
            super(office, mode, translation, version);
        }
    }
}
