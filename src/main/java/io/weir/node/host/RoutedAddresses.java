// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.files.LineFile;
import io.weir.model.IpAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** A file that lists the addresses routed to this host by the cloud provider, for {@code weir doctor}. */
public final class RoutedAddresses {

    private static final String VERSION = "version 1";

    private final LineFile file;

    public RoutedAddresses(Path pinPath) {
        this.file = RuntimeFile.ROUTED.of(pinPath);
    }

    /** Returns an empty list if the file is missing or damaged, or has a newer format. */
    public List<IpAddress> read() {
        List<String> lines = file.lines();
        if (lines.indexOf(VERSION) != 0) {
            return List.of();
        }
        try {
            return lines.stream().skip(1).map(IpAddress::parse).toList();
        } catch (IllegalArgumentException damaged) {
            return List.of();
        }
    }

    public void write(List<String> addresses) {
        if (addresses.isEmpty()) {
            file.remove();
        } else {
            List<String> lines =
                    Stream.concat(Stream.of(VERSION), addresses.stream()).toList();
            file.update(lines, "'weir doctor' does not know which source addresses to test");
        }
    }
}
