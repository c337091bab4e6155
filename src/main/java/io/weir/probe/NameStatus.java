package io.weir.probe;

import io.weir.model.IpAddress;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The DNS state of a host name.
 *
 * @param addresses the addresses in use, sorted; kept if a lookup fails
 * @param refused the unusable addresses, each with the reason
 * @param former the addresses no longer in use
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
