// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how the import reports changes in behavior, unsupported directives and invalid input. */
class ImportRemarksTest extends ImportFixture {

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            H bind :443 ssl crt a.pem => TLS
            H bind :81 accept-proxy => PROXY header
            H bind [2001:db8::1]:80¶source 0.0.0.0 usesrc clientip => IPv6 servers
            N listen [::]:81; proxy_bind $remote_addr transparent; => IPv6 servers
            H bind ":$OTHER" => OTHER is not set
            H option forwardfor¶mode http => HTTP
            H monitor-uri /up¶mode http => /ready
            H http-request deny => mode tcp
            H tcp-request content accept if HTTP¶tcp-request content reject if { src 10.0.0.1 } => not by HTTP
            H tcp-request connection reject if { src_conn_rate gt 9 } => :rate-limits
            H tcp-request connection reject unless { src -f missing } => does not exist
            H tcp-request connection reject if { src bad.example.com } => not names
            H use_backend %[req.ssl_sni] => computed
            H server c /run/socket => local sockets
            H server c 10.0.0.3:1 agent-check => agent
            H stick on req.payload(0,4) => uses only the client's address
            N limit_conn zone 1; => :rate-limits
            N proxy_ssl on; => TLS
            N include missing.conf; => does not exist
            N proxy_pass $ssl_preread_alpn_protocols; => $ssl_preread_alpn_protocols
            K lvs_method DR => the same forwarding method
            K FILE_CHECK {¶} => unknown
            V quorum_down /bin/true => quorum
            H .if defined(OTHER)¶tcp-request connection reject¶.endif => the variable OTHER is not set here
            N include deny.d/*.conf; => may contain access rules
            V blklst_group_name bad => unknown
            """)
    void unsupported_directives_are_listed_in_both_the_import_report_and_the_generated_file(String input, String cause)
            throws Exception {
        Import imported = importRow(input);

        assertThat(imported.hasBreakingRemarks()).isTrue();
        assertThat(imported.remarks()).anySatisfy(line -> assertThat(line).contains("in:3: breaks: ", cause));
        assertThat(imported.configuration(Map.of())).contains(";; BREAKS, line 3: ");
        Imports.desired(imported);
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            H bind :70000 => in:3: '70000' is not a port
            H timeout client 5x => in:3: '5x' is not a valid time
            H default_backend none => in:3: there is no backend 'none'
            H use_backend s if nobody => in:3: there is no ACL 'nobody'
            H log "a => in:3: a quote is not closed
            N proxy_timeout 1s => in:3: 'proxy_timeout' does not end with a ';'
            N listen 81¶proxy_timeout 1s; => in:3: 'proxy_timeout' is not an option of listen
            - frontend f¶bind :1¶server a 10.0.0.1:1 => in:3: a frontend has no servers
            - upstream u { server ${UP}:1; } server { listen 1; proxy_pass u; } => envsubst
            N } => in:4: unmatched '}'
            N include in; => nested too deeply
            V real_server web 80 => in:3: 'web' is not an IP address
            K TCP_CHECK { => in:1: the file ends before the '}'
            V $A=${A}${A}¶$A => expand without end
            V ~SEQ(N, 1, 0, 2) alpha => expand without end
            - {:proxies []} => does not look like a keepalived
            """)
    void invalid_input_is_refused_with_file_line_and_cause(String input, String problem) {
        assertThatThrownBy(() -> importRow(input))
                .isInstanceOf(Import.UnreadableException.class)
                .hasMessageContaining(problem);
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
        H tcp-request connection reject if { src -f empty } => this list is empty
        H tcp-request content reject if { req.ssl_sni -m end .internal.example.com } => names with more labels
        - server { listen 1; proxy_pass b:1; } server { listen 1; server_name a.example.com; proxy_pass a:1; } => lacks 'ssl_preread on'
        - server { listen 1; proxy_pass b:1; } server { listen 1; proxy_pass a:1; } => another server has its port
        - ssl_preread on; server { listen 1; proxy_pass b:1; } server { listen 1; server_name a.example.com; deny 10.0.0.1; proxy_pass a:1; } => also depends on the client
        - ssl_preread on; server { listen 1; proxy_pass b:1; } server { listen 1; server_name a.example.com; proxy_protocol on; proxy_pass a:1; } => make them the same
        H tcp-request connection reject if { src -f bad }¶server c 2001:db8::3:81 => IPv6
        - defaults¶mode http¶stats enable¶frontend old¶bind :80¶redirect scheme https¶listen s¶bind :81¶server a 10.0.0.1 => does not read HTTP
        """)
    void an_import_reports_a_breaking_change_if_it_drops_a_service_or_loosens_access_rules(String input, String cause)
            throws Exception {
        Files.createFile(directory.resolve("empty"));
        Files.writeString(directory.resolve("bad"), "10.0.0.0/8\n");

        assertThat(importRow(input).remarks())
                .anySatisfy(line -> assertThat(line).contains("breaks: ", cause));
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            H use-server b if { req.ssl_sni -m reg ^a\\.example\\.com } => names that contain it elsewhere
            H option httpchk¶timeout check 90s => waits 60000 ms
            H server c 127.0.0.1:81 => sees the client's address
            H server c 10.0.0.3:81 maxconn 1 => Weir has no queue
            H server c c.example.com:81 init-addr libc,10.0.0.3 => init-addr is not used
            - frontend p¶bind :9¶mode http¶monitor-uri /up¶listen s¶bind :80¶server a 10.0.0.1 => /ready
            V alpha => the service is UDP
            V // web => begin comments with #
            N listen 53 udp; proxy_requests 2; => write :per-datagram true
            N listen 53 udp; proxy_responses 1; => write :per-datagram true
            - listen s¶bind 192.0.2.80:80¶server a 10.0.0.1¶server b [2001:db8::1]:80 => sends IPv4 clients only to IPv4 servers if there are any, so the other servers
            - listen s¶bind 192.0.2.80:80¶server a 192.0.2.80:81 => a server on this host sees the client's address
            - listen s¶bind :::80¶source 0.0.0.0 usesrc clientip¶server a app.example.com:80 => only servers whose names have IPv6 addresses
            - frontend f¶bind :1¶default_backend b¶backend b¶mode http¶server a 10.0.0.1 => connections, not requests
            - frontend f¶bind :1¶default_backend b¶backend b¶use_backend b if { hdr(a) b }¶server a 10.0.0.1 => ignores this in a backend
            K TCP_CHECK {¶bindto 10.0.0.9¶} => allow that address on the server
            K MISC_CHECK {¶} => keepalived skips it
            K weigth 3 => 'weight' may be meant
            V lb_algo balance => wlc applies
            """)
    void a_harmless_change_in_behavior_is_reported_as_non_breaking(String input, String cause) throws Exception {
        Import imported = importRow(input);

        assertThat(imported.remarks()).anySatisfy(line -> assertThat(line).contains("differs: ", cause));
        assertThat(imported.hasBreakingRemarks()).as("%s", imported.remarks()).isFalse();
    }

    @Test
    void identical_import_warnings_are_merged_into_one_with_all_line_numbers() throws Exception {
        Import imported = importRow("- "
                + IntStream.rangeClosed(1, 14)
                        .mapToObj(port -> "listen s%d¶bind :%<d¶server a 10.0.0.1 check fastinter 1s¶".formatted(port))
                        .collect(Collectors.joining()));

        assertThat(imported.remarks())
                .singleElement()
                .asString()
                .contains("in:3: differs: ")
                .endsWith("(also lines 6, 9, 12, 15, 18, 21, 24, 27, 30, 33, 36 and 2 more)");
        assertThat(imported.configuration(Map.of()))
                .containsOnlyOnce(";; Differs")
                .contains("36, 39, 42: ");
    }

    @ParameterizedTest
    @CsvSource({
        "H, log a¶, 250000, directives",
        "N, a;, 250000, directives",
        "V, alpha¶, 250000, directives",
        "H, ¶, 1250000, lines",
        "H, 'a ', 3000000, words"
    })
    void a_huge_file_is_refused(String dialect, String part, int count, String unit) {
        assertThatThrownBy(() -> importRow(dialect + " " + part.repeat(count)))
                .isInstanceOf(Import.UnreadableException.class)
                .hasMessageContaining(unit + "; split it");
    }
}
