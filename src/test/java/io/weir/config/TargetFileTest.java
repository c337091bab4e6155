// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.TargetFile.InvalidFileException;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.model.TargetSource;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the parser for target files, and the keys {@code :srv} and {@code :file}. In test data, ~ is a newline. */
class TargetFileTest {

    @TempDir
    private Path directory;

    private Path file() {
        return directory.resolve("web");
    }

    private String read(String text, Integer... knownPorts) throws IOException, InvalidFileException {
        Files.writeString(file(), text.replace('~', '\n'));
        return read(Set.of(knownPorts));
    }

    private String read(Set<Integer> knownPorts) throws InvalidFileException {
        return TargetFile.read(file(), knownPorts).stream()
                .map(target -> target.destination().text() + "=" + target.weight())
                .collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            10.0.0.1:80~ # spare~~ db.example.com:5432 # main~          | 10.0.0.1:80=100 db.example.com:5432=100
            [2001:db8::1]:80~[::1]:81~                                  | [2001:db8::1]:80=100 [::1]:81=100
            10.0.0.1:80                                                 | 10.0.0.1:80=100
            10.0.0.1:80~10.0.0.2:80                                     | 10.0.0.1:80=100 10.0.0.2:80=100
            10.0.0.1:80~10.0.0.2:5432                                   | 10.0.0.1:80=100 10.0.0.2:5432=100
            [{"labels": {"weight": "5", "a": {}}, "targets": ["a:1"]}]  | a:1=5
            [{"targets": ["a:1"], "labels": {"weight": 0}}, {"targets": ["b:2"], "labels": null}] | a:1=0 b:2=100
            ~ [ ]~                                                      | ''
            ~ # generated~[]                                            | ''
            [{"targets": []}]                                           | ''
            """)
    void a_target_file_can_be_plain_text_or_json(String text, String expected) throws Exception {
        assertThat(read(text)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                                                  | is empty
            ~ # nothing~                                        | is empty
            10.0.0.1:80~secret~                                 | line 2 has an invalid target
            10.0.0.1:0~                                         | line 1 has an invalid target
            secret:65536~                                       | line 1 has an invalid target
            10.0.0.256:80~                                      | line 1 has an invalid target
            10.0.0.o:80~                                        | line 1 has an invalid target
            null~                                               | line 1 has an invalid target
            0.0.0.0:80~                                         | line 1 has a link-local, multicast, broadcast or unspecified address
            [fe80::1%eth0]:80~                                  | line 1 has a link-local, multicast
            10.0.0.1:8080~10.0.0.2:80                           | line 2 has no newline
            {"targets": ["a:1"]}                                | line 1 is not the start of a JSON list
            ["secret:1"]                                        | line 1 has a list item that is not an object
            [~{"secret": ["a:1"]}]                              | line 2 has an unknown key
            [{"targets": null}]                                 | line 1 has an unknown key, or a value of the wrong type
            [{"targets": [["a:1"]]}]                            | line 1 has an invalid target
            [{"labels": {}}]                                    | line 1 ends an object without "targets"
            [{"targets": [], "targets": []}]                    | line 1 is not valid JSON
            [{"targets": [], "labels": {"weight": "65536"}}]    | line 1 has an invalid weight
            [{"targets": [], "labels": {"weight": 1.5}}]        | line 1 has an invalid weight
            ~ # generated~[]~a:1~                               | line 4 follows the empty list
            []~[]                                               | line 2 follows the end of the list
            """)
    void an_error_names_the_file_and_line_but_does_not_quote_the_content(String text, String expected) {
        assertThatThrownBy(() -> read(text))
                .isInstanceOf(InvalidFileException.class)
                .hasMessageStartingWith(file().toString())
                .hasMessageContaining(expected)
                .hasMessageNotContaining("secret");
    }

    @Test
    void a_json_file_that_is_truncated_at_any_position_is_refused() {
        String json = "[{\"targets\": [\"10.0.0.1:80\"], \"labels\": {\"weight\": \"50\"}}, {\"targets\": []}]";
        IntStream.range(0, json.length())
                .mapToObj(length -> json.substring(0, length))
                .forEach(truncated ->
                        assertThatThrownBy(() -> read(truncated), truncated).isInstanceOf(InvalidFileException.class));
    }

    /** A file without a final newline may be half written: its last port, ":80", could be the start of ":8080". */
    @Test
    void a_file_that_looks_truncated_is_refused() throws Exception {
        assertThatThrownBy(() -> read("10.0.0.1:80", 8080)).hasMessageContaining("line 1 has no newline");
        assertThatThrownBy(() -> read("10.0.0.1:80", 80, 8080)).hasMessageContaining("line 1 has no newline");
        assertThat(read("10.0.0.1:80~", 8080)).isEqualTo("10.0.0.1:80=100");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a:1\r\n", "[{\"targets\":\r\n[\"a:1\"]}]\r\n"})
    void a_target_file_may_be_written_in_utf_8_or_utf_16(String text) throws Exception {
        // Each file has a byte order mark and CRLF line endings.
        assertThat(read("\ufeff" + text)).isEqualTo("a:1=100");
        Files.writeString(file(), "\ufeff" + text, StandardCharsets.UTF_16LE);
        assertThat(read(Set.of())).isEqualTo("a:1=100");
    }

    @Test
    void a_target_file_is_refused_if_it_is_missing_or_too_large_or_a_fifo() throws Exception {
        assertThatThrownBy(() -> read(Set.of())).hasMessageStartingWith("cannot read " + file());
        assertThat(read("a:1~".repeat(1024))).isNotEmpty();
        assertThatThrownBy(() -> read("a:1~".repeat(1025))).hasMessageContaining("line 1025 exceeds the limit");
        assertThatThrownBy(() -> read("a:1~" + "#".repeat(4 << 20))).hasMessageContaining("is larger than 4 MiB");
        Files.delete(file());
        Run.command("mkfifo", file().toString());
        assertThatThrownBy(() -> read(Set.of())).hasMessageContaining("is not a regular file");
    }

    private static String config(String keys) {
        return "{:proxies [{:name \"web\" :listen {:address \"192.0.2.1\" :port 80} " + keys + "}]}";
    }

    @Test
    void srv_and_file_targets_survive_a_round_trip_through_the_configuration_text() {
        Desired desired = ConfigFile.parse(config("""
                :default-target [{:srv "_a._tcp.test" :dns-refresh-seconds 5 :optional true} {:file "web" :backup true} "file:80"]
                :source-routes [{:source "10.0.0.0/8" :target {:file "/run/a b.json" :name "a"}}]
                :sni-routes [{:sni-hostname "a.test" :target {:srv "_b._tcp.test"}}]
                """), "");

        assertThat(desired.proxies()
                        .getFirst()
                        .targets()
                        .map(target -> target.destination().text()))
                .containsExactly("srv:_a._tcp.test", "file:web", "file:80", "file:/run/a b.json", "srv:_b._tcp.test");
        assertThat(ConfigFile.parse(ConfigText.of(desired), "")).isEqualTo(desired);
        assertThat(ConfigFile.parse(SharedText.of(desired), "")).isEqualTo(desired);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {:srv "_a._tcp.test" :port 80}  | give each target its port
            {:srv "a b"}                    | is not a valid host name
            {:srv "a" :file "b"}            | found both :srv and :file
            {:file "../web"}                | write the absolute path
            {:file "80"}                    | write the absolute path
            {:srv "any"}                    | looks like a port
            {:file ""}                      | default-target.file
            {:host "file:web" :port 80}     | is not a valid host name
            [{:file "a"} {:file "./a"}]     | file:a is in this group twice
            """)
    void an_invalid_srv_or_file_target_is_refused(String target, String expected) {
        assertThatThrownBy(() -> ConfigFile.parse(config(":default-target " + target), ""))
                .hasMessageContaining(expected);
    }

    /** In these targets, "srv" and "file" are host names. They do not mean an SRV record or a target file. */
    @ParameterizedTest
    @ValueSource(strings = {"srv:80", "file:8080", "file:any"})
    void the_words_srv_and_file_are_valid_host_names(String target) {
        assertThat(TargetSource.parse(target)).isEmpty();
    }

    @Test
    void an_invalid_target_file_in_the_configuration_directory_causes_a_warning() throws IOException {
        Path config = Files.writeString(directory.resolve("weir.edn"), config(":default-target {:file \"web\"}"));
        Files.writeString(file(), "a:1\nb\n");
        assertThat(ConfigFile.read(config).warnings()).anyMatch(line -> line.contains(file() + ": line 2"));

        Files.writeString(file(), "a:1\n");
        assertThat(ConfigFile.read(config).warnings()).noneMatch(line -> line.contains(".file"));
    }

    @Test
    void a_configuration_revision_cannot_use_a_target_file_outside_the_configuration_directory() {
        assertThat(revision("web", "").proxies()).hasSize(1);
        assertThat(revision(file().toString(), "").proxies()).hasSize(1);
        for (String list : Set.of("", "\n;; weir-list 1 /run/web lb 0 0000000000000000 \n")) {
            assertThatThrownBy(() -> revision("/run/web", list)).hasMessageContaining("a revision can name only files");
        }
    }

    private Desired revision(String file, String list) {
        String text = config(":default-target {:file \"" + file + "\"}") + list;
        return SharedText.read(text, "", Settings.DEFAULT, Optional.of(directory), Map.of())
                .desired();
    }
}
