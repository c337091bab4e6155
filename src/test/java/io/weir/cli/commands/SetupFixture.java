// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.FakeCommandServices;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code weir setup} on a fake host, and gives access to the output and the written files. */
abstract class SetupFixture {

    final FakeCommandServices services = new FakeCommandServices();
    final StringWriter out = new StringWriter();

    @TempDir
    Path etc;

    int setup(String options) {
        PrintWriter writer = new PrintWriter(out, true);
        return new Cli(services, writer, writer).run(("setup --yes --etc " + etc + " " + options).split(" +"));
    }

    String writtenFile(String file) {
        return services.writtenFiles.getOrDefault(etc.resolve(file), "");
    }
}
