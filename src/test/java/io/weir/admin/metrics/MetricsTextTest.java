package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class MetricsTextTest {

    @Test
    void non_ascii_labels_are_encoded_correctly_after_a_long_run_of_ascii_output() {
        MetricFamily family = new MetricFamily.Page().gauge("lb_test", "A test.", "name");
        for (int i = 0; i < 10_000; i++) {
            family.add(i, "plain-" + i);
        }
        family.add(1, "büro");
        family.add(2, "東京 \"east\"");

        assertThat(MetricsText.of(List.of(family), Metrics.Format.PROMETHEUS))
                .endsWith("""
                        lb_test{name="plain-9999"} 9999
                        lb_test{name="büro"} 1
                        lb_test{name="東京 \\"east\\""} 2
                        """)
                .hasLineCount(10_004);
    }

    @Test
    void a_label_that_is_longer_than_the_output_buffer_is_written_whole() {
        MetricFamily family = new MetricFamily.Page().gauge("lb_test", "A test.", "name");
        for (int length = 65_400; length < 65_540; length++) {
            family.samples().clear();
            family.add(-1.5, "x".repeat(length));

            assertThat(MetricsText.of(List.of(family), Metrics.Format.PROMETHEUS))
                    .endsWith("\nlb_test{name=\"" + "x".repeat(length) + "\"} -1.5\n");
        }
    }

    @Test
    void encoded_labels_decode_to_their_values() {
        for (String value : List.of("", "büro", "a\",b=\"c", "\\", "\\n", "two\nlines\r")) {
            assertThat(new Labels(List.of("a", "b"), value, "last").values()).containsExactly(value, "last");
        }
        assertThat(new Labels(List.of()).values()).isEmpty();
    }
}
