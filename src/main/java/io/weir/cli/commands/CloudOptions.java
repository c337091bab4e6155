// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.config.setup.SetupRequest.Cloud;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The {@code weir setup} options for running in a cloud or on a virtual machine. */
final class CloudOptions {

    private static final String SHIPPED_HOOKS = "/usr/lib/weir/clouds/";

    @Option(names = "--vm-timers", description = """
            Send VRRP advertisements every second instead of every 50 ms, so that a short pause of a virtual machine \
            causes no failover. A failover then takes 3 s""")
    private boolean vmTimers;

    @Option(names = "--address-hook", paramLabel = "PROGRAM", description = """
            Move the addresses through a cloud's API: aws, hetzner, or the absolute path of your own program. For a \
            pair, this implies --unicast and --vm-timers""")
    private @Nullable String hook;

    Cloud cloud() {
        return new Cloud(Optional.ofNullable(hook).map(CloudOptions::hookPath), vmTimers);
    }

    /** Rejects special characters, because the path is copied unescaped into weir.edn and into a shell command. */
    private static String hookPath(String program) {
        refuseIf(
                !program.matches("aws|hetzner|/[A-Za-z0-9._/-]+"),
                "--address-hook: '" + program
                        + "' is not a hook; write aws, hetzner, or an absolute path of A-Z a-z 0-9 . _ - /");
        return program.startsWith("/") ? program : SHIPPED_HOOKS + program;
    }
}
