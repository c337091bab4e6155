package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.stats.Reason;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests how the HTTP server serves the static files of the dashboard. */
class DashboardFilesTest {

    private static final Path SOURCES = Path.of("src/main/resources/io/weir/admin/server/dashboard");
    private static final Path GENERATED = Path.of("target/generated/resources/io/weir/admin/server/dashboard");

    @Test
    void every_dashboard_file_is_served_with_an_etag_and_needs_no_api_key() throws IOException {
        try (AdminFixture fixture = new AdminFixture(AdminFixture.settings(Optional.of("the-operators-key")));
                Stream<Path> sources = Stream.concat(Files.list(SOURCES), Files.list(GENERATED))) {
            List<String> files =
                    sources.map(file -> file.getFileName().toString()).toList();
            assertThat(files).contains("index.html", "reason-table.js");
            for (String file : files) {
                String path = file.equals("index.html") ? "/" : "/dashboard/" + file;
                HttpResponse<String> response = fixture.get(path);
                assertThat(response.statusCode()).as(path).isEqualTo(200);
                Path source = (Files.exists(SOURCES.resolve(file)) ? SOURCES : GENERATED).resolve(file);
                assertThat(response.body()).as(path).isEqualTo(Files.readString(source));
                assertThat(response.headers().firstValue("Cache-Control")).hasValue("no-cache");
                String etag = response.headers().firstValue("ETag").orElseThrow();
                HttpResponse<String> conditionalResponse = fixture.get(path, "If-None-Match", "\"other\", W/" + etag);
                assertThat(conditionalResponse.statusCode()).as(path).isEqualTo(304);
                assertThat(conditionalResponse.body()).isEmpty();
                assertThat(fixture.get(path, "If-None-Match", "\"other\"").statusCode())
                        .isEqualTo(200);
            }
        }
    }

    @Test
    void the_content_security_policy_allows_only_dashboard_files() {
        try (AdminFixture fixture = new AdminFixture()) {
            HttpResponse<String> page = fixture.get("/");
            assertThat(page.headers().firstValue("Content-Security-Policy").orElseThrow())
                    .contains(
                            "default-src 'none'", "script-src 'self'", "frame-ancestors 'none'", "trusted-types 'none'")
                    .doesNotContain("unsafe");
            assertThat(page.headers().firstValue("X-Content-Type-Options")).hasValue("nosniff");
            assertThat(page.body()).doesNotContain("<script>", "style=", "onclick", "http://", "https://");
        }
    }

    @Test
    void the_dashboard_serves_only_known_files_and_refuses_writes() {
        try (AdminFixture fixture = new AdminFixture()) {
            HttpResponse<String> postResponse = fixture.post("/", "{}");
            assertThat(postResponse.statusCode()).isEqualTo(405);
            assertThat(postResponse.headers().firstValue("Allow")).hasValue("GET, HEAD, OPTIONS");
            HttpResponse<String> head = fixture.send("HEAD", "/", Optional.empty());
            assertThat(head.statusCode()).isEqualTo(200);
            assertThat(head.body()).isEmpty();
            assertThat(DashboardFile.find("/DashboardFile.class")).isEmpty();
            assertThat(fixture.get("/dashboard/none.js").statusCode()).isEqualTo(404);
            assertThat(fixture.get("/dashboard/..%2fDashboardFile.class").statusCode())
                    .isEqualTo(404);
        }
    }

    @Test
    void every_drop_reason_has_a_description() throws IOException {
        String reasonTable = Files.readString(GENERATED.resolve("reason-table.js"));
        assertThat(Arrays.stream(Reason.values())
                        .filter(reason -> reason != Reason.NONE)
                        .map(Reason::text))
                .allSatisfy(reason -> assertThat(reasonTable).contains("\n  " + reason + ": ["));
    }
}
