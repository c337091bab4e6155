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
    private static final Duration ABSENCE = Duration.ofSeconds(2);

    private final Map<String, Instant> last = new HashMap<>();
    private Duration sent = Duration.ZERO;
    private Duration heard = Duration.ZERO;

    /** A gap between two VRRP adverts, with the time at which it ended. */
    record Gap(boolean sent, String device, String sender, Instant end, Duration length) {

        String words() {
            return String.format(
                    "%s %s no advert of %s for %d ms", device, sent ? "sent" : "received", sender, length.toMillis());
        }
    }

    /**
     * Parses a tcpdump line. If it is a VRRP advert, returns the time since the same sender's previous advert. Returns
     * empty for other lines, and if there was no previous advert within {@link #ABSENCE}.
     */
    Optional<Gap> take(String line) {
        Matcher advert = ADVERT.matcher(line);
        if (!advert.matches()) {
            return Optional.empty();
        }
        Instant time = Instant.ofEpochSecond(Long.parseLong(advert.group("second")))
                .plusNanos(Long.parseLong(advert.group("micro")) * 1000);
        boolean out = advert.group("way").equals("Out");
        Instant before = last.put(advert.group("device") + out + advert.group("sender"), time);
        if (before == null || before.plus(ABSENCE).isBefore(time)) {
            return Optional.empty();
        }
        Gap gap = new Gap(out, advert.group("device"), advert.group("sender"), time, Duration.between(before, time));
        if (out) {
            sent = longer(sent, gap.length());
        } else {
            heard = longer(heard, gap.length());
        }
        return Optional.of(gap);
    }

    private static Duration longer(Duration one, Duration other) {
        return one.compareTo(other) > 0 ? one : other;
    }

    Duration sent() {
        return sent;
    }

    Duration heard() {
        return heard;
    }
}
