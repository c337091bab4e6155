package io.weir.dataplane.host;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The file name of a pinned link. Dots, which VLAN interface names contain, are escaped because the BPF file system
 * does not allow them.
 */
public record LinkName(Hook hook, String interfaceName) {

    private static final Pattern PATTERN = Pattern.compile("([a-z-]+)@(.+)");

    public enum Hook {
        XDP("xdp"),
        INGRESS("tc-ingress"),
        EGRESS("tc-egress");

        private final String text;

        Hook(String text) {
            this.text = text;
        }
    }

    public String fileName() {
        return hook.text + "@" + interfaceName.replace("%", "%25").replace(".", "%2e");
    }

    public static Optional<LinkName> parse(String fileName) {
        Matcher parts = PATTERN.matcher(fileName);
        if (!parts.matches()) {
            return Optional.empty();
        }
        String name = parts.group(2).replace("%2e", ".").replace("%25", "%");
        for (Hook hook : Hook.values()) {
            if (hook.text.equals(parts.group(1))) {
                return Optional.of(new LinkName(hook, name));
            }
        }
        return Optional.empty();
    }
}
