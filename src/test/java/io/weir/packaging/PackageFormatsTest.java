package io.weir.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Builds a package in each format from a few dummy files. Installation of the real packages is tested separately, by
 * {@code src/test/machines/formats.sh}.
 */
final class PackageFormatsTest {

    private static final String DEB = "weir_1.2.3_arm64.deb";
    private static final String RPM = "weir-1.2.3-1.aarch64.rpm";
    private static final String TARBALL = "weir-1.2.3-linux-arm64.tar.gz";

    /** A script that builds the packages. Its arguments are the build directory and the umask. */
    private static final String BUILD_SCRIPT = """
            ROOT=$PWD TARGET=$1
            export SOURCE_DATE_EPOCH=1700000000
            say() { :; }
            die() { echo "$*"; cat "$TARGET/rpmbuild.log"; exit 1; }
            . src/launcher/host.sh
            . src/launcher/package.sh
            for file in etc/weir/weir.edn usr/bin/weir usr/lib/weir/runtime/release usr/libexec/keepalived/weir-ready \\
                    usr/share/doc/weir/copyright usr/share/zsh/vendor-completions/_weir; do
                install -D -m 644 /dev/null "$TARGET/tree/$file"
            done
            chmod 755 "$TARGET/tree/usr/bin/weir"
            ln -s release "$TARGET/tree/usr/lib/weir/runtime/link"
            umask "$2"
            for format in deb rpm tarball; do
                "build_$format" "$TARGET/tree" 1.2.3 arm64
            done
            """;

    @TempDir
    private static Path firstBuild;

    @TempDir
    private static Path secondBuild;

    @BeforeAll
    static void build() throws Exception {
        bash(BUILD_SCRIPT, firstBuild, "022");
        bash(BUILD_SCRIPT, secondBuild, "077");
    }

    @ParameterizedTest
    @ValueSource(strings = {DEB, RPM, TARBALL})
    void a_package_does_not_depend_on_the_build_directory_or_the_umask(String file) {
        assertThat(firstBuild.resolve(file)).hasSameBinaryContentAs(secondBuild.resolve(file));
    }

    @Test
    void the_rpm_has_a_fixed_build_host_and_time() throws Exception {
        assertThat(queryRpm("%{BUILDHOST} %{BUILDTIME}")).isEqualTo("reproducible 1700000000");
    }

    @Test
    void the_rpm_owns_no_system_directories_and_never_overwrites_the_configuration() throws Exception {
        assertThat(queryRpm("[%{FILEMODES:perms} %{FILENAMES} (%{FILEFLAGS:fflags})\\n]"))
                .isEqualTo("""
                        drwxr-xr-x /etc/weir ()
                        -rw-r--r-- /etc/weir/weir.edn (cn)
                        -rwxr-xr-x /usr/bin/weir ()
                        drwxr-xr-x /usr/lib/weir ()
                        drwxr-xr-x /usr/lib/weir/runtime ()
                        lrwxrwxrwx /usr/lib/weir/runtime/link ()
                        -rw-r--r-- /usr/lib/weir/runtime/release ()
                        -rw-r--r-- /usr/libexec/keepalived/weir-ready ()
                        drwxr-xr-x /usr/share/doc/weir ()
                        -rw-r--r-- /usr/share/doc/weir/copyright (dl)
                        -rw-r--r-- /usr/share/zsh/site-functions/_weir ()
                        """);
    }

    @ParameterizedTest
    @ValueSource(strings = {"PREIN", "POSTIN", "PREUN", "POSTUN"})
    void rpm_macro_expansion_leaves_the_lifecycle_script_unchanged(String scriptlet) throws Exception {
        assertThat(queryRpm("%{" + scriptlet + "}")).contains(Files.readString(Path.of("packaging/lifecycle.sh")));
    }

    @Test
    void the_tarball_contains_a_list_of_its_program_files() throws Exception {
        assertThat(bash(
                        "tar -xOzf \"$1\" \"$2\"/usr/lib/weir/tarball-files",
                        firstBuild.resolve(TARBALL),
                        "weir-1.2.3-linux-arm64"))
                .isEqualTo("""
                        /usr/lib/weir/tarball-files
                        /usr/bin/weir
                        /usr/lib/weir/install.sh
                        /usr/lib/weir/runtime/link
                        /usr/lib/weir/runtime/release
                        /usr/libexec/keepalived/weir-ready
                        /usr/share/doc/weir/copyright
                        /usr/share/zsh/vendor-completions/_weir
                        """);
    }

    private static String queryRpm(String format) throws Exception {
        return bash(
                "rpm --dbpath \"$1.db\" --query --package \"$1\" --queryformat \"$2\"",
                firstBuild.resolve(RPM),
                format);
    }

    /** Runs a script that must succeed, and returns its output. */
    private static String bash(String script, Path path, String argument) throws IOException, InterruptedException {
        Process process = new ProcessBuilder("bash", "-euo", "pipefail", "-c", script, "-", path.toString(), argument)
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
