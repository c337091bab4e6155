package io.weir.model;

import java.nio.file.Path;

/**
 * The settings of the access log, which has one line for each connection that ended.
 *
 * @param maxFileSizeMb the size in MiB at which the file is rotated
 * @param maxFiles how many files are kept
 * @param bufferSize how many lines can be queued for writing; further lines are dropped and counted
 */
public record AccessLog(boolean enabled, Format format, Path path, int maxFileSizeMb, int maxFiles, int bufferSize) {

    public enum Format {
        JSON,
        /** The common log format. */
        CLF
    }

    public static final AccessLog DEFAULT =
            new AccessLog(false, Format.JSON, Path.of("logs/access.log"), 100, 10, 10_000);
}
