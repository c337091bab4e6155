package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.host.DataPathLocations;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests two instances of Weir on one host, each with its own directory of pinned BPF objects. */
@LabTest
class TwoDataPathsTest {

    private static final Endpoint LOOPBACK_TARGET = Endpoint.of("127.0.0.1", 8080);
    private static final Endpoint V6_TARGET = Endpoint.of("2001:db8::2", 8080);

    private final Namespaces namespaces = new Namespaces("tw");
    private final List<Path> pinPaths = List.of(pinPath("one"), pinPath("two"));

    @BeforeEach
    void prepare() {
        namespaces.create("lb");
        namespaces.create("other");
        namespaces.create("peer");
        namespaces.connect("lb", "front0", "peer", "eth0");
        namespaces.connect("lb", "front1", "peer", "eth1");
        namespaces.connect("other", "front0", "peer", "eth2");
    }

    @AfterEach
    void cleanUp() throws Exception {
        for (Path path : pinPaths) {
            inNamespace("lb", () -> Detach.everythingUnder(path));
        }
        namespaces.close();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shared_sysctls_are_restored_only_when_the_last_data_path_is_detached(int first) throws Exception {
        String before = sysctls();
        attach(0, "front0", TcHook.Kind.LINK);
        attach(1, "front1", TcHook.Kind.LINK);
        assertThat(sysctl("net.ipv6.conf.all.forwarding")).isEqualTo("1");

        int last = 1 - first;
        List<String> report = inNamespace("lb", () -> Detach.everythingUnder(pinPaths.get(first)));
        assertThat(report)
                .contains("left net.ipv6.conf.all.forwarding: the data path under " + pinPaths.get(last) + " needs it");
        assertThat(sysctl("net.ipv6.conf.all.forwarding")).isEqualTo("1");
        for (String name : List.of("ipv4.conf.%s.forwarding", "ipv4.conf.%s.route_localnet")) {
            assertThat(sysctl("net." + name.formatted("front" + first))).isEqualTo("0");
            assertThat(sysctl("net." + name.formatted("front" + last))).isEqualTo("1");
        }
        assertThat(sysctl("net.ipv6.conf.front" + last + ".forwarding")).isEqualTo("1");

        inNamespace("lb", () -> Detach.everythingUnder(pinPaths.get(last)));
        assertThat(sysctls()).isEqualTo(before);
    }

    @ParameterizedTest
    @EnumSource(TcHook.Kind.class)
    void two_weir_instances_cannot_share_an_interface(TcHook.Kind kind) throws Exception {
        attach(0, "front0", kind);
        inNamespace("lb", () -> {
            try (KernelDataplane second = openWithTargets(1, kind)) {
                assertThatThrownBy(() -> attach(second, "front0"))
                        .isInstanceOf(DataplaneException.class)
                        .hasMessageContaining("interface front0 is held by the data path under " + pinPaths.getFirst());
                assertThat(isAttached(0, kind)).isTrue();

                Detach.everythingUnder(pinPaths.getFirst());
                attach(second, "front0");
                return null;
            }
        });
        assertThat(isAttached(1, kind)).isTrue();
    }

    @Test
    void detach_removes_only_the_tc_filters_of_its_own_data_path() throws Exception {
        attach(0, "front0", TcHook.Kind.FILTER);
        attach(1, "front1", TcHook.Kind.FILTER);
        assertThat(inNamespace("lb", () -> Detach.everythingUnder(pinPaths.getFirst())))
                .contains("detached TC ingress from front0")
                .noneMatch(line -> line.matches("(detached|removed) .*front1"));
        assertThat(namespaces.run("lb", "tc filter show dev front1 ingress")).contains("weir_ingress");
        assertThat(namespaces.run("lb", "tc qdisc show dev front0")).doesNotContain("clsact");
    }

    @Test
    void another_network_namespace_can_inspect_a_data_path_but_cannot_change_it() throws Exception {
        attach(0, "front0", TcHook.Kind.LINK);

        assertOtherNamespaceGetsHint();
        assertOtherNamespaceCannotOpenOrDetach();
        assertSameNameInOtherNamespaceDoesNotConflict();
    }

    private void assertOtherNamespaceCannotOpenOrDetach() throws Exception {
        String expectedMessage =
                "the data path under " + pinPaths.getFirst() + " is attached in another network namespace";
        assertThatThrownBy(() -> inNamespace("other", () -> open(0, TcHook.Kind.LINK)))
                .isInstanceOf(DataplaneException.class)
                .hasMessageContaining(expectedMessage);
        assertThatThrownBy(() -> inNamespace("other", () -> Detach.everythingUnder(pinPaths.getFirst())))
                .hasMessageContaining(expectedMessage)
                .hasMessageContaining("nsenter --net=" + namespaces.path("lb"));
        assertThat(isAttached(0, TcHook.Kind.LINK)).isTrue();
    }

    /** Asserts that a user in the wrong network namespace is told which one to enter. */
    private void assertOtherNamespaceGetsHint() throws Exception {
        assertThat(inNamespace("lb", () -> otherNamespaceHint(0))).isEmpty();
        assertThat(inNamespace("lb", () -> hooks(0))).containsExactly("front0");
        assertThat(inNamespace("other", () -> otherNamespaceHint(0)))
                .hasValue("is attached in another network namespace: enter that namespace (nsenter --net="
                        + namespaces.path("lb") + ")");
        assertThat(inNamespace("other", () -> hooks(0))).isEmpty();
        assertThat(inNamespace("other", () -> DataPathLocations.missingMessage(pinPaths.getLast())))
                .startsWith("nothing is pinned under " + pinPaths.getLast())
                .contains("other pin paths on this host: ", pinPaths.getFirst().toString());
    }

    private void assertSameNameInOtherNamespaceDoesNotConflict() throws Exception {
        inNamespace("other", () -> {
            try (KernelDataplane dataplane = open(1, TcHook.Kind.LINK)) {
                attach(dataplane, "front0");
            }
            return Detach.everythingUnder(pinPaths.getLast());
        });
        assertThat(isAttached(0, TcHook.Kind.LINK)).isTrue();
        assertThat(sysctl("net.ipv6.conf.all.forwarding")).isEqualTo("1");
    }

    private Optional<String> otherNamespaceHint(int instance) {
        try (PinnedDataplane pinned =
                PinnedDataplane.open(pinPaths.get(instance)).orElseThrow()) {
            return pinned.otherNamespaceHint();
        }
    }

    private Set<String> hooks(int instance) {
        try (PinnedDataplane pinned =
                PinnedDataplane.open(pinPaths.get(instance)).orElseThrow()) {
            return pinned.read().hooks().keySet();
        }
    }

    @Test
    void a_data_path_can_be_attached_again_after_its_network_namespace_was_deleted() throws Exception {
        attach(0, "front0", TcHook.Kind.LINK);
        namespaces.remove("lb");
        namespaces.create("lb");
        // The old veth peer may still exist, because the kernel deletes namespaces asynchronously. Use a new name.
        namespaces.connect("lb", "front0", "peer", "again");
        String before = sysctls();
        attach(0, "front0", TcHook.Kind.LINK);
        assertThat(isAttached(0, TcHook.Kind.LINK)).isTrue();
        inNamespace("lb", () -> Detach.everythingUnder(pinPaths.getFirst()));
        assertThat(sysctls()).isEqualTo(before);
    }

    private void attach(int instance, String name, TcHook.Kind kind) throws Exception {
        inNamespace("lb", () -> {
            try (KernelDataplane dataplane = openWithTargets(instance, kind)) {
                attach(dataplane, name);
                return instance;
            }
        });
    }

    private static void attach(KernelDataplane dataplane, String name) {
        int index = NetworkInterfaces.index(name).orElseThrow();
        dataplane.apply(new Write.Attach(name, new Image.Hook(index, XdpMode.TC)));
    }

    private KernelDataplane openWithTargets(int instance, TcHook.Kind kind) {
        KernelDataplane dataplane = open(instance, kind);
        dataplane.apply(new Write.PutTarget(1, LOOPBACK_TARGET));
        dataplane.apply(new Write.PutTarget(2, V6_TARGET));
        return dataplane;
    }

    private KernelDataplane open(int instance, TcHook.Kind kind) {
        Settings settings = Settings.DEFAULT.withPinPath(pinPaths.get(instance)).withMaxConnections(1000);
        return KernelDataplane.open(
                settings, new LoadedPrograms.Options(StubPrograms.files(), kind, Set.of(), _ -> {}));
    }

    /** Returns whether the data path is attached to the interface "front0" in the namespace "lb". */
    private boolean isAttached(int instance, TcHook.Kind kind) throws Exception {
        return inNamespace("lb", () -> {
            TcHook hook = new TcHook(new HostRecord(pinPaths.get(instance)), kind);
            return hook.isAttached("front0", NetworkInterfaces.index("front0").orElseThrow(), TcDirection.INGRESS);
        });
    }

    private String sysctl(String name) {
        return namespaces.run("lb", "sysctl -n " + name).strip();
    }

    private String sysctls() {
        return namespaces.run(
                "lb", "sysctl -a 2>/dev/null | grep -E '^net.ipv[46].conf.*(forwarding|route_localnet) =' | sort");
    }

    private static Path pinPath(String name) {
        return Path.of("/sys/fs/bpf/weirtest-tw-" + name + "-"
                + ProcessHandle.current().pid());
    }

    private <T> T inNamespace(String role, Callable<T> task) throws Exception {
        return NetworkNamespace.run(namespaces.path(role), task);
    }
}
