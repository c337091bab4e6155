// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.config.importer.Dialect;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;

/**
 * Runs HAProxy or nginx in the foreground as one process. It gets a copy of the configuration without host-specific
 * lines, such as users, logs and file paths.
 */
final class OriginalProgram {

    private static final String HAPROXY_HOST_LINES =
            "(?m)^[ \\t]*(chroot|user|group|[ug]id|pidfile|daemon|master-worker|nbproc|nbthread|cpu-map"
                    + "|bind-process|ulimit-n|log|errorfile|stats[ \\t]+(socket|bind-process)|server-state-file)([ \\t].*)?$";
    private static final String NGINX_HOST_LINES =
            "(?m)(?<=^|[;{}])[ \\t]*(user|pid|daemon|master_process|worker_(processes|rlimit_\\w+|cpu_affinity)"
                    + "|load_module|error_log|access_log|include(?=[^;]*(modules|mime\\.types)))[ \\t][^;\\n]*;";
    /**
     * A shell wrapper that mounts empty file systems over the host's socket and log directories, so that HAProxy or
     * nginx cannot touch them.
     */
    private static final String ISOLATION_SCRIPT =
            "for d in /run /var/log /var/lib/nginx; do [ ! -d $d ] || mount -t tmpfs none $d; done; mkdir /var/log/nginx; exec \"$@\"";

    private OriginalProgram() {}

    /** Returns the command line that runs HAProxy or nginx. It must be run in a private mount namespace. */
    static List<String> commandLine(Lab lab, Path file, Dialect dialect) throws IOException {
        String text = Files.readString(file, StandardCharsets.ISO_8859_1);
        Path copy = lab.file("original.conf");
        boolean isNginx = dialect == Dialect.NGINX;
        Files.writeString(
                copy, isNginx ? adaptForNginx(text, file) : adaptForHaproxy(text), StandardCharsets.ISO_8859_1);
        return isNginx
                ? List.of("sh", "-ec", ISOLATION_SCRIPT, "-", "nginx", "-e", "stderr", "-c", copy.toString())
                : List.of("sh", "-ec", ISOLATION_SCRIPT, "-", "haproxy", "-db", "-f", copy.toString());
    }

    /**
     * Adapts a configuration file so that the installed HAProxy can run it. An address on a "listen" or "frontend" line
     * moves to a "bind" line, as HAProxy requires since version 1.6. A high maxconn is lowered, because it would exceed
     * the test's limit on open files.
     */
    private static String adaptForHaproxy(String text) {
        return text.replaceAll(HAPROXY_HOST_LINES, "")
                        .replaceAll("\\bmaxconn[ \\t]+[0-9]{4,}", "maxconn 1000")
                        .replaceAll(
                                "(?m)^([ \\t]*(?:listen|frontend)[ \\t]+\\S+)[ \\t]+([^\\s#]*:[0-9]+)", "$1\n bind $2")
                + "\n";
    }

    private static String adaptForNginx(String text, Path file) {
        String body = text.replaceAll("(?m)(^|(?<=[\\s;{}]))#.*", "")
                .replaceAll(NGINX_HOST_LINES, "")
                .replaceAll(
                        "\\binclude\\s+(?=[^/\\s\"'])", Matcher.quoteReplacement("include " + file.getParent() + "/"));
        return "load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off; master_process off; error_log stderr;"
                + (body.matches("(?s).*\\bevents\\s*\\{.*") ? "" : " events {}")
                + (body.matches("(?s).*\\b(stream|events)\\s*\\{.*") ? body : " stream {" + body + "\n}");
    }
}
