package io.weir.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.Finding;
import io.weir.cli.Finding.Level;
import io.weir.config.ConfigFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** With a systemd of the test's own; src/test/machines/package.sh asks a real one. */
class ServiceChecksTest {

    @TempDir
    private Path directory;

    private final Map<String, String> properties = new HashMap<>();
    private final Set<String> withheld = new HashSet<>();
    private Path file;

    @BeforeEach
    void install() throws IOException {
        file = Files.writeString(directory.resolve("weir.edn"), """
                {:proxies []
                 :settings {:vrrp-notify-fifo "/run/weir/vrrp" :admin-api {:enabled true :api-key-file "%s"}
                            :cluster {:enabled true :keyring-file "%s"}}}""".formatted(
                Files.createFile(directory.resolve("api-key")), Files.createFile(directory.resolve("keyring"))));
        properties.put(
                "ExecStart weir.service", "{ path=/usr/bin/weir ; argv[]=/usr/bin/weir run -c " + file + " ; }\n");
        properties.put("User weir.service", "weir\n");
        properties.put("UnitFileState weir.service", "enabled\n");
        properties.put("UnitFileState keepalived.service", "enabled\n");
    }

    private List<Finding> examine() {
        return new ServiceChecks(words -> words[0].equals("systemctl")
                        ? Optional.ofNullable(properties.get(words[words.length - 2] + " " + words[words.length - 1]))
                        : Optional.of("").filter(_ -> !withheld.contains(words[words.length - 1])))
                .examine(file, ConfigFile.read(file).desired().settings().control());
    }

    @Test
    void a_service_as_the_package_leaves_it_is_well() {
        assertThat(examine()).extracting(Finding::level).containsExactly(Level.GOOD);
    }

    @ParameterizedTest
    @ValueSource(strings = {"weir.edn", "api-key", "keyring"})
    void a_file_that_only_root_may_read_is_a_problem(String name) {
        withheld.add(directory.resolve(name).toString());
        assertThat(examine()).singleElement().satisfies(finding -> {
            assertThat(finding.level()).isEqualTo(Level.PROBLEM);
            assertThat(finding.text()).contains("chgrp weir " + directory.resolve(name));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"weir", "keepalived"})
    void a_service_that_does_not_start_at_boot_is_named(String service) {
        properties.put("UnitFileState " + service + ".service", "disabled\n");
        assertThat(examine()).singleElement().satisfies(finding -> {
            assertThat(finding.level()).isEqualTo(Level.WARNING);
            assertThat(finding.text()).endsWith("systemctl enable " + service);
        });
    }

    @Test
    void nothing_is_said_of_a_file_that_no_service_runs() {
        withheld.add(file.toString());
        properties.put("ExecStart weir.service", "{ argv[]=/usr/bin/weir run -c " + file + ".other ; }\n");
        assertThat(examine()).isEmpty();
        properties.clear();
        assertThat(examine()).isEmpty();
    }
}
