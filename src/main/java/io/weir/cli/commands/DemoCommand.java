package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.demo.Demo;
import io.weir.cli.demo.DemoFailure;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.Command;

@Command(name = "demo", description = "Run a one-minute demo in network namespaces")
final class DemoCommand extends CliCommand {

    @Override
    public Integer call() {
        Privileges.require("demo", Privileges.Capability.CAP_SYS_ADMIN);
        PrintStream out =
                new PrintStream(new java.io.FileOutputStream(java.io.FileDescriptor.out), true, StandardCharsets.UTF_8);
        try (Demo demo = new Demo(out)) {
            demo.play();
            return ExitCode.DONE;
        } catch (DemoFailure e) {
            throw CommandFailure.failed("demo: " + e.getMessage(), e);
        }
    }
}
