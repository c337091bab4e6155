// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the {@code :address-hook} of a running node. The hook is a script that simulates a cloud API with files. */
abstract class AddressHookCases {

    private static final String SCRIPT = """
            cd "$(dirname "$0")"
            action=$1
            shift
            [ ! -e hang ] || { echo $$ >pid.new; mv pid.new pid; exec sleep 600; }
            [ ! -e refuse ] || { echo "the token has expired" >&2; exit 7; }
            [ "$action" = status ] || echo "$*" >routed
            [ "$(cat routed)" = "$*" ]
            """;

    private final ControlSite shared;
    private final Host host;
    private final Path cloudDirectory;

    AddressHookCases(ControlSite shared) {
        this.shared = shared;
        this.host = shared.site().balancer();
        this.cloudDirectory = host.lab().file("cloud");
    }

    @BeforeEach
    void writeScript() {
        host.run("mkdir " + cloudDirectory);
        host.lab().write("cloud/hook", SCRIPT);
        runInCloudDirectory("touch routed");
    }

    @AfterEach
    void removeHook() {
        shared.withNewService(1, "", "");
        host.run("rm -r " + cloudDirectory);
    }

    private String runInCloudDirectory(String command) {
        return host.run("cd " + cloudDirectory + "; " + command).strip();
    }

    private void reload(String proxy, String settings) {
        shared.withNewService(
                1,
                proxy,
                ":commands {\"cloud\" [\"/bin/sh\" \"%s/hook\"]} :address-hook \"cloud\" %s"
                        .formatted(cloudDirectory, settings));
    }

    private void awaitRouted(String addresses) {
        Await.until(
                "the hook has routed " + addresses,
                () -> runInCloudDirectory("cat routed").equals(addresses));
    }

    private List<String> failures() {
        return shared.api()
                .get("status")
                .path("outages")
                .valueStream()
                .filter(problem -> problem.path("kind").asText().equals("address_hook_failed"))
                .map(problem -> problem.path("message").asText())
                .toList();
    }

    /** The address hook is an external command that asks the cloud provider to route addresses to this node. */
    @Test
    void an_address_hook_failure_is_reported_until_the_hook_succeeds() {
        runInCloudDirectory("touch refuse");
        reload("", "");
        Await.until("the failure is reported", () -> !failures().isEmpty());
        assertThat(failures().getFirst()).contains(Site.VIP_V4, "exit code 7: the token has expired");

        runInCloudDirectory("rm refuse");
        reload(":mode :full-nat :source-addresses [\"10.0.0.81\" \"2001:db8:1::81\"]", "");
        awaitRouted("10.0.0.81 " + Site.VIP_V4 + " 2001:db8:1::81");
        Await.until("the failure is cleared", () -> failures().isEmpty());
    }

    @Test
    void a_running_address_hook_script_is_killed_when_the_vrrp_master_becomes_the_backup() {
        runInCloudDirectory("mkfifo -m 600 vrrp; touch hang");
        reload("", ":vrrp-notify-fifo \"%s/vrrp\"".formatted(cloudDirectory));
        notifyVrrpState("MASTER");
        Await.until("the hook runs", () -> Files.exists(cloudDirectory.resolve("pid")));
        ProcessHandle hook =
                ProcessHandle.of(Long.parseLong(runInCloudDirectory("cat pid"))).orElseThrow();

        runInCloudDirectory("rm hang");
        notifyVrrpState("BACKUP");
        Await.until("the hook has exited", () -> !hook.isAlive());
        assertThat(runInCloudDirectory("cat routed")).isEmpty();

        notifyVrrpState("MASTER");
        awaitRouted(Site.VIP_V4);
    }

    private void notifyVrrpState(String state) {
        runInCloudDirectory("echo 'INSTANCE \"clients\" " + state + " 100' >vrrp");
    }
}
