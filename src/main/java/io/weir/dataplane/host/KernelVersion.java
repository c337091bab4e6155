package io.weir.dataplane.host;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The version of the running kernel, for features that cannot be probed. */
public record KernelVersion(int major, int minor) {

    private static final Pattern NUMBERS = Pattern.compile("(\\d+)\\.(\\d+).*");

    public static KernelVersion running() {
        return parse(System.getProperty("os.version", ""));
    }

    public static KernelVersion parse(String text) {
        Matcher numbers = NUMBERS.matcher(text);
        if (!numbers.matches()) {
            throw new IllegalArgumentException("'" + text + "' is not a kernel version");
        }
        return new KernelVersion(Integer.parseInt(numbers.group(1)), Integer.parseInt(numbers.group(2)));
    }

    public boolean atLeast(int wantedMajor, int wantedMinor) {
        return major > wantedMajor || (major == wantedMajor && minor >= wantedMinor);
    }

    @Override
    public String toString() {
        return major + "." + minor;
    }
}
