package io.weir.config.schema;

import io.weir.model.AdvisingException;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.Optional;
import java.util.function.Function;

/** Tells IP addresses from host names, so that error messages can point out when a user mixes them up. */
public final class AddressText {

    private AddressText() {}

    public static boolean isAddress(String text) {
        return IpAddress.tryParse(text).isPresent();
    }

    private static boolean isHostName(String text) {
        try {
            return HostName.parse(text).matches(".*[A-Za-z].*") && !isMistyped(text);
        } catch (IllegalArgumentException invalid) {
            return false;
        }
    }

    /** Whether the text is an IPv4 address with a letter in place of a similar digit, such as 10.1.0.o. */
    public static boolean isMistyped(String text) {
        return text.matches("(?:[0-9oOlIBS]{1,3}\\.){3}[0-9oOlIBS]{1,3}") && !isAddress(text);
    }

    /**
     * Parses an IP address. The error message suggests a fix if the text is a host name, a prefix or an address with a
     * port.
     */
    public static <T> T parse(String text, Function<String, T> parser, String adviceForName) {
        try {
            return parser.apply(text);
        } catch (IllegalArgumentException invalid) {
            Optional<String> advice = advice(text, adviceForName);
            throw advice.isPresent() ? new AdvisingException(advice.get()) : invalid;
        }
    }

    private static Optional<String> advice(String text, String adviceForName) {
        if (isHostName(text)) {
            return Optional.of("'" + text + "' is a name: " + adviceForName);
        }
        String bare = text.replaceFirst("^\\[(.*)]$", "$1").strip();
        if (!bare.equals(text) && isAddress(bare)) {
            return Optional.of("'" + text + "' has more than the address: write \"" + bare + "\"");
        }
        if (text.matches("[^/]+/[0-9]{1,3}") && isAddress(text.substring(0, text.indexOf('/')))) {
            return Optional.of("'" + text + "' is a prefix: write one address, without its length");
        }
        try {
            Endpoint endpoint = Endpoint.parse(text);
            return Optional.of("'" + text + "' has a port, too: write \"" + endpoint.scopedAddress() + "\", and :port "
                    + endpoint.port());
        } catch (IllegalArgumentException invalid) {
            return Optional.empty();
        }
    }
}
