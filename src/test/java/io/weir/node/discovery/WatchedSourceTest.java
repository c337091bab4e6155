// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.TargetSource;
import io.weir.probe.NameStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests how the changes of a target file are detected and applied, one poll at a time. */
class WatchedSourceTest extends DiscoveryFixture {

    private final Map<String, NameStatus> lookups = new HashMap<>();

    private WatchedSource watchedFile() {
        WatchedSource source = new WatchedSource(
                TargetSource.file(directory.resolve("web")),
                Duration.ofSeconds(30),
                Optional.empty(),
                Optional.empty(),
                Runnable::run,
                dns,
                0);
        source.startRead(0, true);
        poll(source);
        return source;
    }

    private String poll(WatchedSource source) {
        source.startRead(clockMs.addAndGet(200), false);
        source.finishRead();
        source.resolve(host -> Optional.ofNullable(lookups.get(host)), _ -> Optional.empty(), clockMs.get());
        return text(source.listing().orElseThrow());
    }

    @Test
    void a_target_file_is_not_loaded_while_it_is_still_being_written() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        for (String part : List.of("", "10.0.0.1:80\n", "10.0.0.1:80\n10.0.0.2:80\n")) {
            Files.writeString(directory.resolve("web"), part);
            assertThat(poll(source)).isEqualTo("10.0.0.9:80=100/0");
            assertThat(source.problem(clockMs.get())).isEmpty();
        }
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0 10.0.0.2:80=100/0");
    }

    @Test
    void a_target_file_that_never_stops_changing_is_reported_as_a_problem() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        for (int i = 1; i <= PolledFile.MAX_UNSTABLE_POLLS; i++) {
            Files.writeString(directory.resolve("web"), "10.0.0.1:80\n" + "#".repeat(i));
            assertThat(poll(source)).isEqualTo("10.0.0.9:80=100/0");
        }
        assertThat(source.problem(clockMs.get()).orElseThrow()).contains("written continuously");

        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0");
        assertThat(source.problem(clockMs.get())).isEmpty();
    }

    @Test
    void a_reload_rereads_the_target_file_even_during_a_periodic_poll() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        replaceTargetFile("10.0.0.10:80\n");
        source.startRead(clockMs.get(), false);
        source.startRead(clockMs.get(), true);
        source.finishRead();
        source.resolve(_ -> Optional.empty(), _ -> Optional.empty(), clockMs.get());

        assertThat(text(source.listing().orElseThrow())).isEqualTo("10.0.0.10:80=100/0");
    }

    private void setLookupResult(String host, String... addresses) {
        lookups.put(
                host,
                new NameStatus(
                        host,
                        Stream.of(addresses).map(IpAddress::parse).toList(),
                        Optional.empty(),
                        0,
                        Optional.empty()));
    }

    /**
     * A changed target file is applied as soon as its new host names are resolved. If DNS takes more than one second,
     * the file is applied without those hosts.
     */
    @Test
    void a_target_update_waits_at_most_one_second_for_dns() throws IOException {
        replaceTargetFile("10.0.0.1:80\n");
        WatchedSource source = watchedFile();

        setLookupResult("renamed");
        replaceTargetFile("renamed:80\n10.0.0.2:80\n");
        poll(source);
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0");
        setLookupResult("renamed", "10.0.0.1");
        assertThat(poll(source)).isEqualTo("10.0.0.1:80=100/0 10.0.0.2:80=100/0");

        setLookupResult("slow");
        replaceTargetFile("slow:80\n10.0.0.3:80\n");
        poll(source);
        poll(source);
        clockMs.addAndGet(1_000);
        assertThat(poll(source)).isEqualTo("10.0.0.3:80=100/0");
    }

    @Test
    void a_file_that_is_replaced_before_every_poll_is_still_read() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        WatchedSource source = watchedFile();

        replaceTargetFile("10.0.0.10:80\n");
        poll(source);
        replaceTargetFile("10.0.0.2:80\n");

        assertThat(poll(source)).isEqualTo("10.0.0.2:80=100/0");
    }

    @Test
    void a_target_file_is_reread_when_a_symlink_in_its_path_is_replaced() throws IOException {
        // Create two versions of the file, and switch between them with a symlink, as Kubernetes does for mounted
        // files.
        for (int version = 1; version <= 2; version++) {
            Files.writeString(
                    Files.createDirectory(directory.resolve("v" + version)).resolve("web"),
                    "10.0.0." + version + ":80\n");
        }
        Path data = Files.createSymbolicLink(directory.resolve("..data"), Path.of("v1"));
        Files.createSymbolicLink(directory.resolve("web"), Path.of("..data/web"));
        WatchedSource source = watchedFile();

        Files.move(
                Files.createSymbolicLink(directory.resolve("next"), Path.of("v2")),
                data,
                StandardCopyOption.ATOMIC_MOVE);
        poll(source);

        assertThat(poll(source)).isEqualTo("10.0.0.2:80=100/0");
    }

    @Test
    void the_list_of_removed_targets_is_limited_in_size_and_its_entries_expire() throws IOException {
        replaceTargetFile("10.0.0.9:80\n");
        WatchedSource source = watchedFile();
        for (int host = 1; host <= 3; host++) {
            String address = "10.0.0." + host + ":";
            replaceTargetFile(IntStream.rangeClosed(1, 600)
                    .mapToObj(port -> address + port + "\n")
                    .collect(Collectors.joining()));
            poll(source);
            poll(source);
        }
        assertThat(source.listing().orElseThrow().former())
                .hasSize(1024)
                .contains(Endpoint.parse("10.0.0.2:1"))
                .doesNotContain(Endpoint.parse("10.0.0.9:80"));

        clockMs.addAndGet(WatchedSource.RETENTION_MS);
        poll(source);

        assertThat(source.listing().orElseThrow().former()).isEmpty();
    }
}
