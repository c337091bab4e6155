package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.Seed;
import java.net.IDN;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerNameTest {

    /** The expected Punycode names come from {@code url.domainToASCII} in Node.js, which encodes as browsers do. */
    @ParameterizedTest
    @CsvSource({
        "API.Example.COM., api.example.com",
        "_acme.example, _acme.example",
        "localhost, localhost",
        "3com.example, 3com.example",
        "XN--BCHER-KVA.example, xn--bcher-kva.example",
        "*.Bücher.example, *.xn--bcher-kva.example",
        "bu\u0308cher.example, xn--bcher-kva.example",
        "faß.example, xn--fa-hia.example",
        "βόλος.example, xn--nxasmm1c.example",
        "ΒΌΛΟΣ.example, xn--nxasmq6b.example",
        "ışık.example, xn--k-ekaa7p.example",
        "İzmir.example, xn--izmir-7fd.example",
        "пример.рф, xn--e1afmkfd.xn--p1ai",
        "例え。テスト, xn--r8jz45g.xn--zckzah",
        "ａｐｉ．example, api.example",
        "exam\u00adple.com, example.com",
        "نامه\u200cای.example, xn--mgba3gch31f060k.example",
        "ශ්\u200dරී.example, xn--10cl1a0b660p.example",
        "😀.example, xn--e28h.example",
        "' a.example\u00a0', a.example"
    })
    void server_names_are_normalized_to_the_form_that_tls_clients_send(String input, String expected) {
        assertThat(SniRoute.normalised(input)).isEqualTo(expected);
        assertThat(SniRoute.normalised(expected)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "'', is not a valid host name",
        "., is not a valid host name",
        "*, default target",
        "*.*.example, first label",
        "a*.example, first label",
        ".example.com, write *. in front",
        "a..example, empty label",
        "a.example.., empty label",
        "192.0.2.1, IP address",
        "192.0.2.1:443, IP address",
        "2001:DB8::1, IP address",
        "[::1]:443, IP address",
        "*.0.2.1, ends in a number",
        "https://a.example, is a URL",
        "a.example/shop, is a URL",
        "a.example:443, has a port",
        "'a.example, b.example', a route for each",
        "a.example b.example, a route for each",
        "my shop.example, U+0020",
        "me@a.example, U+0040",
        "my–shop.example, U+2013",
        "a\u200db.example, U+200D",
        "\u0308a.example, U+0308",
        "b\ufffdcher.example, U+FFFD",
        "-a.example, hyphen",
        "xn--bü.example, partly encoded",
        "aא.example, one direction"
    })
    void an_invalid_name_is_refused_with_the_reason(String input, String reason) {
        assertThatThrownBy(() -> SniRoute.normalised(input))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll("'" + input + "'", reason, "write ");
    }

    @Test
    void the_length_limits_apply_to_the_normalised_form_of_a_server_name() {
        String longest = ("a".repeat(63) + ".").repeat(3) + "a".repeat(61);
        assertThat(SniRoute.normalised(longest + ".")).isEqualTo(longest);
        assertThatThrownBy(() -> SniRoute.normalised("*." + longest.substring(1)))
                .hasMessageContaining("has 254 characters");
        assertThatThrownBy(() -> SniRoute.normalised("ü".repeat(58))).hasMessageContaining("a label of 64 characters");
    }

    /** Uses only letters that all IDNA versions treat alike. */
    @Test
    void punycode_encoding_gives_the_same_result_as_the_jdk() {
        String letters = "abcXYZäÖéñжЯλ例え한ก";
        Seed.runCases(500, random -> {
            StringBuilder name = new StringBuilder();
            random.ints(random.nextInt(1, 13), 0, letters.length())
                    .forEach(index -> name.append(letters.charAt(index)));
            assertThat(SniRoute.normalised(name.toString())).isEqualToIgnoringCase(IDN.toASCII(name.toString()));
        });
    }
}
