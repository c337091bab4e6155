package io.weir.probe;

import io.weir.model.IpAddress;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The DNS state of a host name.
 *
 * @param addresses the addresses in use, sorted. They survive failed lookups and restarts. It can take two DNS answers
 *     in a row without an address before that address is removed
 * @param lastSuccess the time of this process's last successful lookup
 * @param lastError why the last lookup failed; empty if it succeeded
 * @param refused the unusable addresses in the last answer, each with the reason
 * @param former earlier addresses that are no longer in use
 */
public record NameStatus(
        String host,
        List<IpAddress> addresses,
        Optional<Instant> lastSuccess,
        int consecutiveFailures,
        Optional<String> lastError,
        List<String> refused,
        List<IpAddress> former) {

    public NameStatus {
        addresses = List.copyOf(addresses);
        refused = List.copyOf(refused);
        former = List.copyOf(former);
    }

    public NameStatus(
            String host,
            List<IpAddress> addresses,
            Optional<Instant> lastSuccess,
            int consecutiveFailures,
            Optional<String> lastError,
            List<String> refused) {
        this(host, addresses, lastSuccess, consecutiveFailures, lastError, refused, List.of());
    }

    public NameStatus(
            String host,
            List<IpAddress> addresses,
            Optional<Instant> lastSuccess,
            int consecutiveFailures,
            Optional<String> lastError) {
        this(host, addresses, lastSuccess, consecutiveFailures, lastError, List.of());
    }

    public boolean isUnresolved() {
        return addresses.isEmpty();
    }
}
