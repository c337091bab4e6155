package io.weir.cli.commands;

import picocli.CommandLine.Option;

final class CommonOptions {

    @Option(
            names = {"-v", "--verbose"},
            description = "Show more detail, including stack traces")
    boolean verbose;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help")
    private boolean help;
}
