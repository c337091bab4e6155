package io.weir.cli.demo;

import java.nio.file.Path;
import java.util.function.IntFunction;

/** The configuration of the demo's load balancer, as an operator would write it. */
final class DemoConfig {

    private DemoConfig() {}

    static String text(Path pins, int port) {
        return """
                {:proxies
                 [{:name "web"
                   :listen {:interfaces ["eth0"] :address "%s" :port 80 :protocols [:tcp :udp]}
                   :mode :full-nat
                   :default-target %s}
                  {:name "web6"
                   :listen {:interfaces ["eth0"] :address "%s" :port 80 :protocols [:tcp :udp]}
                   :mode :full-nat
                   :default-target %s}]
                 :settings {:pin-path "%s"}}
                """.formatted(
                        DemoNetwork.VIP_V4,
                        targets(DemoNetwork::serverV4, port),
                        DemoNetwork.VIP_V6,
                        targets(DemoNetwork::serverV6, port),
                        pins);
    }

    private static String targets(IntFunction<String> address, int port) {
        return """
                [{:ip "%s" :port %d :weight 50}
                    {:ip "%s" :port %d :weight 30}
                    {:ip "%s" :port %d :weight 20}]""".formatted(address.apply(1), port, address.apply(2), port, address.apply(3), port);
    }
}
