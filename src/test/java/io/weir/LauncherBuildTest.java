package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the launcher script builds reproducibly, with correct file permissions and ownership. */
class LauncherBuildTest {

    private static String bash(String script, Path directory) throws Exception {
        String prelude = "set -euo pipefail; say() { :; }; die() { echo \"$*\"; exit 1; }\n"
                + "for file in host build package; do . src/launcher/$file.sh; done\n";
        return LauncherTest.run(List.of("bash", "-c", prelude + script, "bash", directory.toString()))
                .output();
    }

    @Test
    void bpf_objects_do_not_depend_on_the_source_directory(@TempDir Path directory) throws Exception {
        String script = """
                for ROOT in $1/one $1/another/place; do
                    mkdir -p $ROOT/bpf
                    echo 'static inline int two(void) { return 2; }' >$ROOT/bpf/two.h
                    printf '#include "two.h"\\nint four(void) { return 2 * two(); }\\n' >$ROOT/bpf/four.bpf.c
                    compile_bpf_directory $ROOT/bpf $ROOT/objects; cd $ROOT
                done
                cmp $1/one/objects/four.bpf.o $1/another/place/objects/four.bpf.o && echo same
                grep -c 'return 2 [*] two' $1/one/objects/four.bpf.o # for the verifier's text
                """;
        assertThat(bash(script, directory)).isEqualTo("same\n1\n");
    }

    /** The scripts in src/test/kernels call the launcher's functions to compile the BPF programs. */
    @Test
    void the_launcher_provides_the_shell_functions_for_the_kernel_tests(@TempDir Path directory) throws Exception {
        String script = """
                bash -c '. src/launcher/host.sh; find_clang >/dev/null && missing_packages clang'
                bash -c '. src/launcher/host.sh; . src/launcher/build.sh; type -t compile_bpf_directory test_class_path'
                """;
        assertThat(bash(script, directory)).isEqualTo("function\nfunction\n");
    }

    @Test
    void the_build_suggests_a_package_if_clang_is_missing(@TempDir Path directory) throws Exception {
        String script = """
                ROOT=$1 TARGET=$1/target
                find_clang() { return 1; }
                is_offered() { [[ $1 == clang-14 || $1 == clang-21 ]]; }
                mkdir -p $1/bpf $1/src/bench/bpf
                compile_bpf
                """;
        assertThat(bash(script, directory))
                .isEqualTo("needs clang 18 to 22, whose programs kernels accept: install the package clang-21\n");
    }

    @Test
    void only_clang_18_to_22_is_accepted(@TempDir Path directory) throws Exception {
        String script = """
                for version in 14 17 18 22 23; do
                    printf '#!/bin/sh\\necho %s.1.0\\n' $version >$1/clang
                    chmod +x $1/clang
                    cp $1/clang $1/clang-$version
                    (PATH=$1; find_clang || echo none)
                    rm $1/clang-$version
                    (PATH=$1; find_clang || echo none)
                done | sed 's,.*/,,' | paste -sd ' '
                """;
        assertThat(bash(script, directory)).isEqualTo("none none none none clang-18 clang clang-22 clang none none\n");
    }

    @Test
    void a_failed_sudo_build_leaves_no_files_owned_by_root(@TempDir Path directory) throws Exception {
        assumeTrue(LauncherTest.isRoot(), "chown requires root");
        String script = """
                ROOT=$1 TARGET=$1/target SUDO_UID=1000 SUDO_GID=1000
                chown 1000:1000 $1
                fails() { touch $TARGET/half; exit 1; }
                (with_build_lock fails) || find $TARGET -printf '%f %U\\n' | sort
                """;
        assertThat(bash(script, directory)).isEqualTo(".lock 1000\nhalf 1000\ntarget 1000\n");
    }

    @Test
    void the_commit_time_is_readable_when_another_user_owns_the_checkout(@TempDir Path directory) throws Exception {
        assumeTrue(LauncherTest.isRoot(), "chown requires root");
        String script = COMMIT_FUNCTION + """
                unset SUDO_UID; export HOME=$1
                ROOT=$1/weir; commit $ROOT; touch $ROOT/pom.xml
                chown -R 1000:1000 $ROOT
                commit_time
                """;
        assertThat(bash(script, directory)).isEqualTo("1700000000\n");
    }

    @Test
    void the_package_timestamp_does_not_come_from_an_unrelated_git_repository(@TempDir Path directory)
            throws Exception {
        // Put Weir's sources inside an unrelated git repository. The timestamp must be the mtime of pom.xml, not that
        // repository's commit time.
        String script = COMMIT_FUNCTION + """
                ROOT=$1/other/weir; commit $1/other; mkdir $ROOT
                touch -d @1600000000 $ROOT/pom.xml
                commit_time
                """;
        assertThat(bash(script, directory)).isEqualTo("1600000000\n");
    }

    @Test
    void building_an_old_commit_does_not_change_the_working_tree(@TempDir Path directory) throws Exception {
        // Old commits are built in a clone under target/upgrade. Simulate a broken clone with an empty directory. Git
        // commands in that directory would fall through to the enclosing repository, which must stay unchanged.
        String script = COMMIT_FUNCTION + """
                . src/launcher/check.sh
                ROOT=$1 TARGET=$1/target
                git init -q $ROOT
                for version in old new; do
                    echo "echo $version" >$ROOT/weir; chmod +x $ROOT/weir
                    git -C $ROOT add weir; commit $ROOT; git -C $ROOT tag $version
                done
                mkdir -p $TARGET/upgrade/old
                build_revision old
                $ROOT/weir
                """;
        assertThat(bash(script, directory)).isEqualTo("old\nnew\n");
    }

    private static final String COMMIT_FUNCTION = """
            commit() {
                git init -q $1
                GIT_COMMITTER_DATE='1700000000 +0000' git -C $1 -c user.name=any -c user.email=any commit -q --allow-empty -m any
            }
            """;

    @Test
    void package_metadata_is_correct_with_a_strict_umask_and_an_unusual_maintainer_name(@TempDir Path directory)
            throws Exception {
        String script = """
                umask 077
                ROOT=$PWD SOURCE_DATE_EPOCH=1700000000
                last_commit() { echo 'A/B & C <a@example.org>'; }
                mkdir -p $1/root/usr/share/doc/weir
                head -c 1025 /dev/zero >$1/root/usr/program
                describe_package $1/root 1.2 amd64
                grep -e Maintainer -e Installed-Size $1/root/DEBIAN/control
                find $1/root ! -perm -o=r
                """;
        // The installed size is 3 KiB of files plus 5 KiB of directories.
        assertThat(bash(script, directory)).isEqualTo("Maintainer: A/B & C <a@example.org>\nInstalled-Size: 8\n");
    }
}
