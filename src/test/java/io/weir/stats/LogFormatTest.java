package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.AccessLog;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import io.weir.stats.FlowEvent.Connection;
import io.weir.stats.FlowEvent.Ending;
import java.time.ZoneId;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LogFormatTest {

    private static final ZoneId ZONE = ZoneId.of("America/New_York");
    private static final Function<Sourced<FlowEvent.Closed>, String> JSON =
            new LogFormat(AccessLog.Format.JSON, ZONE)::closed;
    private static final Function<Sourced<FlowEvent.Closed>, String> COMMON_LOG =
            new LogFormat(AccessLog.Format.CLF, ZONE)::closed;

    private static Sourced<FlowEvent.Closed> withoutSource(FlowEvent.Closed closed) {
        return new Sourced<>(closed, Optional.empty());
    }

    @Test
    void the_translated_source_address_is_the_last_field_in_both_log_formats() {
        Flow.Peer source = new Flow.Peer(IpAddress.parse("10.0.0.81"), 61001);
        Sourced<FlowEvent.Closed> closed =
                new Sourced<>(Events.closed(4711), Optional.of(new TranslatedSource(source, false)));
        String plain = JSON.apply(withoutSource(closed.event()));

        assertThat(JSON.apply(closed)).isEqualTo(plain.replace("}", ",\"source\":\"10.0.0.81:61001\"}"));
        assertThat(COMMON_LOG.apply(closed))
                .isEqualTo(COMMON_LOG.apply(withoutSource(closed.event())) + " 10.0.0.81:61001");
    }

    private static final Connection V6 = new Connection(
            Protocol.UDP,
            Events.peer("2001:db8::9", 53),
            Events.peer("2001:db8::80", 5300),
            Optional.empty(),
            Optional.of(Endpoint.of("fe80::1%eth0", 53)));

    @Test
    void a_json_log_line_has_all_details_of_a_closed_connection() {
        assertThat(JSON.apply(withoutSource(Events.closed(4711))))
                .isEqualTo("{\"time\":\"2026-03-04T05:06:07.089Z\",\"protocol\":\"tcp\",\"client\":\"192.0.2.9:4711\","
                        + "\"vip\":\"192.0.2.80:80\",\"proxy\":\"web\",\"target\":\"10.0.0.1:8080\","
                        + "\"bytes-to-target\":512,\"packets-to-target\":6,\"bytes-to-client\":70000,"
                        + "\"packets-to-client\":7,\"duration-ms\":1234,\"ended\":\"fin\"}");
        assertThat(JSON.apply(withoutSource(Events.closed(V6, Ending.TIMEOUT))))
                .contains("\"client\":\"[2001:db8::9]:53\"", "\"proxy\":null", "\"target\":\"[fe80::1%eth0]:53\"")
                .endsWith("\"ended\":\"timeout\"}");
    }

    @Test
    void a_line_in_common_log_format_has_four_extra_fields_after_the_standard_ones() {
        assertThat(COMMON_LOG.apply(withoutSource(Events.closed(4711))))
                .isEqualTo("192.0.2.9 - web [04/Mar/2026:00:06:07 -0500] \"TCP 192.0.2.80:80 10.0.0.1:8080\" fin 70000"
                        + " 512 6 7 1234");
        assertThat(COMMON_LOG.apply(withoutSource(Events.closed(V6, Ending.RESET))))
                .isEqualTo("2001:db8::9 - - [04/Mar/2026:00:06:07 -0500] \"UDP [2001:db8::80]:5300"
                        + " [fe80::1%eth0]:53\" reset 70000 512 6 7 1234");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a\"b", "a\nb", "a\r\n{}", "a\\", "a\u2028b", "a b", "a\u0000", "\u00e4"})
    void special_characters_in_names_are_escaped(String hostile) throws Exception {
        Connection connection = new Connection(
                Protocol.TCP,
                Events.peer("192.0.2.9", 1),
                Events.peer("192.0.2.80", 80),
                Optional.of(hostile),
                Optional.of(Events.TARGET));
        String json = JSON.apply(withoutSource(Events.closed(connection, Ending.FIN)));
        assertThat(json).matches("[ -~]+");
        JsonNode parsed = new ObjectMapper().readTree(json);
        assertThat(parsed.path("proxy").asText()).isEqualTo(hostile);
        assertThat(parsed.path("ended").asText()).isEqualTo("fin");
        String line = COMMON_LOG.apply(withoutSource(Events.closed(connection, Ending.FIN)));
        assertThat(line).matches("192\\.0\\.2\\.9 - [!-~]+ \\[[^]]+] \"TCP [^\"]+\" fin 70000 512 6 7 1234");
    }
}
