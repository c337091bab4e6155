package io.weir.stats;

import java.util.Optional;

/**
 * Reports the lines that could not be written to the access log.
 *
 * @param lines the number of lines lost since the process started, even if the log settings have changed since
 * @param reason why lines are being lost now, with the file's path and what to do. Present while the file cannot be
 *     written, and for a minute after the buffer overflowed.
 */
public record AccessLogLoss(long lines, Optional<String> reason) {

    public static final AccessLogLoss NONE = new AccessLogLoss(0, Optional.empty());
}
