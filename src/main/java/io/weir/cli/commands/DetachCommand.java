package io.weir.cli.commands;

import io.weir.cli.ExitCode;
import io.weir.cli.client.PinOptions;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "detach",
        description = {
            "Remove the data path from this host",
            "",
            "Detaches the data path and removes its pins, which ends the connections through it.",
            "",
            "If other nodes share the VIPs, run 'weir standby' first, so that the connections continue there. While "
                    + "this host holds or announces a VIP, the command refuses with exit code 1."
        })
final class DetachCommand extends Subcommand {

    @Mixin
    private final PinOptions pins = new PinOptions();

    @Option(names = "--force", description = "Detach even if this host holds VIPs by VRRP or BGP")
    private boolean force;

    @Override
    public Integer call() {
        Path path = pins.path(services(), this::note);
        List<String> removed = services().pinned(path).detach(force);
        if (removed.isEmpty()) {
            out().println("nothing is attached under " + path);
        }
        removed.forEach(out()::println);
        return ExitCode.DONE;
    }
}
