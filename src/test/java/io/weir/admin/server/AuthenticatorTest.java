package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.HttpError;
import io.weir.admin.RefusedCalls;
import io.weir.admin.routes.Route.Access;
import io.weir.model.AdminApi;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests authentication and authorization without an HTTP server. */
class AuthenticatorTest {

    private static final String KEY = "correct-horse";
    private static final String NEIGHBOUR = "198.51.100.7";
    private static final Set<String> OWN = Set.of("192.0.2.1", "2001:db8::1");

    private final RefusedCalls refused = new RefusedCalls();

    private Authenticator callers(Optional<String> key, String... origins) {
        AdminApi settings = new AdminApi(
                true,
                IpAddress.parse("127.0.0.1"),
                8081,
                key,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.of(List.of(origins)));
        return new Authenticator(
                Authenticator.Terms.of(settings),
                address -> address.isLoopback() || OWN.contains(address.toString()),
                refused);
    }

    private static Caller caller(String address, String... headers) {
        Map<String, String> all = new HashMap<>(Map.of("Host", "localhost:8081"));
        for (int i = 0; i < headers.length; i += 2) {
            all.put(headers[i], headers[i + 1]);
        }
        return new Caller(IpAddress.parse(address), name -> Optional.ofNullable(all.get(name)));
    }

    private static String answer(Authenticator callers, Access access, Caller caller) {
        try {
            return callers.admit(access, caller).name();
        } catch (HttpError refusal) {
            return refusal.status() + " " + refusal.view().code();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1, WRITE",
        "127.0.0.53, WRITE",
        "::1, WRITE",
        "192.0.2.1, WRITE",
        "2001:db8::1, WRITE",
        "198.51.100.7, 403 foreign-address",
        "172.17.0.2, 403 foreign-address",
        "2001:db8::2, 403 foreign-address"
    })
    void remote_callers_are_refused_if_no_api_key_is_configured(String address, String answer) {
        for (Access access : Access.values()) {
            assertThat(answer(callers(Optional.empty()), access, caller(address)))
                    .as(access + " by " + address)
                    .isEqualTo(answer);
        }
    }

    @ParameterizedTest
    @CsvSource({"X-Forwarded-For, 127.0.0.1", "Forwarded, for=127.0.0.1", "X-Real-IP, 127.0.0.1"})
    void forwarding_headers_do_not_make_a_remote_caller_local(String header, String value) {
        assertThat(answer(callers(Optional.empty()), Access.READ, caller(NEIGHBOUR, header, value)))
                .isEqualTo("403 foreign-address");
        assertThat(refused.counts()).containsEntry("foreign_address", 1L);
    }

    @Test
    void remote_callers_need_the_configured_key_except_for_liveness_and_readiness() {
        assertThat(answer(callers(Optional.of(KEY)), Access.ANYONE, caller(NEIGHBOUR)))
                .isEqualTo("ANYONE");
        assertThat(answer(callers(Optional.of(KEY)), Access.READ, caller(NEIGHBOUR)))
                .isEqualTo("401 unauthorized");
        assertThat(answer(callers(Optional.of(KEY)), Access.WRITE, caller(NEIGHBOUR, "X-API-Key", KEY)))
                .isEqualTo("WRITE");
    }

    /** Browsers send the header "Origin: null" for requests from a sandboxed page. */
    @ParameterizedTest
    @CsvSource({
        "*, https://evil.example, READ, READ",
        "*, https://evil.example, CLIENTS, 403 foreign-origin",
        "*, https://evil.example, WRITE, 403 foreign-origin",
        "*, null, READ, READ",
        "*, null, WRITE, 403 foreign-origin",
        "*, *, WRITE, 403 foreign-origin",
        "*, http://localhost:8081, WRITE, WRITE",
        "*, http://localhost:3000, WRITE, 403 foreign-origin",
        "https://ops.example, https://ops.example, WRITE, WRITE",
        "https://ops.example, https://evil.example, READ, 403 foreign-origin",
        "https://ops.example, null, READ, 403 foreign-origin"
    })
    void if_no_api_key_is_configured_write_requests_from_unlisted_foreign_origins_are_refused(
            String allowed, String origin, Access access, String answer) {
        assertThat(answer(callers(Optional.empty(), allowed), access, caller("127.0.0.1", "Origin", origin)))
                .isEqualTo(answer);
    }

    @Test
    void a_cors_wildcard_does_not_remove_write_access_from_a_listed_origin() {
        Authenticator callers = callers(Optional.empty(), "*", "https://ops.example");
        assertThat(answer(callers, Access.WRITE, caller("::1", "Origin", "https://ops.example")))
                .isEqualTo("WRITE");
        assertThat(callers.mayChange("https://ops.example")).isTrue();
        assertThat(callers.mayChange("https://evil.example")).isFalse();
        assertThat(callers(Optional.of(KEY), "*").mayChange("https://evil.example"))
                .as("any origin may write if it must send an API key")
                .isTrue();
    }

    @Test
    void too_many_wrong_keys_lock_out_only_the_address_that_sent_them() {
        Authenticator callers = callers(Optional.of(KEY));
        for (int i = 0; i < KeyGuesses.BURST; i++) {
            assertThat(answer(callers, Access.READ, caller(NEIGHBOUR, "X-API-Key", "guess-" + i)))
                    .isEqualTo("401 unauthorized");
        }
        assertThat(answer(callers, Access.READ, caller(NEIGHBOUR, "X-API-Key", KEY)))
                .isEqualTo("429 too-many-wrong-keys");
        assertThat(answer(callers, Access.READ, caller("198.51.100.8", "X-API-Key", KEY)))
                .isEqualTo("WRITE");
        assertThat(refused.counts()).containsEntry("wrong_key", 10L).containsEntry("too_many_wrong_keys", 1L);
    }

    @Test
    void wrong_keys_from_localhost_do_not_lock_out_the_right_key() {
        Authenticator callers = callers(Optional.of(KEY));
        for (int i = 0; i < 100; i++) {
            answer(callers, Access.READ, caller("127.0.0.1", "X-API-Key", "guess-" + i));
        }
        assertThat(answer(callers, Access.WRITE, caller("127.0.0.1", "X-API-Key", KEY)))
                .isEqualTo("WRITE");
    }

    @Test
    void the_error_message_does_not_reveal_the_rejected_api_key() {
        Authenticator callers = callers(Optional.of(KEY));
        assertThatThrownBy(() -> callers.admit(Access.READ, caller(NEIGHBOUR, "X-API-Key", "another-systems-key")))
                .hasMessage("the key is not valid");
    }
}
