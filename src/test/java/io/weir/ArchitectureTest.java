// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks that the package dependencies follow the rules in {@code docs/architecture.md}. */
class ArchitectureTest {

    /** Maps each top-level package to the packages that it may use. The highest layer comes first. */
    private static final Map<String, List<String>> ALLOWED_DEPENDENCIES = Map.ofEntries(
            uses(
                    "cli",
                    "node",
                    "admin",
                    "api",
                    "dataplane",
                    "cluster",
                    "stats",
                    "engine",
                    "config",
                    "policy",
                    "model",
                    "linux"),
            uses(
                    "node",
                    "admin",
                    "api",
                    "dataplane",
                    "cluster",
                    "stats",
                    "engine",
                    "probe",
                    "config",
                    "flow",
                    "policy",
                    "model",
                    "linux"),
            uses("admin", "api", "cluster", "stats", "engine", "probe", "config", "flow", "policy", "model"),
            uses("api", "stats", "engine", "probe", "flow", "policy", "model"),
            uses("dataplane", "stats", "engine", "flow", "model", "linux"),
            uses("cluster", "engine", "flow", "policy", "model", "linux"),
            uses("stats", "engine", "policy", "model", "linux"),
            uses("engine", "policy", "model"),
            uses("probe", "policy", "model", "linux"),
            uses("config", "model", "linux"),
            uses("flow", "model"),
            uses("policy", "model"),
            uses("model"),
            uses("linux"));

    private static final List<CompiledClass> PRODUCT_CLASSES = CompiledClass.productClasses();

    private static Map.Entry<String, List<String>> uses(String name, String... dependencies) {
        return Map.entry(name, List.of(dependencies));
    }

    static Stream<String> topLevelPackages() {
        return ALLOWED_DEPENDENCIES.keySet().stream().sorted();
    }

    @ParameterizedTest
    @MethodSource("topLevelPackages")
    void each_top_level_package_depends_only_on_its_allowed_packages(String name) {
        assertUsesOnly(
                inPackages(name + ".."),
                used -> topLevel(used).equals(name)
                        || ALLOWED_DEPENDENCIES.get(name).contains(topLevel(used)));
    }

    /**
     * Each row lists a package and the packages that it may use. The restriction keeps the package testable without a
     * kernel or a network.
     */
    @ParameterizedTest
    @CsvSource({
        "config.importer.., model.. config.schema config.importer..",
        "config.setup.., model.. config.setup..",
        "config.edn.., model.. config.edn..",
        "cluster.revision.., model.. engine linux.files cluster.revision..",
        "admin.views.., model.. policy engine api probe stats flow config admin admin.views..",
        "cli.client.., model.. admin admin.routes cli cli.client..",
        "cli.render.., model.. policy engine api stats admin.routes admin.views node cli cli.client cli.render..",
        "dataplane.abi.., model.. engine linux.. dataplane.abi..",
    })
    void kernel_independent_packages_use_only_their_allowed_dependencies(String name, String allowed) {
        assertUsesOnly(inPackages(name), inPackages(allowed.split(" ")));
    }

    @Test
    void user_facing_packages_do_not_use_engine_internals() {
        assertUsesOnly(
                inPackages("admin..", "api..", "stats..", "cli.commands.."),
                inPackages("engine").or(inPackages("engine..").negate()));
    }

    @Test
    void package_dependencies_have_no_cycles() {
        assertNoCycle(ArchitectureTest::packageOf);
        assertNoCycle(ArchitectureTest::topLevel);
    }

    @Test
    void every_package_has_a_dependency_rule_and_a_package_info_file() {
        assertThat(PRODUCT_CLASSES.stream()
                        .map(type -> topLevel(type.name()))
                        .distinct()
                        .filter(name -> !name.isEmpty()))
                .hasSameElementsAs(ALLOWED_DEPENDENCIES.keySet());
        assertThat(PRODUCT_CLASSES.stream().map(type -> packageOf(type.name())).distinct())
                .allSatisfy(name -> assertThat(Path.of("src/main/java", name.replace('.', '/'), "package-info.java"))
                        .isRegularFile());
    }

    @Test
    void class_names_are_unique_except_in_the_released_java_api() {
        Map<String, Set<String>> classesByName = PRODUCT_CLASSES.stream()
                .filter(type -> !type.name().contains("$") && !type.shortName().equals("package-info"))
                .collect(groupingBy(CompiledClass::shortName, mapping(CompiledClass::name, toSet())));
        assertThat(classesByName.keySet().stream()
                        .filter(name -> classesByName.get(name).size() > 1))
                .containsExactlyInAnyOrder("Cluster", "Connections");
    }

    @Test
    void no_source_file_of_the_product_has_more_than_400_lines() throws IOException {
        try (Stream<Path> files = Stream.concat(Files.walk(Path.of("src/main/java")), Files.walk(Path.of("bpf")))) {
            assertThat(files.filter(Files::isRegularFile))
                    .allSatisfy(file -> assertThat(Files.readAllLines(file).size())
                            .as("lines in %s; split the file by subject", file)
                            .isLessThanOrEqualTo(400));
        }
    }

    /** Asserts that the classes selected by {@code dependents} depend only on those selected by {@code allowed}. */
    private static void assertUsesOnly(Predicate<String> dependents, Predicate<String> allowed) {
        List<CompiledClass> checked = PRODUCT_CLASSES.stream()
                .filter(type -> dependents.test(type.name()))
                .toList();
        assertThat(checked).isNotEmpty();
        assertThat(checked.stream()
                        .flatMap(type -> type.dependencies().stream()
                                .filter(allowed.negate())
                                .map(used -> type.name() + " uses " + used)))
                .isEmpty();
    }

    /** Asserts that there are no dependency cycles between packages. */
    private static void assertNoCycle(UnaryOperator<String> packageOfClass) {
        Map<String, Set<String>> graph = new HashMap<>();
        for (CompiledClass type : PRODUCT_CLASSES) {
            graph.computeIfAbsent(packageOfClass.apply(type.name()), _ -> new HashSet<>())
                    .addAll(type.dependencies().stream().map(packageOfClass).toList());
        }
        graph.forEach((name, used) -> used.remove(name));
        Predicate<String> isOutsideCycles =
                name -> graph.get(name).isEmpty() || graph.values().stream().noneMatch(used -> used.contains(name));
        while (graph.keySet().removeIf(isOutsideCycles)) {
            graph.values().forEach(used -> used.retainAll(graph.keySet()));
        }
        assertThat(graph)
                .as("packages in a cycle, with the packages that they use")
                .isEmpty();
    }

    /** Selects the classes of packages below io.weir. A name that ends in two dots includes the subpackages. */
    private static Predicate<String> inPackages(String... packages) {
        return type -> Stream.of(packages)
                .map(name -> "io.weir." + name)
                .anyMatch(name -> name.endsWith("..")
                        ? type.startsWith(name.replace("..", "."))
                        : packageOf(type).equals(name));
    }

    private static String packageOf(String type) {
        return type.substring(0, type.lastIndexOf('.'));
    }

    /** Returns the name of the class's package directly below io.weir, or "" for a class in io.weir itself. */
    private static String topLevel(String type) {
        String[] parts = packageOf(type).split("\\.");
        return parts.length > 2 ? parts[2] : "";
    }
}
