// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/**
 * Imports configurations that are written as one line of test data.
 *
 * <p>In the test data, ¶ stands for a newline. The first character of each input selects a template to embed it in: H
 * for HAProxy, N for nginx, K for a keepalived real_server, V for a keepalived virtual_server, and - for none.
 */
abstract class ImportFixture {

    @TempDir
    Path directory;

    Import importRow(String row) throws Exception {
        String body = row.substring(2).replace("¶", "\n");
        return Imports.of(
                directory,
                switch (row.charAt(0)) {
                    case 'H' ->
                        "listen s\nbind :80\n" + body + "\nserver a 10.0.0.1:81 check\nserver b 10.0.0.2:81 check\n";
                    case 'N' ->
                        "upstream s { server 10.0.0.1:81; server 10.0.0.2:81; }\nserver { listen 80; proxy_pass s;\n"
                                + body + "\n}\n";
                    case 'K' ->
                        "virtual_server 192.0.2.80 80 {\nreal_server 10.0.0.1 80 {\n" + body
                                + "\n}\nreal_server 10.0.0.2 80 {\n}\n}\n";
                    case 'V' ->
                        "virtual_server 192.0.2.80 80 {\n\n" + body
                                + "\nreal_server 10.0.0.1 80\nreal_server 10.0.0.2 80\n}\n";
                    default -> body;
                });
    }
}
