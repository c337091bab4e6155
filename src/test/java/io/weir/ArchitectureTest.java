package io.weir;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The packages, and which others each may use. {@code cli.*} stands for all below {@code cli}. The root package may use all. */
class ArchitectureTest {

    private static final Map<String, List<String>> MAY_KNOW = Map.ofEntries(
            Map.entry("model", List.of()),
            Map.entry("files", List.of()),
            Map.entry("policy", List.of("model")),
            Map.entry("config.edn", List.of("model")),
            Map.entry("config.schema", List.of("model", "config.edn")),
            Map.entry("config.keys", List.of("model", "config.edn", "config.schema")),
            Map.entry("config.lint", List.of("model", "files", "config.edn", "config.schema")),
            Map.entry("config", List.of("model", "files", "config.edn", "config.schema", "config.keys", "config.lint")),
            Map.entry("engine", List.of("model", "policy")),
            Map.entry("engine.image", List.of("model", "engine")),
            Map.entry("engine.facts", List.of("model", "policy", "engine")),
            Map.entry("engine.plan", List.of("model", "policy", "engine", "engine.image", "engine.facts")),
            Map.entry(
                    "engine.loop", List.of("model", "policy", "engine", "engine.image", "engine.facts", "engine.plan")),
            Map.entry("stats", List.of("model", "files")),
            Map.entry("vip", List.of("model", "policy", "files")),
            Map.entry("libbpf", List.of()),
            Map.entry("flow", List.of("model")),
            Map.entry("persistence", List.of("model")),
            Map.entry("revision", List.of("model", "files", "engine")),
            Map.entry(
                    "cluster",
                    List.of(
                            "model",
                            "files",
                            "policy",
                            "engine",
                            "engine.facts",
                            "engine.loop",
                            "flow",
                            "persistence",
                            "libbpf")),
            Map.entry("dataplane.abi", List.of("model", "engine", "libbpf")),
            Map.entry("dataplane.host", List.of("model", "files", "engine", "libbpf", "dataplane.abi")),
            Map.entry(
                    "dataplane.maps",
                    List.of("model", "engine", "engine.image", "libbpf", "stats", "dataplane.abi", "dataplane.host")),
            Map.entry(
                    "dataplane.flows",
                    List.of(
                            "diagnosis",
                            "model",
                            "engine",
                            "engine.image",
                            "libbpf",
                            "stats",
                            "flow",
                            "persistence",
                            "dataplane.abi",
                            "dataplane.host",
                            "dataplane.maps")),
            Map.entry(
                    "dataplane.attach",
                    List.of(
                            "model",
                            "engine",
                            "engine.image",
                            "libbpf",
                            "dataplane.abi",
                            "dataplane.host",
                            "dataplane.maps")),
            Map.entry(
                    "dataplane.upgrade",
                    List.of(
                            "model",
                            "engine",
                            "engine.image",
                            "libbpf",
                            "dataplane.abi",
                            "dataplane.host",
                            "dataplane.maps",
                            "dataplane.flows",
                            "dataplane.attach")),
            Map.entry(
                    "dataplane",
                    List.of(
                            "model",
                            "engine",
                            "engine.image",
                            "libbpf",
                            "stats",
                            "flow",
                            "persistence",
                            "dataplane.*")),
            Map.entry("probe", List.of("model", "files", "policy")),
            Map.entry("api", List.of("model", "policy", "engine", "probe", "stats", "flow")),
            Map.entry(
                    "operations",
                    List.of(
                            "model",
                            "policy",
                            "engine",
                            "engine.facts",
                            "engine.loop",
                            "probe",
                            "stats",
                            "persistence",
                            "api")),
            Map.entry("admin", List.of("diagnosis", "revision", "stats", "model", "policy", "engine", "api")),
            Map.entry("admin.views", List.of("model", "policy", "engine", "api", "probe", "stats", "flow", "admin")),
            Map.entry(
                    "admin.routes",
                    List.of(
                            "diagnosis",
                            "revision",
                            "model",
                            "policy",
                            "engine",
                            "api",
                            "probe",
                            "stats",
                            "flow",
                            "setup",
                            "admin",
                            "admin.views")),
            Map.entry("admin.openapi", List.of("admin", "admin.views", "admin.routes")),
            Map.entry("admin.server", List.of("model", "policy", "engine", "api", "admin", "admin.*")),
            Map.entry("metrics", List.of("model", "policy", "engine", "stats", "flow", "api")),
            Map.entry(
                    "doctor",
                    List.of(
                            "model",
                            "policy",
                            "engine",
                            "engine.image",
                            "stats",
                            "libbpf",
                            "dataplane",
                            "cluster",
                            "vip",
                            "bgp",
                            "host",
                            "setup",
                            "cli",
                            "files",
                            "dataplane.abi",
                            "dataplane.host",
                            "dataplane.maps",
                            "admin.server",
                            "peers",
                            "reload")),
            Map.entry("bgp", List.of("model", "policy", "engine", "libbpf", "host")),
            Map.entry("outage", List.of("model", "policy", "engine", "stats", "host", "files")),
            Map.entry("setup", List.of("model")),
            Map.entry("importer", List.of("model")),
            Map.entry("diagnosis", List.of("model", "policy", "engine", "stats")),
            Map.entry("cli", List.of("model", "setup")),
            Map.entry("cli.client", List.of("model", "cli")),
            Map.entry("cli.render", List.of("model", "cli", "cli.client")),
            Map.entry("cli.setup", List.of("model", "files", "libbpf", "setup", "importer", "cli")),
            Map.entry("cli.demo", List.of("files")),
            Map.entry("cli.verbs", List.of("model", "setup", "importer", "cli", "cli.*")),
            Map.entry(
                    "host",
                    List.of(
                            "stats",
                            "model",
                            "files",
                            "policy",
                            "engine",
                            "engine.facts",
                            "engine.image",
                            "engine.loop",
                            "dataplane",
                            "libbpf",
                            "vip",
                            "dataplane.abi",
                            "dataplane.host",
                            "dataplane.maps",
                            "dataplane.attach")),
            Map.entry(
                    "checks",
                    List.of(
                            "model",
                            "policy",
                            "engine",
                            "engine.facts",
                            "engine.loop",
                            "probe",
                            "stats",
                            "cluster",
                            "operations",
                            "metrics")),
            Map.entry(
                    "peers",
                    List.of(
                            "config",
                            "config.keys",
                            "files",
                            "operations",
                            "revision",
                            "engine.plan",
                            "model",
                            "policy",
                            "engine",
                            "engine.loop",
                            "stats",
                            "flow",
                            "cluster",
                            "dataplane",
                            "api",
                            "host",
                            "checks",
                            "dataplane.maps",
                            "dataplane.flows")),
            Map.entry(
                    "state",
                    List.of(
                            "model",
                            "files",
                            "policy",
                            "engine",
                            "engine.image",
                            "engine.facts",
                            "engine.loop",
                            "probe",
                            "cluster",
                            "host")),
            Map.entry(
                    "reload",
                    List.of(
                            "model",
                            "files",
                            "config",
                            "engine",
                            "libbpf",
                            "api",
                            "admin",
                            "metrics",
                            "host",
                            "peers",
                            "revision",
                            "admin.server",
                            "config.keys",
                            "config.edn",
                            "config.schema")));

    private static final JavaClasses WEIR = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages("io.weir");

    static Stream<String> packages() {
        return MAY_KNOW.keySet().stream().sorted();
    }

    @ParameterizedTest
    @MethodSource("packages")
    void a_package_uses_only_the_packages_it_may(String name) {
        DescribedPredicate<JavaClass> strange = DescribedPredicate.describe(
                "in packages that " + name + " may not use",
                type -> type.getPackageName().startsWith("io.weir")
                        && !packageOf(type).equals(name)
                        && !mayKnow(name, packageOf(type)));
        classes()
                .that(DescribedPredicate.describe(
                        "in " + name, type -> packageOf(type).equals(name)))
                .should()
                .onlyDependOnClassesThat(DescribedPredicate.not(strange))
                .check(WEIR);
    }

    private static boolean mayKnow(String user, String used) {
        List<String> known = MAY_KNOW.get(user);
        return known.contains(used) || known.contains(used.replaceFirst("\\.\\w+$", ".*"));
    }

    /** The longest matching entry for a class; empty for the root package. */
    private static String packageOf(JavaClass type) {
        String location = type.getPackageName() + ".";
        return MAY_KNOW.keySet().stream()
                .filter(name -> location.startsWith("io.weir." + name + "."))
                .max(Comparator.comparing(String::length))
                .orElse("");
    }

    @Test
    void no_packages_form_a_cycle() {
        slices().matching("io.weir.(**)").should().beFreeOfCycles().check(WEIR);
    }

    @Test
    void every_package_has_its_rules_and_says_what_it_owns() {
        List<String> packages = WEIR.stream()
                .map(JavaClass::getPackageName)
                .filter(name -> !name.equals("io.weir"))
                .distinct()
                .sorted()
                .toList();
        assertThat(packages.stream().map(name -> name.split("\\.")[2]).collect(Collectors.toSet()))
                .isSubsetOf(MAY_KNOW.keySet());
        assertThat(packages)
                .allSatisfy(name -> assertThat(Path.of("src/main/java", name.replace('.', '/'), "package-info.java"))
                        .isRegularFile());
    }
}
