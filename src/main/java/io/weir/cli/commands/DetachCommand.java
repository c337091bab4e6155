package io.weir.cli.commands;

import io.weir.cli.ExitCode;
import io.weir.cli.client.PinOptions;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code weir detach}: removes the data path. */
@Command(
        name = "detach",
        description = {
            "Take the data path off and remove its pins; connections through it end.",
            "",
            "Where other nodes share the VIPs, run 'weir standby' before: connections then go on there."
                    + " On a host that still has or announces them nothing is taken off, with exit code 1."
        })
final class DetachCommand extends Subcommand {

    @Mixin
    private final PinOptions pins = new PinOptions();

    @Option(names = "--force", description = "Also on a host that has VIPs by VRRP or BGP")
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
