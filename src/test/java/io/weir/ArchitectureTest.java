// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The dependencies between packages, as {@code docs/architecture.md} describes them. */
class ArchitectureTest {

    /** Maps each top-level package to the packages that it may use. The highest layer comes first. */
    private static final Map<String, List<String>> MAY_USE = Map.ofEntries(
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

    private static final JavaClasses WEIR = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages("io.weir");

    private static Map.Entry<String, List<String>> uses(String name, String... others) {
        return Map.entry(name, List.of(others));
    }

    static Stream<String> topLevelPackages() {
        return MAY_USE.keySet().stream().sorted();
    }

    @ParameterizedTest
    @MethodSource("topLevelPackages")
    void a_top_level_package_uses_only_the_listed_packages(String name) {
        DescribedPredicate<JavaClass> forbidden = DescribedPredicate.describe(
                "are in packages that " + name + " may not use",
                type -> type.getPackageName().startsWith("io.weir")
                        && !topLevel(type).equals(name)
                        && !MAY_USE.get(name).contains(topLevel(type)));
        noClasses()
                .that()
                .resideInAPackage("io.weir." + name + "..")
                .should()
                .dependOnClassesThat(forbidden)
                .check(WEIR);
    }

    /**
     * Each row lists a package and the packages that it may use. The restriction keeps the package testable without a
     * kernel or a network.
     */
    @ParameterizedTest
    @CsvSource({
        "config.importer.., model.. config.importer..",
        "config.setup.., model.. config.setup..",
        "config.edn.., model.. config.edn..",
        "cluster.revision.., model.. engine linux.files cluster.revision..",
        "admin.views.., model.. policy engine api probe stats flow config admin admin.views..",
        "cli.client.., model.. admin admin.routes cli cli.client..",
        "cli.render.., model.. policy engine api stats admin.routes admin.views node cli cli.client cli.render..",
        "dataplane.abi.., model.. engine linux.. dataplane.abi..",
    })
    void a_self_contained_package_uses_only_the_listed_packages(String name, String allowed) {
        DescribedPredicate<JavaClass> listed = JavaClass.Predicates.resideInAnyPackage(
                Stream.of(allowed.split(" ")).map(other -> "io.weir." + other).toArray(String[]::new));
        noClasses()
                .that()
                .resideInAPackage("io.weir." + name)
                .should()
                .dependOnClassesThat(
                        JavaClass.Predicates.resideInAPackage("io.weir..").and(DescribedPredicate.not(listed)))
                .check(WEIR);
    }

    @Test
    void the_api_stats_and_cli_packages_do_not_use_engine_internals() {
        noClasses()
                .that()
                .resideInAnyPackage("io.weir.admin..", "io.weir.api..", "io.weir.stats..", "io.weir.cli.commands..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("io.weir.engine.*..")
                .check(WEIR);
    }

    @Test
    void no_packages_form_a_cycle() {
        slices().matching("io.weir.(**)").should().beFreeOfCycles().check(WEIR);
        slices().matching("io.weir.(*)..").should().beFreeOfCycles().check(WEIR);
    }

    @Test
    void every_package_has_a_dependency_rule_and_a_package_info_file() {
        assertThat(WEIR.stream().map(ArchitectureTest::topLevel).filter(name -> !name.isEmpty()))
                .hasSameElementsAs(MAY_USE.keySet());
        assertThat(WEIR.stream().map(JavaClass::getPackageName).distinct())
                .allSatisfy(name -> assertThat(Path.of("src/main/java", name.replace('.', '/'), "package-info.java"))
                        .isRegularFile());
    }

    @Test
    void class_names_are_unique_except_in_the_released_java_api() {
        Map<String, Set<String>> packagesByName = WEIR.stream()
                .filter(type -> type.isTopLevelClass() && !type.getSimpleName().equals("package-info"))
                .collect(groupingBy(JavaClass::getSimpleName, mapping(JavaClass::getPackageName, toSet())));
        assertThat(packagesByName.keySet().stream()
                        .filter(name -> packagesByName.get(name).size() > 1))
                .containsExactlyInAnyOrder("Cluster", "Connections");
    }

    /** Returns the name of the class's package directly below io.weir, or "" for a class in io.weir itself. */
    private static String topLevel(JavaClass type) {
        String[] parts = type.getPackageName().split("\\.");
        return parts.length > 2 ? parts[2] : "";
    }
}
