// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.RuntimeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class AddressHookTest {

    private final List<Set<IpAddress>> moves = new ArrayList<>();
    private final AtomicReference<Optional<Desired>> configuration = new AtomicReference<>(Optional.empty());
    private boolean isMoving;

    @TempDir
    private Path directory;

    private Path calls;
    private AddressHook hook;

    @BeforeEach
    void createHook() throws IOException {
        // The fake hook script logs each command. "status" fails until "take" has moved the VIPs to this host.
        calls = Files.createFile(directory.resolve("calls"));
        Files.writeString(directory.resolve("hook"), "echo $1 >>%s; grep -q take %1$s".formatted(calls));
        MasterAddresses masterAddresses =
                new MasterAddresses(Map::of, () -> false, HostAddresses::read, Set::of, Set::of, 0);
        hook = new AddressHook(configuration::get, masterAddresses, directory, moves::add, moving -> isMoving = moving);
    }

    @AfterEach
    void removeRuntimeFile() {
        RuntimeFile.ROUTED.of(directory).remove();
    }

    @Test
    void a_vip_move_is_reported_only_after_the_hook_script_confirms_it() throws IOException, InterruptedException {
        setVips("192.0.2.80");
        runUntil("status", "take");
        assertThat(moves).isEmpty();
        assertThat(isMoving).isTrue();

        runUntil("status", "take", "status", "status");
        assertThat(moves).containsExactly(Set.of(IpAddress.parse("192.0.2.80")));
        assertThat(isMoving).isFalse();
    }

    @Test
    void a_move_begins_when_the_node_loses_all_addresses() throws IOException, InterruptedException {
        setVips("192.0.2.80");
        runUntil("status", "take", "status");
        assertThat(isMoving).isFalse();

        configuration.set(Optional.empty());
        hook.callIfDue();
        assertThat(isMoving).isTrue();
    }

    @Test
    void confirming_the_remaining_addresses_does_not_end_the_move_of_a_lost_address()
            throws IOException, InterruptedException {
        setVips("192.0.2.80", "192.0.2.81");
        runUntil("status", "take", "status");

        setVips("192.0.2.80");
        runUntil("status", "take", "status", "status");
        assertThat(isMoving).isTrue();
    }

    @Test
    void nothing_moves_without_a_hook() throws InterruptedException {
        hook.callIfDue();
        assertThat(isMoving).isFalse();
    }

    private void setVips(String... vips) {
        String text = """
                {:proxies [{:name "web" :listen {:addresses ["%s"] :port 80} :default-target ["10.0.0.1:80"]}]
                 :settings {:commands {"cloud" ["/bin/sh" "%s/hook"]} :address-hook "cloud"}}""";
        configuration.set(
                Optional.of(ConfigFile.parse(text.formatted(String.join("\" \"", vips), directory), "test.edn")));
    }

    private void runUntil(String... expected) throws IOException, InterruptedException {
        while (Files.readAllLines(calls).size() < expected.length) {
            hook.callIfDue();
        }
        assertThat(Files.readAllLines(calls)).containsExactly(expected);
    }
}
