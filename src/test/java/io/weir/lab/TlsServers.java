package io.weir.lab;

import io.weir.testing.Run;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Ten HTTPS servers on one host, named t0.example.com to t9.example.com. nginx runs the first five, and HAProxy runs
 * the others. Each answer contains the server's number, the requested name, and the client's address and certificate.
 */
final class TlsServers {

    static final int COUNT = 10;
    static final int FIRST_PORT = 8440;

    private static final String NGINX_CONFIG = """
            daemon off; master_process off; pid %1$s/tls.pid;
            events {}
            http {
              access_log off; client_body_temp_path %1$s; proxy_temp_path %1$s; fastcgi_temp_path %1$s;
              uwsgi_temp_path %1$s; scgi_temp_path %1$s;
              ssl_certificate %2$s; ssl_certificate_key %2$s; ssl_protocols TLSv1.2 TLSv1.3;
              ssl_client_certificate %2$s; ssl_verify_client optional;
              %3$s
            }
            """;
    private static final String NGINX_SERVER = """
            server { listen [::]:%d ssl http2 ipv6only=off; return 200 "t%d $ssl_server_name $remote_addr $ssl_client_s_dn\\n"; }
            """;
    private static final String HAPROXY_CONFIG = """
            global
              nbthread 1
              maxconn 100
            defaults
              mode http
              timeout client 30s
            """;
    private static final String HAPROXY_SERVER = """
            frontend t%2$d
              bind :::%1$d v4v6 ssl crt %3$s alpn h2,http/1.1 ca-file %3$s verify optional
              http-request return content-type text/plain lf-string "t%2$d %%[ssl_fc_sni] %%[src] %%[ssl_c_s_dn]\\n"
            """;

    private TlsServers() {}

    /** Starts the servers, and returns the PEM file with their key and certificate. Test clients use the same file. */
    static Path start(Host host) {
        Lab lab = host.lab();
        Path pem = lab.file("tls.pem");
        Run.shell("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lab"
                + " -addext 'subjectAltName=DNS:*.example.com' -keyout - 2>/dev/null >" + pem);
        Path nginx = lab.write(
                "tls-nginx.conf",
                "user root;"
                        + NGINX_CONFIG.formatted(lab.file(""), pem, serverBlocks(NGINX_SERVER, 0, COUNT / 2, pem)));
        host.start("nginx", "-c", nginx.toString(), "-e", "stderr");
        Path haproxy =
                lab.write("tls-haproxy.cfg", HAPROXY_CONFIG + serverBlocks(HAPROXY_SERVER, COUNT / 2, COUNT, pem));
        host.start("haproxy", "-f", haproxy.toString());
        host.awaitListening(IntStream.range(FIRST_PORT, FIRST_PORT + COUNT).toArray());
        return pem;
    }

    private static String serverBlocks(String template, int from, int to, Path pem) {
        return IntStream.range(from, to)
                .mapToObj(number -> template.formatted(FIRST_PORT + number, number, pem))
                .collect(Collectors.joining());
    }
}
