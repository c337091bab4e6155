// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.importer.Difference;
import io.weir.config.importer.Import.Effect;
import io.weir.lab.ImportComparison.Finding;
import io.weir.lab.ImportComparison.Result;
import io.weir.testing.LabTest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@link ImportComparison}, which implements {@code ./weir compare}. */
@LabTest
class ImportComparisonTest {

    private static final String HAPROXY_CONFIG = """
            defaults
                mode tcp
                retries 0
                timeout connect 5s
                timeout client 1m
                timeout server 1m
            listen status
                bind 192.0.2.80:7000
                mode http
                stats enable
            listen same
                bind 192.0.2.80:7001
                server a a.example.com:80 send-proxy
                server b 10.0.0.2:80 send-proxy
            listen spoiled
                bind 192.0.2.80:7002
                server c 10.0.0.3:80
                server d 10.0.0.4:80
            listen here
                bind 192.0.2.80:7003
                server e 192.0.2.80:8000
            """;

    @Test
    void the_comparison_detects_a_server_that_is_missing_from_the_imported_configuration(@TempDir Path directory)
            throws Exception {
        Result result = new ImportComparison(Files.writeString(directory.resolve("haproxy.cfg"), HAPROXY_CONFIG))
                .run(text -> text.replace("{:name \"c\" :ip \"10.0.0.3\" :port 80}", ""));

        assertThat(result.unreported())
                .extracting(Finding::subject)
                .allMatch(subject -> subject.contains(":7002"))
                .anyMatch(subject -> subject.equals("96 clients to 192.0.2.80:7002"))
                .anyMatch(subject -> subject.startsWith("192.0.2.80 to") && subject.endsWith("down"));
        assertThat(result.findings().stream().flatMap(finding -> finding.warnings().stream()))
                .extracting(Difference::effect)
                .containsOnly(Effect.OWN_PAGE, Effect.CLIENT_ADDRESS);
    }
}
