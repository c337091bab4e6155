// SPDX-License-Identifier: Apache-2.0
package io.weir.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConnectionParserTest {

    private static byte[] jsonBytes(String json) {
        return json.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                """
                {'protocol':'udp','client':'c','vip':'v','proxy':'p','target':'t','source':'s','state':'closing',
                 'age-sec':1,'idle-sec':2,'hello-read':true,'sni-route':'ü\\n','packets-forward':3,'bytes-forward':4,
                 'packets-reverse':5,'bytes-reverse':1099511627776}""",
                "{'protocol':'tcp','client':'c','vip':'v','proxy':null,'hello-read':false,'bytes-reverse':null}",
                "{'bytes-reverse':7,'state':'ESTABLISHED','client':'c','protocol':'tcp'}",
                "{'protocol':'sctp','newer':{'client':'x','list':[{}]},'client':'c','newest':1,'state':'newer'}",
                "{}"
            })
    void the_streaming_parser_returns_the_same_connections_as_the_tree_parser(String row) throws IOException {
        // The test rows have missing, reordered or unknown JSON fields.
        byte[] page =
                jsonBytes("{'next':null,'newer':[{'connections':[]}],'connections':[" + row + "," + row + "],'z':1}");

        assertThat(ConnectionParser.page(page))
                .hasSize(2)
                .isEqualTo(ViewReader.list(CliJson.read(page).path("connections"), ConnectionView.class));
    }

    @Test
    void the_parser_ignores_extra_values_at_the_end_of_a_compact_connection_row() throws IOException {
        String prefix = "{'connections':[{'vip':'v'},[0,'c',1,2,'s',3,4,5,6";

        assertThat(ConnectionParser.page(jsonBytes(prefix + ",[{}],'newer']]}")))
                .isEqualTo(ConnectionParser.page(jsonBytes(prefix + "]]}")))
                .hasSize(2);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "<html>",
                "1",
                "{'connections':[1]}",
                "{'connections':[{'client':",
                "{'connections':[{}]",
                "{'connections':[{},[0,'c'",
                "{'connections':[{},[]]}",
                "{'connections':[{},[1,'c',1,2]]}"
            })
    void the_parser_refuses_a_response_that_is_not_a_complete_page_of_connections(String body) {
        assertThatIOException().isThrownBy(() -> ConnectionParser.page(jsonBytes(body)));
    }
}
