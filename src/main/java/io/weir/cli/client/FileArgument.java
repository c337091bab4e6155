package io.weir.cli.client;

import static io.weir.cli.CommandFailure.refuseIf;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

public final class FileArgument {

    @Parameters(index = "0", arity = "0..1", paramLabel = "FILE", description = "Configuration file, as with -c")
    private @Nullable Path file;

    public @Nullable Path or(@Nullable Path option) {
        refuseIf(
                file != null && option != null && !file.equals(option),
                "one configuration at a time: " + file + ", or -c " + option);
        return file == null ? option : file;
    }
}
