// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.engine.RefusedException;
import io.weir.model.Prefixes;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.util.List;
import java.util.Optional;

/**
 * Resolves client lists that only name a file, by using the content that the node has already read from it. API callers
 * cannot make the node read a file.
 */
final class ListFiles {
    private static final List<ProxyOption<Optional<Prefixes>>> OPTIONS = List.of(ProxyOption.ALLOW, ProxyOption.DENY);

    private ListFiles() {}

    /** @throws RefusedException if no running proxy has such a file */
    static Proxy resolved(Proxy proxy, State state) {
        Proxy result = proxy;
        for (ProxyOption<Optional<Prefixes>> option : OPTIONS) {
            Optional<Prefixes> named = proxy.option(option).filter(list -> !list.isRead());
            if (named.isPresent()) {
                Prefixes read = state.desired().stream()
                        .flatMap(desired -> desired.proxies().stream())
                        .flatMap(running -> OPTIONS.stream().flatMap(each -> running.option(each).stream()))
                        .filter(list -> list.file().equals(named.get().file()))
                        .findFirst()
                        .orElseThrow(() -> new RefusedException(
                                RefusedException.Reason.INVALID_GROUP,
                                "proxy '" + proxy.name() + "': only the configuration file may name the file "
                                        + named.get()
                                        + ": write it there and run 'weir reload', or send the prefixes"));
                result = result.with(option, Optional.empty()).with(option, Optional.of(read));
            }
        }
        return result;
    }
}
