// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.schema.Keyword;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** The programs whose files can be imported. Each constant is named after the program and its systemd unit. */
public enum Dialect {
    KEEPALIVED(
            "(?:@\\S+\\s+)?(?:virtual_server|virtual_server_group|real_server|global_defs|vrrp_(?:instance|script|sync_group))\\b.*"),
    HAPROXY("(?:global|defaults|frontend|backend|listen)(?:\\s[^;{]*)?|(?:bind|default_backend|balance|mode)\\s[^;]*"),
    NGINX(
            "(?:.*[\\s;{}])?(?:stream|http|events|server|upstream\\s+\\S+)\\s*\\{.*|(?:proxy_pass|worker_processes|include|listen)\\s.*;.*");

    private static final int MAX_LINE = 200;

    private final Pattern signature;

    Dialect(String signature) {
        this.signature = Pattern.compile(signature);
    }

    public String program() {
        return Keyword.nameOf(this);
    }

    static Optional<Dialect> of(List<String> text) {
        List<String> lines = text.stream()
                .map(line -> line.substring(0, Math.min(MAX_LINE, (line + "#").indexOf('#')))
                        .strip())
                .filter(line -> !line.isEmpty())
                .limit(2000)
                .toList();
        Dialect best = lines.stream().anyMatch(line -> line.startsWith("include")) ? KEEPALIVED : null;
        long bestCount = 0;
        for (Dialect dialect : values()) {
            long count =
                    lines.stream().filter(dialect.signature.asMatchPredicate()).count();
            if (count > bestCount) {
                best = dialect;
                bestCount = count;
            }
        }
        return Optional.ofNullable(best);
    }
}
