// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import java.util.List;

/** Starts a node for {@link RevisionsTest}, with its own state directory and the lab's copy of /etc/hosts. */
final class RevisionNode {

    private RevisionNode() {}

    static Program start(Host host, int node, String proxies, boolean usesRevisions) {
        Lab lab = host.lab();
        Weir weir = new Weir(host, "lb" + node);
        weir.writeConfig("""
                {%s
                 :settings {:pin-path "%s" :xdp-mode :tc :max-connections 2000 :revisions %s :vrrp-notify-fifo "%s"
                            :admin-api {:enabled true :api-key-file "%s"} :commands {"of-%d" ["/bin/true"]} :metrics {:enabled true}
                            :cluster {:enabled true :node-id "lb-%<d" :bind-address :auto :seeds ["192.0.2.1:7946" "192.0.2.2:7946"]
                                      :keyring-file "%s"}}}
                """.formatted(
                        proxies,
                        weir.pinPath(),
                        usesRevisions,
                        lab.file("vrrp" + node),
                        lab.file("api-key"),
                        node,
                        lab.file("keyring")));
        return weir.start(
                List.of(
                        "unshare",
                        "--mount",
                        "sh",
                        "-c",
                        "mount --bind %s /etc/hosts && STATE_DIRECTORY=%s exec \"$@\""
                                .formatted(lab.file("hosts"), lab.file("state" + node)),
                        "sh"),
                "run",
                "-c",
                lab.file("lb" + node + ".edn").toString());
    }
}
