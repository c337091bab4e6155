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
abstract class SetupNetworkFixture {

    @TempDir
    private Path directory;

    /** Simulates the network of the load balancer lb-1 from the manual's failover example. */
    static class FakeNetwork implements Network {
        @Override
        public String hostName() {
            return "lb-1";
        }

        @Override
        public List<IfAddress> addresses() {
            return List.of(
                    interfaceAddress("eth0", "192.0.2.251", 24),
                    interfaceAddress("eth0", "2001:db8::251", 64),
                    interfaceAddress("eth1", "10.0.0.251", 24),
                    interfaceAddress("eth1", "2001:db8:1::251", 64));
        }

        private static IfAddress interfaceAddress(String name, String address, int prefixLength) {
            IpAddress ip = IpAddress.parse(address);
            return new IfAddress(name, ip, new Cidr(ip, prefixLength));
        }

        @Override
        public Optional<String> interfaceTo(IpAddress address) {
            return addresses().stream()
                    .filter(assigned -> assigned.network().contains(address))
                    .map(IfAddress::interfaceName)
                    .findFirst();
        }
    }

    Desired read(Setup setup) throws IOException {
        return ConfigFile.read(Files.writeString(directory.resolve("weir.edn"), setup.configuration()))
                .runnable();
    }
}
