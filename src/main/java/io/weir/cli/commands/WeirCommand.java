package io.weir.cli.commands;

import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.node.Version;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code weir} without a command does the same as {@code weir run}. */
@Command(
        name = "weir",
        description = "A layer-4 load balancer: spreads TCP and UDP connections over backends inside the kernel.",
        commandListHeading = "",
        versionProvider = Version.class,
        footer = {
            "",
            "'weir help COMMAND' describes a command and its options.",
            "",
            "Examples:",
            "  weir run -c weir.edn",
            "  weir -i eth0 -p 80 -t 10.0.0.1:8080",
            "  weir check -c weir.edn",
            "",
            "Exit codes: 0 done; 1 failed; 2 bad usage or configuration; 3 no data path or node found; 4 missing "
                    + "privileges or kernel features."
        })
final class WeirCommand extends CliCommand {

    private static final String INTRODUCTION = """
            weir: nothing to run: no -c FILE or -i IFACE was given, and there is no config.edn here

              sudo weir setup                  write the configuration files for this host
              sudo weir demo                   run a demo in network namespaces
              weir check FILE                  validate a configuration file
              sudo weir run FILE               run it
              sudo weir -i eth0 -p 80 -t 10.0.0.1:8080
                                               run one proxy without a file
              weir --help                      list all commands

            The manual begins with docs/getting-started.md; the package has it in /usr/share/doc/weir.
            """;

    final CommandServices services;

    @Mixin
    private final RunOptions options = new RunOptions();

    @Option(names = "--version", versionHelp = true, description = "Show the version")
    private boolean version;

    WeirCommand(CommandServices services) {
        this.services = services;
    }

    @Override
    void run() throws InterruptedException {
        if (!options.hasConfiguration()) {
            err().print(INTRODUCTION);
            err().flush();
            exitCode = ExitCode.USAGE;
            return;
        }
        RunCommand.run(services, options);
    }
}
