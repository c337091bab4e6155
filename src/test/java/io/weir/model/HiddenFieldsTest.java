// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.CompiledClass;
import io.weir.config.ConfigFile;
import io.weir.engine.GroupStatus;
import io.weir.engine.Snapshot;
import io.weir.probe.Probe;
import io.weir.stats.Connections;
import java.lang.classfile.CodeElement;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests that copying a record loses none of its fields.
 *
 * <p>Adding a component to a public record would break Weir's API. So newer fields are "hidden": they are attached to
 * one of the record's existing lists (see {@link AnnotatedList}). A careless copy can drop them.
 */
class HiddenFieldsTest {

    /**
     * Maps each record to the classes that are allowed to call its constructor. Other code must use the {@code with}
     * methods.
     */
    private static final Map<Class<?>, List<String>> CREATORS = Map.ofEntries(
            Map.entry(Proxy.class, List.of("ProxyKeys", "Flags")),
            Map.entry(Listen.class, List.of("ListenKeys", "Flags")),
            Map.entry(Group.class, List.of("GroupKind", "Flags")),
            Map.entry(HealthCheck.class, List.of("HealthCheckKeys", "HealthChecks")),
            Map.entry(Cluster.class, List.of("ClusterKeys")),
            Map.entry(ControlPlane.class, List.of("SettingsKeys")),
            Map.entry(Settings.class, List.of("SettingsKeys")),
            Map.entry(Probe.class, List.of("HealthChecks", "ProbeRoutes")),
            Map.entry(BgpStatus.class, List.of("Bird")),
            Map.entry(Connections.Page.class, List.of()),
            Map.entry(Snapshot.ProxyStatus.class, List.of("ProxyParts$ProxyPlanner")),
            Map.entry(Snapshot.RouteStatus.class, List.of("ProxyParts$ProxyPlanner")),
            Map.entry(Snapshot.SniRouteStatus.class, List.of("ProxyParts$ProxyPlanner")));

    private static final List<CompiledClass> PRODUCT_CLASSES = CompiledClass.productClasses();

    private static final Desired WITH_HIDDEN_FIELDS = ConfigFile.parse("""
            {:proxies [{:name "web" :mode :full-nat :listen {:interfaces ["eth0"] :addresses ["192.0.2.1" "192.0.2.2"] :port 80}
                        :health-check {:type :http :method "HEAD" :proxy-protocol true}
                        :default-target {:host "a.example" :port 80 :name "a" :optional true}}]
             :settings {:source-addresses ["10.0.0.9"] :source-networks ["10.9.0.0/28"] :bgp {:enabled true} :commands {"x" ["/bin/true"]} :revisions true
                        :cluster {:bind-address :auto :keyring-file "/k"}}}
            """, "hidden.edn");

    private static List<String> forbiddenConstructions(List<CompiledClass> classes) {
        List<String> violations = new ArrayList<>();
        CREATORS.forEach((record, creators) -> classes.stream()
                .filter(type -> type.dependencies().contains(record.getName()))
                .filter(type -> !type.name().equals(record.getName()) && !creators.contains(type.shortName()))
                .forEach(type -> type.model().methods().stream()
                        .filter(method -> constructs(method, ClassDesc.of(record.getName())))
                        .forEach(method ->
                                violations.add(type.name() + "." + method.methodName() + " creates " + record))));
        return violations;
    }

    private static boolean constructs(MethodModel method, ClassDesc record) {
        return method.code().stream()
                .flatMap(code -> code.elementStream().flatMap(HiddenFieldsTest::constructedBy))
                .anyMatch(record::equals);
    }

    /**
     * Returns the class that a bytecode instruction constructs, if any. Both {@code new Foo()} and {@code Foo::new}
     * count.
     */
    private static Stream<ClassDesc> constructedBy(CodeElement instruction) {
        return switch (instruction) {
            case InvokeInstruction call
            when call.name().equalsString("<init>") -> Stream.of(call.owner().asSymbol());
            case InvokeDynamicInstruction lambda ->
                lambda.bootstrapArgs().stream()
                        .flatMap(argument -> argument instanceof DirectMethodHandleDesc handle
                                        && handle.kind() == DirectMethodHandleDesc.Kind.CONSTRUCTOR
                                ? Stream.of(handle.owner())
                                : Stream.empty());
            default -> Stream.empty();
        };
    }

    /**
     * Some records keep extra ("hidden") fields in an {@link AnnotatedList}. A copy that is made with the record's
     * constructor can lose those fields.
     */
    @Test
    void only_approved_classes_call_the_constructor_of_a_record_with_hidden_fields() {
        assertThat(PRODUCT_CLASSES).extracting(CompiledClass::name).contains(Probe.class.getName());
        assertThat(forbiddenConstructions(PRODUCT_CLASSES))
                .as("use a with method")
                .isEmpty();
    }

    /**
     * Deliberately wrong code that {@link #forbiddenConstructions} must detect. Both methods copy a {@link Group} by
     * calling its constructor, which loses the target options.
     */
    static final class LosesFields {

        Group byCall(Group group) {
            return new Group(new ArrayList<>(group.targets()));
        }

        Function<List<Target>, Group> byReference() {
            return Group::new;
        }
    }

    @Test
    void the_scan_for_forbidden_constructors_finds_both_calls_and_method_references() {
        Group group = WITH_HIDDEN_FIELDS.proxies().getFirst().defaultGroup();
        assertThat(new LosesFields().byCall(group)).isNotEqualTo(group);

        assertThat(forbiddenConstructions(List.of(CompiledClass.of(LosesFields.class))))
                .satisfiesExactlyInAnyOrder(
                        violation -> assertThat(violation).contains("byCall"),
                        violation -> assertThat(violation).contains("byReference"));
    }

    /** If this fails, add the new class to {@link #CREATORS}. */
    @Test
    void only_known_classes_use_AnnotatedList() {
        String list = AnnotatedList.class.getName();
        assertThat(PRODUCT_CLASSES.stream()
                        .filter(type -> type.dependencies().contains(list)
                                && !type.name().equals(list))
                        .map(CompiledClass::name))
                .isNotEmpty()
                .isSubsetOf(Stream.concat(CREATORS.keySet().stream(), Stream.of(GroupStatus.class))
                        .map(Class::getName)
                        .toList());
    }

    /**
     * Calls each {@code with} method of a record with the value that the record already has. The copy must equal the
     * original, which shows that no field was lost.
     */
    @Test
    void copying_a_record_to_change_one_field_keeps_all_other_fields() throws ReflectiveOperationException {
        Proxy proxy = WITH_HIDDEN_FIELDS.proxies().getFirst();
        Settings settings = WITH_HIDDEN_FIELDS.settings();
        for (Record record :
                List.of(proxy, proxy.listen(), proxy.defaultGroup(), proxy.healthDefaults(settings), settings)) {
            for (Method method : record.getClass().getMethods()) {
                if (method.getName().startsWith("with")
                        && method.getReturnType() == record.getClass()
                        && method.getParameterCount() == 1) {
                    assertThat(copies(record, method)).as("%s", method).contains(record);
                }
            }
        }
    }

    @Test
    void copying_the_cluster_or_control_plane_settings_loses_no_field() {
        Settings settings = WITH_HIDDEN_FIELDS.settings();
        ControlPlane control = settings.control();
        Cluster strict = control.cluster().withForwardSecrecy().withBindAddress(Optional.empty());

        assertThat(strict.requireForwardSecrecy()).isTrue();
        assertThat(strict.findsBindAddress()).isTrue();
        assertThat(withControl(settings, control.withCluster(strict)).revisions())
                .isTrue();
        assertThat(withControl(settings, control.withRateLimits(control.rateLimits())))
                .isEqualTo(settings);
    }

    private static Settings withControl(Settings settings, ControlPlane control) {
        return new Settings(
                settings.statsEnabled(),
                settings.timeouts(),
                settings.maxConnections(),
                settings.xdpMode(),
                settings.replyInterfaces(),
                settings.routeLocalnet(),
                settings.pinPath(),
                settings.onStop(),
                settings.guards(),
                control);
    }

    /** Copies a record by passing one of its own values to a "with" method, as in {@code r.withFoo(r.foo())}. */
    private static List<Object> copies(Record record, Method method) throws ReflectiveOperationException {
        List<Object> copies = new ArrayList<>();
        // Try every getter whose type matches the method's parameter, because the names need not match.
        for (Method accessor : record.getClass().getDeclaredMethods()) {
            if (List.of(record.getClass().getMethods()).contains(accessor)
                    && accessor.getParameterCount() == 0
                    && !accessor.getName().equals("hashCode")
                    && accessor.getGenericReturnType().equals(method.getGenericParameterTypes()[0])) {
                Object value = accessor.invoke(record);
                copies.add(method.invoke(record, value instanceof List<?> list ? new ArrayList<>(list) : value));
            }
        }
        return copies;
    }
}
