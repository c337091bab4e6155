// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import io.weir.model.Settings;
import io.weir.node.host.Finding;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Checks that the {@code :address-hook} program is executable. A VRRP backup never runs the program, so a missing
 * program would otherwise go unnoticed until a failover.
 */
final class AddressHookChecks {

    private AddressHookChecks() {}

    static List<Finding> examine(Settings settings) {
        return settings.addressHook().map(settings.commands()::get).stream()
                .map(words -> Path.of(words.getFirst()))
                .filter(program -> !Files.isRegularFile(program) || !Files.isExecutable(program))
                .map(program -> Finding.problem("the address hook " + program + " is missing or not executable, so the"
                        + " addresses cannot move to this host: install it, or correct its path in :commands"))
                .toList();
    }
}
