package io.weir.model;

import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Normalizes a web origin (RFC 6454), so that a configured origin can be compared with a browser's Origin header. */
public final class WebOrigin {

    private static final Pattern ORIGIN = Pattern.compile(
            "(?<scheme>https?)://(?<host>\\[[0-9a-f:.]+]|[^\\s/?#@:*,\\[\\]\\\\]+)(:0*(?<port>[1-9][0-9]{0,4}))?/*");

    private WebOrigin() {}

    /**
     * Returns the origin as a browser sends it: in lower case and Punycode, without a default port or a final slash.
     * Returns empty for invalid text, such as a URL with a path, a user or a wildcard.
     */
    public static Optional<String> canonical(String text) {
        Matcher parts = ORIGIN.matcher(text.toLowerCase(Locale.ROOT));
        if (!parts.matches()) {
            return Optional.empty();
        }
        String scheme = parts.group("scheme");
        int defaultPort = scheme.equals("https") ? 443 : 80;
        int port = parts.group("port") == null ? defaultPort : Integer.parseInt(parts.group("port"));
        return host(parts.group("host"))
                .filter(_ -> port <= PortRange.MAX_PORT)
                .map(host -> scheme + "://" + host + (port == defaultPort ? "" : ":" + port));
    }

    private static Optional<String> host(String text) {
        try {
            if (text.startsWith("[")) {
                return Optional.of(
                        IpAddress.parse(text.substring(1, text.length() - 1)).beforePort());
            }
            return Optional.of(text.matches("\\p{ASCII}+") ? text : new ServerName(text).normalised());
        } catch (IllegalArgumentException noHost) {
            return Optional.empty();
        }
    }
}
