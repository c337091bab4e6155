package io.weir.dataplane.host;

import java.util.Optional;

/** The file name of a pinned link. Dots, as in VLAN names, are escaped because the BPF file system forbids them. */
public record LinkName(Hook hook, String interfaceName) {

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
        for (Hook hook : Hook.values()) {
            String prefix = hook.text + "@";
            if (fileName.startsWith(prefix) && !fileName.equals(prefix)) {
                String name = fileName.substring(prefix.length());
                return Optional.of(new LinkName(hook, name.replace("%2e", ".").replace("%25", "%")));
            }
        }
        return Optional.empty();
    }
}
