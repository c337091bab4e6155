// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.RuntimeFile;
import io.weir.policy.VipRole;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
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
    private final List<Duration> estimates = new ArrayList<>();

    @TempDir
    private Path directory;

    private VipRole role = new VipRole.Master(0);
    private Path calls;
    private AddressHook hook;

    @BeforeEach
    void createHook() throws IOException {
        // The fake hook script logs each command. "status" fails until "take" has moved the VIPs to this host.
        calls = Files.createFile(directory.resolve("calls"));
        Files.writeString(directory.resolve("hook"), "echo $1 >>%s; grep -q take %1$s".formatted(calls));
        MasterAddresses masterAddresses = new MasterAddresses(
                () -> Map.of("clients", role), () -> false, HostAddresses::read, Set::of, Set::of, 0);
        hook = new AddressHook(configuration::get, masterAddresses, directory, moves::add, estimates::add);
    }

    @AfterEach
    void removeRuntimeFile() {
        RuntimeFile.ROUTED.of(directory).remove();
    }

    @Test
    void a_vip_move_is_reported_only_after_the_hook_script_confirms_it() throws IOException, InterruptedException {
        configure(":address-hook \"cloud\"");
        runUntil("status", "take");
        assertThat(moves).isEmpty();
        assertThat(estimates).containsExactly(AddressMove.MAX_DURATION);

        runUntil("status", "take", "status", "status");
        assertThat(moves).containsExactly(Set.of(IpAddress.parse("192.0.2.80")));
        assertThat(estimates).containsExactly(AddressMove.MAX_DURATION, Duration.ZERO);
    }

    @Test
    void regaining_the_addresses_does_not_end_their_move_away_from_this_node()
            throws IOException, InterruptedException {
        configure(":address-hook \"cloud\"");
        runUntil("status", "take", "status");
        estimates.clear();

        configuration.set(Optional.empty());
        hook.callIfDue();
        assertThat(estimates).containsExactly(AddressMove.MAX_DURATION);

        configure(":address-hook \"cloud\"");
        runUntil("status", "take", "status", "status");
        assertThat(estimates).hasSize(3).allMatch(Duration::isPositive);
    }

    @Test
    void becoming_the_vrrp_backup_begins_a_move_away_from_this_node() throws IOException, InterruptedException {
        configure(":address-hook \"cloud\" :vrrp-notify-fifo \"%s/vrrp\"".formatted(directory));
        runUntil("status", "take", "status");
        estimates.clear();

        role = new VipRole.Backup(0);
        hook.callIfDue();
        role = new VipRole.Master(0);
        runUntil("status", "take", "status", "status");
        assertThat(estimates).hasSize(3).allMatch(Duration::isPositive);
    }

    @Test
    void removing_the_hook_ends_a_move_away_from_this_node() throws IOException, InterruptedException {
        configure(":address-hook \"cloud\"");
        runUntil("status", "take", "status");
        configuration.set(Optional.empty());
        hook.callIfDue();
        estimates.clear();

        configure("");
        hook.callIfDue();
        hook.callIfDue();
        assertThat(estimates).containsExactly(Duration.ZERO);
    }

    @Test
    void a_vip_that_a_reload_removes_does_not_prolong_a_move() throws IOException, InterruptedException {
        configure(":address-hook \"cloud\"");
        runUntil("status", "take", "status");
        estimates.clear();

        configure("192.0.2.81", ":address-hook \"cloud\"");
        runUntil("status", "take", "status", "status");
        assertThat(estimates).containsExactly(AddressMove.MAX_DURATION, Duration.ZERO);
    }

    @Test
    void no_move_begins_without_a_hook() throws InterruptedException {
        configure("");
        hook.callIfDue();
        assertThat(estimates).isEmpty();
    }

    private void configure(String settings) {
        configure("192.0.2.80", settings);
    }

    private void configure(String vip, String settings) {
        String text = """
                {:proxies [{:name "web" :listen {:address "%s" :port 80} :default-target ["10.0.0.1:80"]}]
                 :settings {:commands {"cloud" ["/bin/sh" "%s/hook"]} %s}}""";
        configuration.set(Optional.of(ConfigFile.parse(text.formatted(vip, directory, settings), "test.edn")));
    }

    private void runUntil(String... expected) throws IOException, InterruptedException {
        while (Files.readAllLines(calls).size() < expected.length) {
            hook.callIfDue();
        }
        assertThat(Files.readAllLines(calls)).containsExactly(expected);
    }
}
