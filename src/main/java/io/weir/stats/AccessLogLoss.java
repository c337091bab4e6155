package io.weir.stats;

import java.util.Optional;

/**
 * The lines that the access log has lost.
 *
 * @param lines the lines lost since the process started, including under earlier log settings
 * @param reason why lines are being lost now, with the file's path and what to do. Present while the file cannot be
 *     written, and for a minute after the buffer overflowed.
 */
public record AccessLogLoss(long lines, Optional<String> reason) {

    public static final AccessLogLoss NONE = new AccessLogLoss(0, Optional.empty());
}
