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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class AddressHookTest {

    @Test
    @Timeout(120)
    void a_vip_move_is_reported_only_after_the_hook_script_confirms_it(@TempDir Path directory)
            throws IOException, InterruptedException {
        // The fake hook script logs each command. "status" fails until "take" has moved the VIP to this host.
        Path calls = Files.createFile(directory.resolve("calls"));
        Path script = Files.writeString(directory.resolve("hook"), "echo $1 >>%s; grep -q take %1$s".formatted(calls));
        Desired desired = ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:address "192.0.2.80" :port 80} :default-target ["10.0.0.1:80"]}]
                 :settings {:commands {"cloud" ["/bin/sh" "%s"]} :address-hook "cloud"}}""".formatted(script), "test.edn");
        MasterAddresses masterAddresses =
                new MasterAddresses(Map::of, () -> false, HostAddresses::read, Set::of, Set::of, 0);
        List<Set<IpAddress>> moves = new ArrayList<>();
        AddressHook hook = new AddressHook(() -> Optional.of(desired), masterAddresses, directory, moves::add);
        try {
            runUntil(hook, calls, "status", "take");
            assertThat(moves).isEmpty();
            runUntil(hook, calls, "status", "take", "status", "status");
            assertThat(moves).containsExactly(Set.of(IpAddress.parse("192.0.2.80")));
        } finally {
            RuntimeFile.ROUTED.of(directory).remove();
        }
    }

    private static void runUntil(AddressHook hook, Path calls, String... expected)
            throws IOException, InterruptedException {
        while (Files.readAllLines(calls).size() < expected.length) {
            hook.callIfDue();
        }
        assertThat(Files.readAllLines(calls)).containsExactly(expected);
    }
}
