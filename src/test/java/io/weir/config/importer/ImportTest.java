// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the conversion of HAProxy, nginx and keepalived directives to Weir's configuration keys. */
class ImportTest extends ImportFixture {

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            H retries 2 => :algorithm :round-robin :when-no-target :reject :health-check {:type :tcp :interval-ms 2000 :timeout-ms 2000 :healthy-threshold 2 :unhealthy-threshold 3}
            H redispatch => :retries 3
            H option redispatch¶no option redispatch¶timeout client 1m => :round-robin :connection-timeout-sec 60
            H srvtimeout 90000 => :connection-timeout-sec 90 :on-idle :reset
            H timeout client 1m¶timeout server 1h => :connection-timeout-sec 60 :on-idle :reset
            H timeout client 1m¶timeout server 0 => :connection-timeout-sec 60 :on-idle :reset
            H timeout client 1m¶timeout server 1m¶timeout tunnel 1h => :connection-timeout-sec 3600 :on-idle :reset
            H timeout client 1h¶timeout tunnel 1m => :connection-timeout-sec 60 :on-idle :reset
            H timeout client 30d => :connection-timeout-sec 604800 :when-no-target
            H mode http¶timeout client 10s¶timeout server 5m => :connection-timeout-sec 300 :on-idle :reset
            H mode http¶timeout client 10s => :round-robin :when-no-target
            - defaults¶timeout server 1h¶frontend f¶bind :1¶default_backend b¶backend b¶timeout server 1m¶server a 10.0.0.1 => :connection-timeout-sec 60 :on-idle :reset
            - frontend f¶bind :1¶use_backend c if { src 10.1.0.0/16 }¶default_backend b¶backend b¶timeout server 1m¶server a 10.0.0.1¶backend c¶timeout server 2m¶server a 10.0.0.2 => :connection-timeout-sec 120 :on-idle :reset
            - frontend f¶bind :1¶use_backend c if { src 10.1.0.0/16 }¶default_backend b¶backend b¶timeout server 1m¶server a 10.0.0.1¶backend c¶server a 10.0.0.2 => :connection-timeout-sec 60 :source-routes
            N proxy_timeout 1h 30m; => :connection-timeout-sec 5400 :on-idle :reset
            N tcp_nodelay on; => :connection-timeout-sec 600 :on-idle :reset
            H bind 127.0.0.1:90 => :listen {:interfaces ["lo"] :address "127.0.0.1" :port 90
            H server-template c 9 _web._tcp.example.com check => {:name "c" :srv "_web._tcp.example.com" :optional true :weight 100}
            - upstream s { zone z 1m; server example.com service=pg resolve; }¶server { listen 80; proxy_pass s; } => {:srv "_pg._tcp.example.com" :optional true}
            - upstream s { server example.com service=_dns._udp resolve; }¶server { listen 53 udp; proxy_pass s; } => {:srv "_dns._udp.example.com" :optional true}
            H bind :81-83,:90 => :ports [80 "81-83" 90]
            H bind ":${PORT}" => :ports [80 5432]
            H bind :$PORT => :ports [80 5432]
            H bind ":${OTHER-99}" => :ports [80 99]
            H .if !defined(PORT)¶bind :1¶.elif streq("$PORT",5432)¶bind :2¶.else¶bind :3¶.endif => :ports [80 2]
            H server c 10.0.0.3 "${OPTIONS[*]}" => {:name "c" :ip "10.0.0.3" :port 80 :backup true}
            H server c 10.0.0.3:+1000 check => {:name "c" :ip "10.0.0.3" :port 1080}
            H server c 2001:db8::3:443 check disabled => {:name "c" :ip "2001:db8::3" :port 443 :weight 0}
            H default-server inter 5s on-marked-down shutdown-sessions => :on-unhealthy :reset
            H source 10.0.0.9 => :source-addresses ["10.0.0.9"]
            H source 0.0.0.0 usesrc clientip => :mode :nat
            H balance first => :port 81 :backup true}
            H stick-table type ip size 1k expire 2h¶stick on src,ipmask(24) => :session-persistence {:timeout-sec 7200 :prefix-v4 24 :group "s"}
            H option httpchk => :type :http :method "OPTIONS" :path "/" :expected-codes ["200-399"]
            H option httpchk HEAD /up HTTP/1.1\\r\\nHost:\\ www.example.com => :method "HEAD" :path "/up" :expected-codes ["200-399"] :host "www.example.com"
            H option httpchk¶http-check expect ! status 503¶http-check expect ! status 404 => :expected-codes ["200-403" "405-502" "504-599"]
            H option httpchk¶http-check send meth GET uri /a hdr X-Y z¶http-check expect ! rstatus ^5 => :path "/a" :expected-codes ["200-499"] :headers {"X-Y" "z"}
            H option httpchk /a¶http-check expect string ok¶default-server check-ssl verify none => :type :https :method "OPTIONS" :path "/a" :expected-codes ["200-599"] :expect "ok"
            H option tcp-check¶tcp-check expect string +OK¶tcp-check send a\\x00¶tcp-check expect rstring ^b => :steps [{:expect "+OK"} {:send {:hex "6100"} :expect {:regex "^b"}}]
            H option httpchk¶option mysql-check user probe => :type :mysql :user "probe"
            H acl a req_ssl_sni -i A.example.com¶use-server b if a => {:sni-hostname "a.example.com" :targets [{:name "b"
            H tcp-request content reject if { src 10.1.0.0/255.255.0.0 } !{ src 10.1.2.3 } => :allow ["0.0.0.0/0" "::/0" "10.1.2.3"] :deny ["10.1.0.0/16"]
            H acl bad src 10.1.1.1¶tcp-request connection reject if bad¶acl bad src 10.2.2.2 => :deny ["10.1.1.1" "10.2.2.2"]
            - listen s¶bind :::80 v6only¶tcp-request connection reject if { src 2001:db8::1 }¶server a app.example.com => :deny ["2001:db8::1" "0.0.0.0/0"]
            H mode http¶http-request deny unless { src 10.0.0.0/8 } => :allow ["10.0.0.0/8"]
            - defaults d¶default-server weight 3¶defaults¶listen s from d¶bind :80¶server a 10.0.0.1:1¶server b 10.0.0.2:1 weight 1 => :port 1 :weight 3}
            - listen s :80¶server a db.example.com => {:name "a" :host "db.example.com" :port 80}
            N proxy_next_upstream off; => :round-robin :circuit-breaker
            N proxy_next_upstream_tries 3; => :retries 2
            N proxy_bind $remote_addr transparent; => :mode :nat
            N listen 80 udp; proxy_timeout 1m; => :protocols [:tcp :udp]
            N allow 10.0.0.0/8; deny 10.1.0.0/16; deny all; => :allow ["10.0.0.0/8"] :default
            - stream{deny 10.0.0.1;server{listen 1;proxy_pass a:1;}} => :deny ["10.0.0.1" "::/0"]
            - map $server_port $to { 1 a:1; default "b:${server_port}"; } server { listen 1; listen 2; proxy_pass $to; } => :port 2 :protocols [:tcp]} :mode :full-nat :connection-timeout-sec 600 :on-idle :reset :deny ["::/0"] :default-target [{:host "b" :port 2 :optional true}]
            - map $ssl_preread_server_name $to { ~^a\\.example\\.com$ a:1; default b:1; } server { listen 1; ssl_preread on; proxy_pass $to; } => {:sni-hostname "a.example.com" :targets [{:host "a" :port 1 :optional true}]}
            - map $ssl_preread_server_name $to { a.example.com a:1; default b:1; } server { listen 1; proxy_pass $to; } => :deny ["::/0"] :default-target [{:host "b" :port 1 :optional true}]
            - ssl_preread on; server { listen 1; server_name a.example.com; proxy_pass a:1; } server { listen 1 default_server; proxy_pass b:1; } => :sni-routes [{:sni-hostname "a.example.com" :targets ["a:1"]}] :default-target ["b:1"]
            - ssl_preread on; server { listen 1; proxy_pass b:1; } server { listen 1; server_name .example.com; proxy_pass a:1; } server { listen 1; server_name c.example.com; proxy_pass c:1; } => {:sni-hostname "*.example.com" :targets ["a:1"]} {:sni-hostname "c.example.com" :targets ["c:1"]}
            K TCP_CHECK {¶} => :mode :nat :algorithm :least-connections :when-no-target :reject :health-check {:type :tcp :interval-ms 60000 :timeout-ms 5000 :healthy-threshold 1 :unhealthy-threshold 2}
            K SSL_GET{ url { path /a status_code 200-204 301 } nb_get_retry 4 } => :type :https :path "/a" :expected-codes ["200-204" 301] :interval-ms 60000 :timeout-ms 5000 :healthy-threshold 1 :unhealthy-threshold 5
            K MISC_CHECK {¶misc_path "/bin/ask 'a b' c"¶} => :commands {"ask" ["/bin/ask" "a b" "c"]}
            K notify_down "/bin/tell $(id)" => 10.0.0.1:80' unhealthy') exec /bin/tell '$(id)';;
            K TCP_CHECK {¶nb_get_retry 4¶} => :unhealthy-threshold 2
            H timeout check 1s¶timeout connect 5s¶default-server inter 3s => :interval-ms 3000 :timeout-ms 3000
            H tcp-request content reject if { src 10.0.0.1 }¶tcp-request content accept if HTTP => :deny ["10.0.0.1"]
            H option httpchk¶timeout check 10s => :interval-ms 2000 :timeout-ms 10000
            H timeout check 10s¶timeout connect 1s => :interval-ms 2000 :timeout-ms 1000
            K TCP_CHECK {¶delay_loop 2¶} => :interval-ms 2000 :timeout-ms 5000
            H default-server send-proxy port 82 check-send-proxy => :port 82 :proxy-protocol true :interval-ms
            H default-server send-proxy port 82 => :port 82 :interval-ms
            H default-server send-proxy port 81 => {:type :tcp :proxy-protocol false
            H default-server send-proxy => {:type :tcp :interval-ms
            H default-server check-send-proxy => {:type :tcp :proxy-protocol true
            H default-server send-proxy¶option tcp-check¶tcp-check connect => {:type :tcp :proxy-protocol false
            H option httpchk¶http-check connect send-proxy => :proxy-protocol true
            H default-server init-addr last,libc,none¶server c c.example.com:81 check => :port 81 :optional true} {:name "a" :ip "10.0.0.1" :port 81}
            H server c c.example.com:81 check init-addr last,libc => :host "c.example.com" :port 81}
            - upstream u { server a.example.com:1 resolve; } server { listen 1; proxy_pass u; } => {:host "a.example.com" :port 1 :optional true}
            V alpha => :protocols [:udp]
            V protocol TCP // not UDP¶// real_server 10.0.0.3 80 { => :protocols [:tcp]} :mode :nat :algorithm :least-connections :default-target ["10.0.0.1:80" "10.0.0.2:80"]
            K HTTP_GET { //web¶url // page {¶path //a¶status_code 200 // or 204¶}¶} => :path "//a" :expected-codes [200]
            - listen p¶bind :9¶mode http¶stats uri /s¶http-request redirect location /s if { path / }¶listen s¶bind :80¶server a 10.0.0.1 => [{:name "s"
            - http { server { listen 9; auth_basic a; location /s { stub_status; } location / { return 404; } } } stream { server { listen 1; proxy_pass a:1; } } => :port 1
            H retries 1 => {:name "s" :local-clients true :listen
            N listen 192.0.2.80:81; => :local-clients true :listen {:address "192.0.2.80"
            V protocol TCP => :local-clients true
            V lb_kind DR => {:name "192.0.2.80-80-udp" :listen
            H bind :81 interface eth1 => {:name "s-2" :listen {:interfaces ["eth1"]
            K uthreshold 7 => :max-connections 7
            V lvs_method TUN type gue port 6000 => :mode :dsr :encapsulation :gue :gue-port 6000
            V lb_kind dr => :mode :nat
            V persistence_timeout¶persistence_granularity 255.255.255.0 => {:timeout-sec 360 :prefix-v4 24}
            V @lb-1 lb_algo rr¶@^lb-1 lb_algo lc => :round-robin
            V ~SEQ(N, 3, 4) real_server 10.0.0.${N} 80 => ["10.0.0.3:80" "10.0.0.4:80" "10.0.0.1:80"
            - virtual_server_group g {¶192.0.2.1-2 0¶}¶virtual_server group g {¶real_server 10.0.0.1 0¶} => {:addresses ["192.0.2.1" "192.0.2.2"] :port "1-65535"
            """)
    void directives_are_converted_to_the_equivalent_keys(String input, String expected) throws Exception {
        Import imported = importRow(input);

        assertThat(Imports.singleLine(imported)).contains(expected);
        assertThat(imported.hasBreakingRemarks()).as("%s", imported.remarks()).isFalse();
    }

    @Test
    void included_files_are_imported_in_order_and_warnings_name_the_included_file() throws Exception {
        Files.createDirectory(directory.resolve("parts"));
        Files.writeString(directory.resolve("parts/b.conf"), "deny all;\nlimit_conn z 1;");
        Files.writeString(directory.resolve("parts/a.conf"), "allow 10.0.0.0/8;");

        Import imported = importRow("N include parts/*.conf;");

        assertThat(Imports.singleLine(imported)).contains(":allow [\"10.0.0.0/8\"]");
        assertThat(imported.remarks()).anyMatch(line -> line.contains("parts/b.conf:2: breaks"));
    }

    @Test
    void a_file_of_ip_prefixes_is_referenced_instead_of_copied() throws Exception {
        Path list = Files.writeString(directory.resolve("bad"), "# spam\n10.0.0.0/8\n192.0.2.7\n");

        assertThat(Imports.singleLine(importRow("H tcp-request connection reject if { src -f bad }")))
                .contains(":deny {:file \"" + list + "\"}");
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            - listen s¶bind :::80¶server a 10.0.0.1 => :mode :full-nat :cross-family true :default-target
            - listen s¶bind :::80¶server a app.example.com => :cross-family true :algorithm :round-robin :default-target
            - listen s¶bind :::80 v6only¶server a 10.0.0.1 => :cross-family true :deny ["0.0.0.0/0"]
            - listen s¶bind :80¶server a [2001:db8::1]:80 => :cross-family true :deny ["::/0"]
            - listen s¶bind :80¶server a 10.0.0.1 => :mode :full-nat :default-target
            - listen s¶bind :80¶server a app.example.com => :mode :full-nat :algorithm :round-robin :deny ["::/0"]
            - listen s¶bind [2001:db8::80]:80¶server a 10.0.0.1 => :cross-family true :default-target
            - listen s¶bind [2001:db8::80]:80¶server a 127.0.0.1:81 => :cross-family true :default-target
            - listen s¶bind :80¶tcp-request connection reject unless { src 10.0.0.0/8 }¶server a [2001:db8::1]:80 => :allow ["10.0.0.0/8"] :default-target
            - listen s¶bind :80¶tcp-request connection reject unless { src 10.0.0.0/8 2001:db8:c::/48 }¶server a [2001:db8::1]:80 => :deny ["2001:db8:c::/48"]
            - frontend f¶bind 192.0.2.80:80¶use_backend c if { src 10.1.0.0/16 }¶default_backend b¶backend b¶server a 10.0.0.1¶backend c¶server a [2001:db8::1]:80 => :cross-family true :source-routes
            - virtual_server 2001:db8::80 80 {¶protocol TCP¶lb_kind FNAT¶real_server 10.0.0.1 80¶} => :mode :full-nat :cross-family true
            """)
    void the_import_preserves_the_ip_versions_of_a_listener(String input, String expected) throws Exception {
        Import imported = importRow(input);

        assertThat(Imports.singleLine(imported)).contains(expected);
        assertThat(imported.remarks()).isEmpty();
    }

    @Test
    void the_import_enables_ipv6_only_on_ports_that_had_an_ipv6_listener() throws Exception {
        Import imported = importRow("N listen [::]:80; listen 81; listen 80 udp;");

        assertThat(Imports.desired(imported).proxies())
                .filteredOn(Proxy::crossesFamilies)
                .singleElement()
                .satisfies(proxy -> {
                    assertThat(proxy.listen().portsText()).isEqualTo("80");
                    assertThat(proxy.listen().protocols()).containsExactly(Protocol.TCP);
                });
        assertThat(imported.hasBreakingRemarks()).as("%s", imported.remarks()).isFalse();
    }

    @Test
    void the_import_warns_if_a_transparent_proxy_lacks_ipv6_servers() throws Exception {
        Import imported = importRow("- listen s¶bind :::80¶source 0.0.0.0 usesrc clientip¶server a 10.0.0.1");

        assertThat(Imports.desired(imported).proxies()).singleElement().matches(proxy -> !proxy.crossesFamilies());
        assertThat(imported.remarks()).singleElement().asString().contains("breaks", "IPv6 servers");
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '`', textBlock = """
            V ops => 1
            V ops¶lb_kind DR¶lb_algo rr => 1
            V ops¶protocol TCP => 0
            V ops¶persistence_timeout 60 => 0
            V ops¶lb_algo mh¶mh-port => 0
            N listen 53 udp; proxy_requests 1; proxy_responses 1; => 1
            N listen 53 udp; proxy_responses 0; => 1
            N listen 53 udp; proxy_requests 0; => 0
            N proxy_requests 1; => 0
            - upstream u { hash $remote_addr$remote_port; server a:1; server b:1; } server { listen 1 udp; proxy_requests 1; proxy_pass u; } => 0
            """)
    void per_datagram_balancing_is_enabled_only_if_the_original_configuration_uses_it(String input, int proxies)
            throws Exception {
        Import imported = importRow(input);

        assertThat(Imports.desired(imported).proxies())
                .filteredOn(proxy -> proxy.option(ProxyOption.PER_DATAGRAM))
                .hasSize(proxies);
        assertThat(imported.remarks()).noneMatch(line -> line.contains("breaks") || line.contains("keep their server"));
    }

    @Test
    void imported_tcp_and_udp_proxies_each_get_only_the_settings_for_their_protocol() throws Exception {
        Import imported = importRow("N listen 53 udp; proxy_requests 1; proxy_timeout 9s;");

        assertThat(Imports.singleLine(imported))
                .containsOnlyOnce(":on-idle")
                .containsOnlyOnce(":connection-timeout-sec")
                .containsOnlyOnce(":udp-timeout-sec");
        assertThat(Imports.desired(imported).proxies()).hasSize(2);
    }

    @Test
    void a_virtual_server_that_cannot_be_imported_stays_in_the_keepalived_configuration() throws Exception {
        String text = importRow("- vrrp_instance one {¶}¶virtual_server 192.0.2.80 80 {¶real_server 10.0.0.1 80¶}"
                        + "¶virtual_server 192.0.2.80 99 {¶protocol SCTP¶real_server 10.0.0.1 99¶}")
                .keepalived()
                .orElseThrow();

        assertThat(text).contains("protocol SCTP").doesNotContain("192.0.2.80 80");
    }

    @Test
    void an_invalid_proxy_is_commented_out_while_the_other_proxies_are_imported() throws Exception {
        Import imported =
                importRow("- listen one\nbind :80\nserver a 10.0.0.1\nlisten two\nbind :80\nserver a 10.0.0.2");

        assertThat(Imports.desired(imported).proxies()).extracting(Proxy::name).containsExactly("one");
        assertThat(imported.remarks()).singleElement().asString().contains("in:4: breaks", "listened on twice");
    }

    @Test
    void special_characters_in_an_imported_file_are_escaped_in_the_generated_configuration() throws Exception {
        String hostile = "\"\\\"}]\\n{:name\\x1b[2J;\"";
        Import imported = importRow("H server " + hostile + " 10.0.0.3:1\noption tcp-check\ntcp-check send " + hostile
                + "\nunknown " + hostile);

        assertThat(Imports.desired(imported).proxies())
                .singleElement()
                .satisfies(proxy -> assertThat(proxy.defaultGroup().targets()).hasSize(3));
        assertThat(imported.configuration(Map.of()) + imported.remarks()).doesNotContain("\u001b");
    }

    @Test
    void the_import_keeps_the_vrrp_instances_and_adds_the_lines_that_weir_needs() throws Exception {
        String text = importRow("""
                - vrrp_instance one {
                    interface lo
                    virtual_router_id 5
                    priority 100
                    virtual_ipaddress {
                        192.0.2.80
                    }
                }
                virtual_server 192.0.2.80 80 {
                    real_server 10.0.0.1 80
                }
                """).keepalived().orElseThrow();

        assertThat(text.replaceAll("\\s+", " "))
                .startsWith("global_defs { vrrp_notify_fifo /run/weir/vrrp")
                .contains("enable_script_security script_user root", "vrrp_script weir_ready {")
                .contains("virtual_ipaddress { 192.0.2.80 } notify_master", "weir-vips 192.0.2.80'\" root")
                .endsWith("track_script { weir_ready weir_vips } } ");
    }
}
