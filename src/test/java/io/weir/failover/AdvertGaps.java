package io.weir.failover;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Measures the gaps between consecutive VRRP adverts of each sender. The input is tcpdump's output for all interfaces
 * of a host, with kernel timestamps. Not thread-safe.
 */
final class AdvertGaps {

    private static final Pattern ADVERT = Pattern.compile(
            "(?<second>\\d+)\\.(?<micro>\\d{6}) (?<device>\\S+) +(?<way>\\S+) +IP (?<sender>\\S+) > 224\\.0\\.0\\.18: VRRP.*");

    /**
     * A gap between VRRP adverts is ignored if it is longer than this. Such a gap means that the sender was in the
     * backup state, where it sends no adverts.
     */
    private static final Duration MAX_GAP = Duration.ofSeconds(2);

    private final Map<String, Instant> lastAdvertTimes = new HashMap<>();
    private Duration longestSentGap = Duration.ZERO;
    private Duration longestReceivedGap = Duration.ZERO;

    /** A gap between two VRRP adverts, with the time at which it ended. */
    record Gap(boolean outgoing, String device, String sender, Instant end, Duration length) {

        String describe() {
            return String.format(
                    "%s %s no advert of %s for %d ms",
                    device, outgoing ? "sent" : "received", sender, length.toMillis());
        }
    }

    /**
     * Parses a tcpdump line. If it is a VRRP advert, returns the time since the same sender's previous advert. Returns
     * empty for other lines, and if there was no previous advert within {@link #MAX_GAP}.
     */
    Optional<Gap> parse(String line) {
        Matcher advert = ADVERT.matcher(line);
        if (!advert.matches()) {
            return Optional.empty();
        }
        Instant time = Instant.ofEpochSecond(Long.parseLong(advert.group("second")))
                .plusNanos(Long.parseLong(advert.group("micro")) * 1000);
        boolean outgoing = advert.group("way").equals("Out");
        Instant previous = lastAdvertTimes.put(advert.group("device") + outgoing + advert.group("sender"), time);
        if (previous == null || previous.plus(MAX_GAP).isBefore(time)) {
            return Optional.empty();
        }
        Gap gap = new Gap(
                outgoing, advert.group("device"), advert.group("sender"), time, Duration.between(previous, time));
        if (outgoing) {
            longestSentGap = max(longestSentGap, gap.length());
        } else {
            longestReceivedGap = max(longestReceivedGap, gap.length());
        }
        return Optional.of(gap);
    }

    private static Duration max(Duration a, Duration b) {
        return a.compareTo(b) > 0 ? a : b;
    }

    Duration longestSentGap() {
        return longestSentGap;
    }

    Duration longestReceivedGap() {
        return longestReceivedGap;
    }
}
