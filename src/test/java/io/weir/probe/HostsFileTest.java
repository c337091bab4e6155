package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.probe.NameResolver.Answer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostsFileTest {

    private static final String TEXT = """
            # 10.0.0.9 web.example
            127.0.0.1\tlocalhost
            10.0.0.1   Web.Example web   # the first
            10.0.0.2 web.example
            2001:db8::1 web.example
              10.0.0.3 blanks.example\r
            10.0.0.4 dos.example alias.example\r
            10.0.0.500 wrong.example
            fe80::1%eth0 link.example
            10.0.0.5 # nobody
            10.0.0.6 dot.example.
            """;

    @TempDir
    Path directory;

    private Path path;
    private HostsFile file;

    @BeforeEach
    void write() throws IOException {
        path = directory.resolve("hosts");
        Files.writeString(path, TEXT);
        file = new HostsFile(path);
    }

    @ParameterizedTest
    @CsvSource({
        "web.example,    '[10.0.0.1, 10.0.0.2, 2001:db8::1]'",
        "WEB.example,    '[10.0.0.1, 10.0.0.2, 2001:db8::1]'",
        "web,            [10.0.0.1]",
        "blanks.example, [10.0.0.3]",
        "dos.example,    [10.0.0.4]",
        "alias.example,  [10.0.0.4]",
        "wrong.example,  []",
        "link.example,   [fe80::1]",
        "nobody,         []",
        "the,            []",
        "dot.example,    [10.0.0.6]",
        "other.example,  []"
    })
    void a_lookup_returns_the_addresses_from_all_matching_lines(String name, String addresses) {
        assertThat(file.addresses(name)).hasToString(addresses);
    }

    @Test
    void a_change_of_the_hosts_file_applies_to_the_next_lookup() throws IOException {
        FileTime earlier = FileTime.from(Instant.now().minusSeconds(100));
        Files.setLastModifiedTime(path, earlier);
        assertThat(file.addresses("web")).hasToString("[10.0.0.1]");

        Files.writeString(path, TEXT.replace("10.0.0.1 ", "10.0.0.7 ")); // keeps the file's size
        assertThat(file.addresses("web")).hasToString("[10.0.0.7]");
        Files.writeString(path, TEXT.replace("10.0.0.1 ", "10.0.0.8 ")); // same file size, and possibly the same mtime
        assertThat(file.addresses("web")).hasToString("[10.0.0.8]");

        Path replacement = directory.resolve("next");
        Files.writeString(replacement, TEXT.replace("10.0.0.1 ", "10.0.0.9 "));
        Files.setLastModifiedTime(replacement, earlier);
        Files.move(replacement, path, StandardCopyOption.REPLACE_EXISTING);
        assertThat(file.addresses("web")).hasToString("[10.0.0.9]");

        Files.delete(path);
        assertThat(file.addresses("web")).isEmpty();
    }

    @Test
    void lookups_tolerate_a_hosts_file_that_is_a_directory_or_contains_binary_garbage() throws IOException {
        assertThat(new HostsFile(directory).addresses("web")).isEmpty();

        Files.write(path, new byte[] {(byte) 0xff, (byte) 0xfe, 0, '\n', (byte) 0xc3, '\n'});
        Files.writeString(path, "10.0.0.1 web", StandardOpenOption.APPEND);
        assertThat(file.addresses("web")).hasToString("[10.0.0.1]");
    }

    @Test
    void concurrent_lookups_all_succeed() throws IOException {
        Files.writeString(
                path,
                String.join(
                        "\n",
                        IntStream.range(0, 200)
                                .mapToObj(i -> "127.5.5." + i + " n" + i + ".example")
                                .toList()));
        DnsResolver resolver = new DnsResolver(path);

        List<CompletableFuture<Answer>> answers = IntStream.range(0, 200)
                .parallel()
                .mapToObj(i -> CompletableFuture.supplyAsync(
                        () -> resolver.resolve("N" + i + ".example").join()))
                .toList();

        for (int i = 0; i < 200; i++) {
            assertThat(answers.get(i).join().addresses()).hasToString("[127.5.5." + i + "]");
        }
    }
}
