package io.weir.linux.bpf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfLink.LinkInfo;
import io.weir.linux.net.NetworkChanges;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@LabTest
class AttachTest {

    private static final byte[] ELF = Clang.compileBpf(LibbpfTest.source());

    private final Namespaces namespaces = new Namespaces("link");
    private BpfObject object = BpfObject.open("fixture", ELF);

    @BeforeEach
    void prepare() {
        object.load();
        namespaces.create("a");
        namespaces.create("b");
        namespaces.connect("a", "left", "b", "right");
    }

    @AfterEach
    void cleanUp() {
        object.close();
        namespaces.close();
    }

    @Test
    void a_pinned_xdp_link_stays_attached_after_its_descriptor_is_closed() throws Exception {
        Path pin =
                Path.of("/sys/fs/bpf/weirtest-link-" + ProcessHandle.current().pid());
        try (BpfProgram first = object.program("first").loaded();
                BpfProgram second = object.program("second").loaded()) {
            inNamespace(() -> {
                int ifindex = NetworkInterfaces.index("left").orElseThrow();
                try (BpfLink link = BpfLink.xdp(second, ifindex, Xdp.Mode.NATIVE)) {
                    link.pin(pin);
                }
                assertThat(Xdp.query(ifindex))
                        .contains(new Xdp.Attached(second.info().id(), Xdp.Mode.NATIVE));
                try (BpfLink adopted = BpfLink.open(pin);
                        BpfObject reopened = BpfObject.open("again", ELF)) {
                    reopened.load();
                    try (BpfProgram replacement = reopened.program("second").loaded()) {
                        adopted.update(replacement);
                        assertThat(adopted.info())
                                .isEqualTo(new LinkInfo(
                                        LinkInfo.XDP,
                                        adopted.info().id(),
                                        replacement.info().id(),
                                        ifindex,
                                        0));
                    }
                    assertThatThrownBy(() -> BpfLink.xdp(first, ifindex, Xdp.Mode.NATIVE))
                            .hasMessageContaining("EBUSY");
                    adopted.detach();
                    assertThat(Xdp.query(ifindex)).isEmpty();
                }
                return null;
            });
        } finally {
            Files.deleteIfExists(pin);
        }
    }

    @Test
    void a_generic_xdp_link_is_reported_as_generic() throws Exception {
        try (BpfProgram second = object.program("second").loaded()) {
            inNamespace(() -> {
                int ifindex = NetworkInterfaces.index("left").orElseThrow();
                try (BpfLink link = BpfLink.xdp(second, ifindex, Xdp.Mode.GENERIC)) {
                    assertThat(Xdp.query(ifindex).map(Xdp.Attached::mode)).contains(Xdp.Mode.GENERIC);
                    assertThat(link.info().interfaceIndex()).isEqualTo(ifindex);
                }
                assertThat(Xdp.query(ifindex)).isEmpty();
                return null;
            });
        }
    }

    @Test
    void tcx_attaches_to_ingress_and_egress() throws Exception {
        assumeTrue(BpfLink.hasTcx(), "lacks TCX");
        try (BpfProgram marked = object.program("marked").loaded()) {
            inNamespace(() -> {
                int ifindex = NetworkInterfaces.index("left").orElseThrow();
                try (BpfLink in = BpfLink.tcx(marked, ifindex, TcDirection.INGRESS);
                        BpfLink out = BpfLink.tcx(marked, ifindex, TcDirection.EGRESS)) {
                    assertThat(in.info().attachType()).isEqualTo(46);
                    assertThat(out.info().attachType()).isEqualTo(47);
                    assertThat(out.info().type()).isEqualTo(LinkInfo.TCX);
                }
                return null;
            });
        }
    }

    @Test
    void a_tc_filter_on_a_clsact_qdisc_can_be_queried_replaced_and_detached() throws Exception {
        try (BpfProgram marked = object.program("marked").loaded()) {
            inNamespace(() -> {
                int ifindex = NetworkInterfaces.index("left").orElseThrow();
                TcFilter filter = new TcFilter(ifindex, TcDirection.EGRESS, 77, 1);
                assertThat(filter.query()).isEmpty();
                assertThat(TcFilter.createClsact(ifindex)).isTrue();
                assertThat(TcFilter.createClsact(ifindex)).isFalse();
                assertThat(filter.query()).isEmpty();
                filter.attach(marked);
                filter.attach(marked);
                assertThat(filter.query()).hasValue(marked.info().id());
                filter.detach();
                filter.detach();
                assertThat(filter.query()).isEmpty();
                TcFilter.destroyClsact(ifindex);
                assertThat(TcFilter.createClsact(ifindex)).isTrue();
                return null;
            });
        }
    }

    @Test
    void a_bpf_program_sees_the_given_ingress_interface_during_a_test_run() throws Exception {
        try (BpfProgram first = object.program("first").loaded()) {
            inNamespace(() -> {
                int ifindex = NetworkInterfaces.index("left").orElseThrow();
                assertThat(TestRun.xdp(new byte[64], ifindex).run(first).packet())
                        .startsWith(ifindex);
                return null;
            });
        }
    }

    @Test
    void only_interfaces_in_the_current_network_namespace_are_visible() throws Exception {
        inNamespace(() -> {
            assertThat(NetworkInterfaces.all()).containsOnlyKeys("lo", "left");
            assertThat(NetworkInterfaces.name(NetworkInterfaces.index("left").orElseThrow()))
                    .contains("left");
            assertThat(NetworkInterfaces.index("right")).isEmpty();
            assertThat(NetworkInterfaces.name(4711)).isEmpty();
            assertThat(NetworkInterfaces.driver("left")).contains("veth");
            assertThat(NetworkInterfaces.driver("lo")).isEqualTo(Optional.empty());
            return null;
        });
    }

    @Test
    void adding_an_address_wakes_a_thread_that_waits_for_network_changes() throws Exception {
        NetworkChanges changes = inNamespace(() -> new NetworkChanges(NetworkChanges.ALL));
        CompletableFuture<Boolean> notified = CompletableFuture.supplyAsync(changes::await);
        namespaces.run("a", "ip address add 10.9.8.1/24 dev left");
        assertThat(notified.get(10, TimeUnit.SECONDS)).isTrue();
        // Closing NetworkChanges must wake a thread that is blocked in await().
        CompletableFuture<Void> loopExit = CompletableFuture.runAsync(() -> {
            while (changes.await()) {
                // Discard leftover events. Adding one address can cause several events.
            }
            changes.release();
        });
        changes.close();
        assertThat(loopExit.get(10, TimeUnit.SECONDS)).isNull();
    }

    @Test
    void closing_the_network_change_listener_is_harmless_after_its_socket_was_released() throws Exception {
        NetworkChanges changes = inNamespace(() -> new NetworkChanges(NetworkChanges.ALL));
        changes.release();
        changes.close();
        assertThat(changes.await()).isFalse();
    }

    private <T> T inNamespace(Callable<T> work) throws Exception {
        return NetworkNamespace.run(namespaces.path("a"), work);
    }
}
