package io.weir.admin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JsonWordingTest {

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "found the string \":http\"; write :tcp or :http | found the string \":http\"; write \"tcp\" or \"http\"",
                "unknown key :hots; the nearest known key is :host | unknown key \"hots\"; the nearest known key is \"host\"",
                "a target is a map such as {:ip \"10.0.0.1\" :port 8080}, or a vector of such maps | a target is an object such as {\"ip\": \"10.0.0.1\", \"port\": 8080}, or a list of such maps",
                "write a map such as {:enabled true :seeds [\"192.168.1.11:7946\"]} | write an object such as {\"enabled\": true, \"seeds\": [\"192.168.1.11:7946\"]}",
                "write a map such as {:algorithm :weighted-random} | write an object such as {\"algorithm\": \"weighted-random\"}",
                "write a vector of {:source \"10.0.0.0/8\" :target {…}} | write a list of {\"source\": \"10.0.0.0/8\", \"target\": {…}}",
                "found 2001:db8::1 and 10.0.0.1:80 | found 2001:db8::1 and 10.0.0.1:80",
            })
    void edn_examples_in_error_messages_are_converted_to_json(String ednMessage, String jsonMessage) {
        assertThat(ConfigCodec.toJsonSyntax(ednMessage)).isEqualTo(jsonMessage);
    }
}
