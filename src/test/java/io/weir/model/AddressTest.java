package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class AddressTest {

    /** The expected forms follow the rules of RFC 5952, sections 4 and 5. */
    @ParameterizedTest
    @CsvSource({
        "2001:0db8:0000:0000:0000:0000:0000:0001, 2001:db8::1",
        "2001:db8:0:0:1:0:0:1, 2001:db8::1:0:0:1",
        "2001:db8:0:1:1:1:1:1, 2001:db8:0:1:1:1:1:1",
        "2001:0:0:1:0:0:0:1, 2001:0:0:1::1",
        "2001:DB8::AbCd, 2001:db8::abcd",
        "::, ::",
        "::1, ::1",
        "1::, 1::",
        "1:0:0:0:0:0:0:0, 1::",
        "0:0:0:0:0:0:0:1, ::1",
        "1:2:3:4:5:6:7:0, 1:2:3:4:5:6:7:0",
        "0:0:1:0:0:0:0:0, 0:0:1::",
        "::1.2.3.4, ::102:304",
        "192.0.2.1, 192.0.2.1",
        "0.0.0.0, 0.0.0.0",
        "255.255.255.255, 255.255.255.255"
    })
    void addresses_are_formatted_according_to_rfc_5952(String text, String canonical) {
        assertThat(IpAddress.parse(text)).hasToString(canonical);
        assertThat(IpAddress.parse(canonical)).isEqualTo(IpAddress.parse(text));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                " ",
                "1",
                "1.2.3",
                "1.2.3.4.5",
                "1.2.3.256",
                "01.2.3.4",
                "1.2.3.4 ",
                "0x1.2.3.4",
                "1.2.3.-4",
                ":",
                ":::",
                "1::2::3",
                "12345::",
                "1:2:3:4:5:6:7",
                "1:2:3:4:5:6:7:8:9",
                "g::",
                "[::1]",
                "fe80::1%eth0",
                "::1%lo",
                "::1.2.3",
                "localhost",
                "10.0.0.1:80",
                "10.0.0.0/8",
                "\u0661.2.3.4"
            })
    void invalid_addresses_are_refused(String text) {
        assertThatThrownBy(() -> IpAddress.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("'" + text + "' is not an IP address");
    }

    @ParameterizedTest
    @ValueSource(strings = {"::ffff:192.0.2.1", "::FFFF:192.0.2.1", "::ffff:c000:201", "0:0:0:0:0:ffff:c000:201"})
    void an_ipv4_mapped_address_is_refused_and_the_ipv4_form_is_suggested(String text) {
        assertThatThrownBy(() -> IpAddress.parse(text))
                .hasMessage("'" + text + "' is an IPv4-mapped address: write '192.0.2.1'");
    }

    @ParameterizedTest
    @CsvSource({
        "10.1.2.3/8, 10.0.0.0/8",
        "10.1.2.3/0, 0.0.0.0/0",
        "10.1.2.3/32, 10.1.2.3/32",
        "10.1.2.3, 10.1.2.3/32",
        "192.168.255.255/23, 192.168.254.0/23",
        "2001:db8:ffff::1/33, 2001:db8:8000::/33",
        "2001:db8::ffff:1/64, 2001:db8::/64",
        "2001:db8:0:0:ffff::/65, 2001:db8:0:0:8000::/65",
        "2001:db8::1/128, 2001:db8::1/128",
        "ffff::1/0, ::/0",
        "::1, ::1/128"
    })
    void host_bits_of_a_prefix_are_cleared(String text, String canonical) {
        assertThat(Cidr.parse(text)).hasToString(canonical);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0.0/-1", "10.0.0.0/8/8", "/8", "10.0.0.0/+8", "a/8"})
    void invalid_prefixes_are_refused(String text) {
        assertThatThrownBy(() -> Cidr.parse(text)).isInstanceOf(IllegalArgumentException.class);
    }

    @ParameterizedTest
    @CsvSource({
        "10.0.0.0/8, 10.255.255.255, true",
        "10.0.0.0/8, 11.0.0.0, false",
        "0.0.0.0/0, 203.0.113.1, true",
        "0.0.0.0/0, ::1, false",
        "2001:db8::/65, 2001:db8::7fff:0:0:1, true",
        "2001:db8::/65, 2001:db8::8000:0:0:1, false",
        "::/0, ffff::, true"
    })
    void a_prefix_contains_only_matching_addresses_of_its_own_family(String prefix, String address, boolean contained) {
        assertThat(Cidr.parse(prefix).contains(IpAddress.parse(address))).isEqualTo(contained);
    }

    @ParameterizedTest
    @ValueSource(strings = {"10.0.0.1:80", "[2001:db8::1]:65535", "[fe80::1%eth0]:1"})
    void parsing_and_then_formatting_an_endpoint_gives_the_original_text(String text) {
        assertThat(Endpoint.parse(text)).hasToString(text);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                ":",
                "10.0.0.1",
                "10.0.0.1:",
                "10.0.0.1:0",
                "10.0.0.1:65536",
                "10.0.0.1:080808",
                ":80",
                "::1:80",
                "[::1]",
                "[::1]80",
                "[10.0.0.1%eth0]:80",
                "[2001:db8::1%eth0]:80",
                "[[::1]]:80",
                "[10.0.0.1]:80",
                "[fe80::1%]:80",
                "[fe80::1%a/b]:80",
                "a:80"
            })
    void invalid_endpoints_are_refused(String text) {
        assertThatThrownBy(() -> Endpoint.parse(text)).isInstanceOf(IllegalArgumentException.class);
    }

    @ParameterizedTest
    @CsvSource({
        "127.9.9.9, loopback",
        "::1, loopback",
        "fe80::1, link-local",
        "febf::1, link-local",
        "0.0.0.0, unspecified",
        "::, unspecified",
        "224.0.0.1, multicast",
        "239.255.255.255, multicast",
        "ff02::1, multicast",
        "128.0.0.1, plain",
        "fec0::1, plain",
        "::2, plain"
    })
    void loopback_link_local_unspecified_and_multicast_addresses_are_recognized(String text, String kind) {
        IpAddress address = IpAddress.parse(text);
        assertThat(address.isLoopback()).isEqualTo(kind.equals("loopback"));
        assertThat(address.isLinkLocal()).isEqualTo(kind.equals("link-local"));
        assertThat(address.isUnspecified()).isEqualTo(kind.equals("unspecified"));
        assertThat(address.isMulticast()).isEqualTo(kind.equals("multicast"));
    }

    @Test
    void an_ipv4_address_must_have_four_decimal_octets_without_leading_zeros() {
        List<String> parts =
                List.of("", "0", "00", "01", "7", "10", "100", "255", "256", "1000", "+1", "1a", " 1", "1.1");
        String octet = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])";
        for (String first : parts) {
            for (String last : parts) {
                for (String text : List.of(first + ".2.3." + last, "1." + first + "." + last)) {
                    assertThat(IpAddress.tryParse(text).map(IpAddress::toString))
                            .as(text)
                            .isEqualTo(Optional.of(text).filter(_ -> text.matches(octet + "(\\." + octet + "){3}")));
                }
            }
        }
    }
}
