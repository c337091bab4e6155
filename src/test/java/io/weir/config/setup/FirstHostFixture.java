// SPDX-License-Identifier: Apache-2.0
package io.weir.config.setup;

import io.weir.config.ConfigFile;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.io.TempDir;

/** Base class for setup tests. Provides a simulated host, and a method that parses the generated configuration. */
abstract class FirstHostFixture {

    @TempDir
    private Path directory;

    /** Simulates the network of the load balancer lb-1 from the manual's failover example. */
    static class FirstHost implements Network {
        @Override
        public String hostName() {
            return "lb-1";
        }

        @Override
        public List<Held> addresses() {
            return List.of(
                    held("eth0", "192.0.2.251", 24),
                    held("eth0", "2001:db8::251", 64),
                    held("eth1", "10.0.0.251", 24),
                    held("eth1", "2001:db8:1::251", 64));
        }

        private static Held held(String name, String address, int prefix) {
            IpAddress own = IpAddress.parse(address);
            return new Held(name, own, new Cidr(own, prefix));
        }

        @Override
        public Optional<String> interfaceTo(IpAddress address) {
            return addresses().stream()
                    .filter(held -> held.network().contains(address))
                    .map(Held::interfaceName)
                    .findFirst();
        }
    }

    Desired read(Setup setup) throws IOException {
        return ConfigFile.read(Files.writeString(directory.resolve("weir.edn"), setup.configuration()))
                .runnable();
    }
}
