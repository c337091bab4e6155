// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The file {@code /etc/weir/addresses}, which lists the VIPs and source addresses that Weir adds to this host. The
 * systemd unit passes the file to {@code ip -batch} before each start.
 */
final class AddressFile {

    private static final Pattern LINE = Pattern.compile("address replace (\\S+ dev \\S+).*");

    private AddressFile() {}

    static Path path(Path etc) {
        return etc.resolve("weir/addresses");
    }

    /** Returns each address as {@code ADDRESS/BITS dev INTERFACE}. */
    static List<String> read(Path file) {
        return Optional.of(file).filter(Files::exists).flatMap(SetupHost::readLines).orElse(List.of()).stream()
                .map(LINE::matcher)
                .filter(Matcher::matches)
                .map(line -> line.group(1))
                .toList();
    }

    /** IPv6 VIPs get preferred_lft 0, so that the host does not use them as source addresses. */
    static String text(List<String> addresses) {
        return "# Written by `weir setup`. weir.service runs these lines with `ip -batch` before each start.\n"
                + addresses.stream()
                        .map(address -> "address replace " + address
                                + (address.contains("/128 ") ? " nodad preferred_lft 0\n" : "\n"))
                        .collect(Collectors.joining());
    }
}
