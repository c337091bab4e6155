package io.weir.stats;

import java.util.Optional;

/**
 * What the access log has lost.
 *
 * @param lines lost since the process started, also under earlier settings of the log
 * @param reason why lines are being lost now, with the file's path and what to do. Present while the file cannot be
 *     written, and for a minute after a line found no room to wait
 */
public record AccessLogLoss(long lines, Optional<String> reason) {

    public static final AccessLogLoss NONE = new AccessLogLoss(0, Optional.empty());
}
