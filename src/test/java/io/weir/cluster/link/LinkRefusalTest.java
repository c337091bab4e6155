package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LinkRefusalTest {

    @ParameterizedTest
    @EnumSource(LinkRefusal.class)
    void the_manual_explains_each_reason_for_refusing_a_cluster_connection(LinkRefusal refusal) throws IOException {
        String page = Files.readString(Path.of("docs/high-availability.md"));
        assertThat(page.substring(page.indexOf("## Refused connections")))
                .containsPattern("(?m)^\\|[^|]*`" + refusal.label() + "`[^|]*\\|");
    }
}
