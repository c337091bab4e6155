// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.ClassOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestClassOrder;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs several groups of tests on one node, in each attach mode (XDP or TC). The full NAT tests must run first, because
 * they need IP forwarding to be off. Later tests use plain NAT, which turns IP forwarding on and leaves it on.
 */
@LabTest
@TestClassOrder(ClassOrderer.OrderAnnotation.class)
class FullNatAndProxyProtocolTest {

    private static OfficeNetwork office;
    private static Lab.Checkpoint checkpoint;

    @BeforeAll
    static void build() {
        office = new OfficeNetwork(XdpMode.GENERIC);
        checkpoint = office.lab.checkpoint();
    }

    @AfterAll
    static void close() {
        office.close();
    }

    /** Runs the nested test classes in each XDP mode, and then removes the servers and hosts that the tests added. */
    abstract static class InEachMode {

        @Parameter(0)
        XdpMode mode;

        @BeforeParameterizedClassInvocation
        static void switchTo(XdpMode mode) {
            office.switchMode(mode, FullNatCases.API_AND_METRICS);
            for (Host client : List.of(office.client, office.neighbour, office.near)) {
                client.setEphemeralPorts(25_000 + 10_000 * mode.ordinal(), 10_000);
            }
        }

        @AfterParameterizedClassInvocation
        static void restoreNetwork(XdpMode mode) {
            office.lab.rollBack(checkpoint);
            List.of(office.router, office.neighbour).forEach(host -> host.ip("neigh flush all"));
            assertThat(office.weir.attachMode("eth0")).isEqualToIgnoringCase(mode.name());
        }
    }

    @Nested
    @Order(1)
    @ParameterizedClass(name = "{0}")
    @ValueSource(strings = {"GENERIC", "NATIVE", "TC"})
    class Translation extends InEachMode {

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
    }

    @Nested
    @Order(2)
    @ParameterizedClass(name = "{0}, {2} with {1}")
    @CsvSource({"NATIVE, full-nat, v1", "NATIVE, full-nat, v2", "TC, full-nat, v2", "GENERIC, nat, v2"})
    class ProxyProtocol extends InEachMode {

        @Parameter(1)
        String translation;

        @Parameter(2)
        String version;

        @Nested
        class Header extends ProxyProtocolCases {
            Header() {
                super(office, mode, translation, version);
            }
        }
    }

    @Nested
    @Order(3)
    @ParameterizedClass(name = "{0}")
    @ValueSource(strings = {"GENERIC", "NATIVE", "TC"})
    class PerDatagram extends InEachMode {

        @Nested
        class Balancing extends PerDatagramCases {
            Balancing() {
                super(office);
            }
        }
    }
}
