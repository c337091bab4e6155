package io.weir.config.schema;

import io.weir.model.Destination;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Validates DNS names according to RFC 1123. Underscores are allowed too, because service names use them. */
public final class HostName {

    private static final Pattern LABEL = Pattern.compile("[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?");

    private static final Pattern HEADER =
            Pattern.compile("(\\[(?<v6>[0-9A-Fa-f:.]+)]|(?<host>[^:\\[\\]]+))(:(?<port>[0-9]{1,5}))?");

    private HostName() {}

    /** Returns the name without a trailing dot. Throws IllegalArgumentException for an invalid name or an address. */
    public static String parse(String text) {
        String name = text.endsWith(".") ? text.substring(0, text.length() - 1) : text;
        String[] labels = name.split("\\.", -1);
        boolean isValid = name.length() <= Destination.MAX_HOST_LENGTH && !labels[labels.length - 1].matches("[0-9]+");
        for (String label : labels) {
            isValid &= LABEL.matcher(label).matches();
        }
        if (!isValid) {
            throw new IllegalArgumentException("'" + text + "' is not a valid host name");
        }
        return name;
    }

    /** Throws IllegalArgumentException unless the text is a valid HTTP Host header, such as "example.com:80". */
    public static String requireHeader(String text) {
        Matcher parts = HEADER.matcher(text);
        if (!parts.matches() || !isPort(parts.group("port"))) {
            throw new IllegalArgumentException("'" + text + "' is not a valid Host header");
        }
        String address = parts.group("v6") != null ? parts.group("v6") : parts.group("host");
        if (parts.group("v6") != null || address.matches("[0-9.]+")) {
            IpAddress.parse(address);
        } else {
            parse(address);
        }
        return text;
    }

    private static boolean isPort(@Nullable String digits) {
        return digits == null || (Integer.parseInt(digits) >= 1 && Integer.parseInt(digits) <= PortRange.MAX_PORT);
    }
}
