package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the options and portability checks of {@code ./weir package}. */
class LauncherPackageTest {

    /**
     * Runs before each test script. The shell function {@code library NAME FUNCTION [OPTION…]} builds a shared library
     * that calls FUNCTION.
     */
    private static final String PRELUDE = """
            set -euo pipefail; say() { echo "$*"; }; die() { echo "$*"; exit 1; }
            for file in host build package; do . src/launcher/$file.sh; done
            unset WEIR_JDK_AMD64 WEIR_JDK_ARM64
            cd $1
            ARCHITECTURE=$(host_architecture)
            library() { $(find_clang) -shared -o $1 -x c - -Wl,--no-as-needed "${@:3}" <<<"int $2(void); int f(void) { return $2(); }"; }
            """;

    @TempDir
    private Path directory;

    private String bash(String script) throws Exception {
        return LauncherTest.run(List.of("bash", "-c", PRELUDE + script, "bash", directory.toString()))
                .output();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            --format deb,zip | unknown value 'zip' for --format: use one or more of deb,rpm,tarball,image
            --format         | unknown value '' for --format: use one or more of deb,rpm,tarball,image
            --arch=amd64,    | unknown value '' for --arch: use one or more of amd64,arm64
            deb              | unknown argument 'deb': the options are --format, --arch and --train
            """)
    void the_error_for_an_invalid_option_lists_the_valid_choices(String options, String error) throws Exception {
        assertThat(bash("run_package " + options)).isEqualTo("package: " + error + "\n");
    }

    @Test
    void packaged_binaries_may_link_against_libelf_zlib_and_bundled_libraries() throws Exception {
        assertThat(bash("""
                library libown.so getpid -lelf -lz
                library program getpid -L. -lown
                require_portable $PWD
                needed_glibc $PWD; needed_libraries $PWD
                """)).isEqualTo("2.28\nlibelf.so.1\nlibz.so.1\n");
    }

    @Test
    void packaging_fails_if_a_binary_needs_a_newer_glibc_or_an_unexpected_library() throws Exception {
        assertThat(bash("""
                library new gettid
                library other getpid -lbpf
                require_portable $PWD
                """))
                .startsWith("new needs glibc 2.30, but the limit is 2.28\nother needs libbpf.so.1\npackage: ");
    }

    @Test
    void packaging_fails_if_a_binary_is_for_another_cpu_architecture() throws Exception {
        assertThat(bash("""
                library native getpid
                [[ $ARCHITECTURE == amd64 ]] && ARCHITECTURE=arm64 || ARCHITECTURE=amd64
                require_portable $PWD
                """)).startsWith("native is not for a");
    }

    /** Packaging builds the JVM's class data sharing archive from a temporary copy of the jars. */
    @Test
    void temporary_jars_are_removed_if_packaging_is_interrupted() throws Exception {
        assertThat(bash("""
                ROOT=$PWD TARGET=$PWD EMULATED=
                mkdir -p "$JARS_OF_PACKAGE"
                packaged_class_path() { :; }
                dump_archive() { pwd >"$ROOT/copy"; kill -TERM 0; }
                set -m # gives the job its own process group, as a terminal does
                archive_classes "$ROOT" &
                wait 2>/dev/null
                copy=$(<copy)
                timeout 20 sh -c 'while [ -e "$0" ]; do sleep 0.05; done' "$copy" && echo "removed $copy"
                """)).contains("removed /dev/shm/weir-jars.");
    }

    @Test
    void the_build_cache_reuses_only_a_successful_build_with_the_same_inputs() throws Exception {
        assertThat(bash("""
                cached part 1 echo first
                cached part 1 echo unchanged
                (cached part 2 die failed) || true
                cached part 1 echo again
                """)).isEqualTo("first\nfailed\nagain\n");
    }
}
