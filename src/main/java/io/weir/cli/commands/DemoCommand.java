package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.demo.Demo;
import picocli.CommandLine.Command;

@Command(name = "demo", description = "Run a one-minute demo in network namespaces")
final class DemoCommand extends CliCommand {

    @Override
    void run() {
        Privileges.require("demo", Privileges.Capability.CAP_SYS_ADMIN);
        try {
            Demo.run(out());
        } catch (CommandFailure e) {
            throw CommandFailure.failed("demo: " + e.getMessage(), e);
        }
    }
}
