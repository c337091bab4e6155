package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the checks that the launcher script makes before it builds anything. */
class LauncherTest {

    record ProcessResult(int status, String output) {}

    @ParameterizedTest
    @ValueSource(
            strings = {"CliTest,NodeComandsTest", "io.weir.cli.commands.CliTest NodeComandsTest#any", "NodeComands*"})
    void the_test_command_refuses_an_unknown_class_and_suggests_similar_names(String names) throws Exception {
        List<String> command = new ArrayList<>(List.of("./weir", "test"));
        command.addAll(List.of(names.split(" ")));
        ProcessResult result = run(command);
        assertThat(result.status()).as(result.output()).isEqualTo(2);
        assertThat(result.output())
                .startsWith("weir: test: there is no test class 'NodeComands")
                .contains("near it: ", "NodeCommandsTest")
                .hasLineCount(1);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "CliTest",
                "CliTest,NodeCommandsTest",
                "CliTest#status_prints_aligned_tables_and_lists_interfaces_only_if_verbose",
                "io.weir.cli.commands.CliTest",
                "**/CliTest",
                "!CliTest",
                "*Lab*",
                "Cli?est",
                ""
            })
    void the_test_command_accepts_class_names_and_wildcard_patterns(String names) throws Exception {
        ProcessResult result = run(List.of(
                "bash",
                "-c",
                "ROOT=$PWD; say() { echo \"$*\"; }; . src/launcher/check.sh; require_tests \"$1\"; echo taken",
                "bash",
                names));
        assertThat(result.output()).isEqualTo("taken\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"LC_ALL=C", "LANG=C LC_CTYPE=POSIX", "-u LANG -u LC_ALL"})
    void java_runs_with_a_utf8_locale_if_the_locale_is_C_or_unset(String locale, @TempDir Path javaHome)
            throws Exception {
        String script = """
                mkdir -p $1/bin; printf '#!/bin/sh\\necho $LC_ALL\\n' >$1/bin/java; chmod +x $1/bin/java
                JAVA_HOME=$1 TARGET=$1 JVM_OPTIONS=()
                runtime_class_path() { echo classes; }
                eval "$(sed -n '/^run_program()/,/^}/p' weir)"
                run_program check
                """;
        List<String> command = new ArrayList<>(List.of("env"));
        command.addAll(List.of(locale.split(" ")));
        command.addAll(List.of("bash", "-c", script, "bash", javaHome.toString()));

        assertThat(run(command)).isEqualTo(new ProcessResult(0, "C.UTF-8\n"));
    }

    @Test
    void changing_or_deleting_a_source_file_makes_the_build_stale(@TempDir Path tree) throws Exception {
        String script = """
                ROOT=$1 TARGET=$1/target
                . src/launcher/build.sh
                mkdir -p $ROOT/bpf $ROOT/src/launcher $ROOT/src/main $ROOT/.mvn $TARGET
                touch $ROOT/pom.xml $ROOT/bpf/abi.h $ROOT/src/main/Main.java
                say() { is_stale .built $ROOT/src/main && echo "$1: stale" || echo "$1: built"; }
                built() { find $ROOT -exec touch -d '1 hour ago' {} + ; touch -d '30 minutes ago' $TARGET/.built; }
                say never; built; say now
                touch $ROOT/bpf/abi.h; say newer; built
                touch $ROOT/src/main/Main.java; say newer; built
                rm $ROOT/src/main/Main.java; say gone
                """;
        ProcessResult result = run(List.of("bash", "-c", script, "bash", tree.toString()));
        assertThat(result.output().lines())
                .containsExactly("never: stale", "now: built", "newer: stale", "newer: stale", "gone: stale");
    }

    @Test
    void a_rebuild_deletes_stale_resources_but_keeps_compiled_classes(@TempDir Path tree) throws Exception {
        String script = """
                ROOT=$1 TARGET=$1/target
                . src/launcher/build.sh
                mkdir -p $TARGET/classes/io
                touch $TARGET/classes/{gone.xml,io/gone.js,io/Main.class}
                for step in say compile_bpf copy_libraries make_jar train; do eval "$step() { :; }"; done
                maven() { find $TARGET/classes -type f -printf '%P\\n'; }
                build_program_now true
                """;
        assertThat(run(List.of("bash", "-c", script, "bash", tree.toString())))
                .isEqualTo(new ProcessResult(0, "io/Main.class\n"));
    }

    @Test
    void JAVA_HOME_is_used_only_if_its_version_is_new_enough(@TempDir Path homes) throws Exception {
        String script = """
                TARGET=$1
                . src/launcher/host.sh
                java() { mkdir -p $1/bin; echo "JAVA_VERSION=\\"$2\\"" >$1/release; touch $1/bin/javac; chmod +x $1/bin/javac; }
                java $1/old 21.0.4; java $1/new 26.0.1
                JAVA_HOME=$1/new; find_java; echo ${JAVA_HOME#$1/}
                JAVA_HOME=$1/old; find_java; echo ${JAVA_HOME#$1/}
                """;
        List<String> selectedHomes = run(List.of("bash", "-c", script, "bash", homes.toString()))
                .output()
                .lines()
                .toList();
        assertThat(selectedHomes.getFirst()).isEqualTo("new");
        assertThat(selectedHomes.getLast()).isNotEqualTo("old");
    }

    @ParameterizedTest
    @ValueSource(strings = {"whole", "of another sum", "cut off"})
    void a_downloaded_JDK_is_installed_only_if_it_is_intact(String state, @TempDir Path directory) throws Exception {
        Path archive = directory.resolve("archive.tar.gz");
        run(List.of(
                "bash",
                "-c",
                "mkdir -p $1/jdk-25/bin; echo 'JAVA_VERSION=\"25.0.1\"' >$1/jdk-25/release;"
                        + " head -c 99999 /dev/urandom >$1/jdk-25/lib; tar -czf $2 -C $1 jdk-25/release jdk-25/lib;"
                        + " [[ $3 != 'cut off' ]] || truncate -s 50000 $2",
                "bash",
                directory.toString(),
                archive.toString(),
                state));
        String checksum = state.equals("of another sum")
                ? "0".repeat(64)
                : HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(archive)));
        HttpServer mirror = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        String baseUrl = "http://127.0.0.1:" + mirror.getAddress().getPort();
        String assets = "[ {\"binary\": {\"os\": \"linux\", \"package\": {\"checksum\": \"" + checksum
                + "\", \"checksum_link\": \"" + baseUrl + "/sum\", \"link\": \"" + baseUrl + "/jdk.tar.gz\"}}} ]";
        serve(mirror, "/v3/assets/latest/25/hotspot", assets.getBytes(StandardCharsets.UTF_8));
        serve(mirror, "/jdk.tar.gz", Files.readAllBytes(archive));
        mirror.start();
        try {
            String script = "TARGET=$1/target WEIR_JDK_MIRROR=$2; say() { :; }; give_back() { :; };"
                    + " . src/launcher/host.sh; fetch_java 2>/dev/null &&"
                    + " jdk_version $TARGET/jdk || echo none; ls $TARGET";
            assertThat(run(List.of("bash", "-c", script, "bash", directory.toString(), baseUrl))
                            .output())
                    .isEqualTo(state.equals("whole") ? "25\njdk\n" : "none\n");
        } finally {
            mirror.stop(0);
        }
    }

    private static void serve(HttpServer server, String path, byte[] body) {
        server.createContext(path, exchange -> {
            exchange.sendResponseHeaders(200, body.length);
            try (exchange) {
                exchange.getResponseBody().write(body);
            }
        });
    }

    @Test
    void lint_chooses_a_linter_by_file_extension_or_shebang_line(@TempDir Path tree) throws Exception {
        assertThat(lint(tree, "").output().lines())
                .containsExactly(
                        "shellcheck --external-sources tool a.sh",
                        "biome lint --error-on-warnings page.js",
                        "actionlint .github/workflows/ci.yml");
    }

    @Test
    void lint_fails_if_a_linter_reports_a_problem(@TempDir Path tree) throws Exception {
        for (String linter : List.of("shellcheck", "biome", "actionlint")) {
            ProcessResult result = lint(tree, linter + "() { [[ $1 == --version ]]; }");
            assertThat(result.status()).as(result.output()).isEqualTo(1);
            assertThat(result.output()).endsWith("lint: " + linter + " found the problems above\n");
        }
    }

    /** Lints a source tree with fake linters that print their arguments. */
    private static ProcessResult lint(Path tree, String replacement) throws Exception {
        String script = """
                set -e
                ROOT=$1
                . src/launcher/lint.sh
                need_packages() { :; }
                die() { echo "$*"; exit 1; }
                git() { printf '%s\\n' tool a.sh page.js notes removed.sh .github/workflows/ci.yml; }
                shellcheck() { echo "shellcheck $*"; }
                biome() { echo "biome $*"; }
                actionlint() { echo "actionlint $*"; }
                eval "$2"
                echo '#!/usr/bin/env bash' >$ROOT/tool
                echo 'this is no #!/bin/sh' >$ROOT/notes
                mkdir -p $ROOT/.github/workflows
                touch $ROOT/a.sh $ROOT/page.js $ROOT/.github/workflows/ci.yml
                run_lint
                """;
        return run(List.of("bash", "-c", script, "bash", tree.toString(), replacement));
    }

    /**
     * Runs the launcher's file ownership check on a small source tree.
     *
     * @param change a shell command that modifies the tree before the check
     */
    private static ProcessResult checkTree(Path tree, String change) throws Exception {
        String script = """
                set -euo pipefail
                ROOT=$1/weir TARGET=$1/weir/target
                say() { echo "$*"; }; die() { echo "$*"; exit 1; }
                mkdir -p $ROOT/bpf $ROOT/src/main $TARGET/lib
                touch $ROOT/weir $ROOT/pom.xml $ROOT/src/main/Main.java $TARGET/lib/one.jar
                chmod 755 $1; chmod -R go-w $1; unset SUDO_UID SUDO_GID
                eval "$2"
                eval "$(sed -n '/^first_modifiable_by_others()/,/^}/p; /^require_own_tree()/,/^}/p; /^describe_owner()/p' weir)"
                require_own_tree
                [[ -e $TARGET ]] && echo built || echo "not built"
                """;
        return run(List.of("bash", "-c", script, "bash", tree.toString(), change));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "chown 65534 $ROOT/src/main/Main.java  | weir/src/main/Main.java belongs to nobody",
                "chmod o+w $ROOT/pom.xml               | weir/pom.xml belongs to root and has the mode 646",
                "chgrp 1000 $ROOT/bpf; chmod g+w $ROOT/bpf | weir/bpf belongs to root and has the mode 775",
                "chown 65534 $ROOT                     | weir belongs to nobody",
                "chmod 777 $1                          | belongs to root and has the mode 777"
            })
    void as_root_the_launcher_refuses_a_source_tree_that_other_users_can_modify(
            String change, String expectedMessage, @TempDir Path tree) throws Exception {
        assumeTrue(isRoot(), "chown requires root");
        ProcessResult result = checkTree(tree, change);
        assertThat(result.status()).isEqualTo(1);
        assertThat(result.output())
                .startsWith("root does not run")
                .contains(expectedMessage, "go-w")
                .hasLineCount(1);
    }

    @Test
    void as_root_the_launcher_accepts_a_source_tree_owned_by_root_or_the_sudo_user(@TempDir Path tree)
            throws Exception {
        assumeTrue(isRoot(), "chown requires root");
        assertThat(checkTree(tree, "").output()).isEqualTo("built\n");
        String sudo = "chown -R 1000:1000 $ROOT; chmod -R g+w $ROOT; SUDO_UID=1000 SUDO_GID=1000";
        assertThat(checkTree(tree, sudo).output()).isEqualTo("built\n");
    }

    @Test
    void the_launcher_accepts_any_file_owner_inside_a_root_only_directory(@TempDir Path tree) throws Exception {
        assumeTrue(isRoot(), "chown requires root");
        assertThat(checkTree(tree, "chown -R 1000:1000 $ROOT; chmod 700 $1").output())
                .isEqualTo("built\n");
    }

    /**
     * This test installs the launcher without its helper scripts. So if the launcher gets past the ownership check, it
     * fails with "No such file".
     */
    @ParameterizedTest
    @CsvSource({"CI=true, No such file", "CI=, root does not run files that other users can modify"})
    void the_launcher_skips_its_file_ownership_check_in_a_ci_container(
            String variable, String expectedMessage, @TempDir Path tree) throws Exception {
        assumeTrue(isRoot(), "chown requires root");
        String script = "chmod 755 $1; mkdir $1/bpf $1/src; touch $1/pom.xml; cp weir $1/weir; chown -R 1000:1000 $1/*;"
                + " env -u SUDO_UID " + variable + " $1/weir build 2>&1";
        ProcessResult result = run(List.of("bash", "-c", script, "bash", tree.toString()));
        assertThat(result.status()).isEqualTo(1);
        assertThat(result.output()).contains(expectedMessage);
    }

    @Test
    void build_output_owned_by_another_user_is_discarded(@TempDir Path tree) throws Exception {
        assumeTrue(isRoot(), "chown requires root");
        assertThat(checkTree(tree, "chown 65534 $TARGET/lib/one.jar").output())
                .startsWith("rebuilding, because other users could have modified the build output: ")
                .endsWith("not built\n");
    }

    static boolean isRoot() throws IOException {
        return Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0);
    }

    @Test
    void the_test_command_reports_an_unknown_option_by_name() throws Exception {
        assertThat(run(List.of("./weir", "test", "--sed", "1")).output()).contains("unknown option '--sed'");
    }

    /** Runs a command in the root directory of this checkout. */
    static ProcessResult run(List<String> command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command)
                .directory(Path.of("").toAbsolutePath().toFile())
                .redirectErrorStream(true)
                .start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new ProcessResult(process.waitFor(), output);
    }
}
