package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.HttpError;
import io.weir.admin.RefusedCalls;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.server.Authenticator.Caller;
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
    private static final String REMOTE_ADDRESS = "198.51.100.7";
    private static final Set<String> LOCAL_ADDRESSES = Set.of("192.0.2.1", "2001:db8::1");

    private final RefusedCalls refusedCalls = new RefusedCalls();

    private Authenticator authenticator(Optional<String> key, String... origins) {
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
                Authenticator.Policy.of(settings),
                address -> address.isLoopback() || LOCAL_ADDRESSES.contains(address.toString()),
                refusedCalls);
    }

    private static Caller caller(String address, String... headers) {
        Map<String, String> headerMap = new HashMap<>(Map.of("Host", "localhost:8081"));
        for (int i = 0; i < headers.length; i += 2) {
            headerMap.put(headers[i], headers[i + 1]);
        }
        return new Caller(IpAddress.parse(address), name -> Optional.ofNullable(headerMap.get(name)));
    }

    private static String outcome(Authenticator authenticator, Access access, Caller caller) {
        try {
            return authenticator.authorize(access, caller).name();
        } catch (HttpError error) {
            return error.status() + " " + error.view().code();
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
    void remote_callers_are_refused_if_no_api_key_is_configured(String address, String expected) {
        for (Access access : Access.values()) {
            assertThat(outcome(authenticator(Optional.empty()), access, caller(address)))
                    .as(access + " by " + address)
                    .isEqualTo(expected);
        }
    }

    @ParameterizedTest
    @CsvSource({"X-Forwarded-For, 127.0.0.1", "Forwarded, for=127.0.0.1", "X-Real-IP, 127.0.0.1"})
    void forwarding_headers_do_not_make_a_remote_caller_local(String header, String value) {
        assertThat(outcome(authenticator(Optional.empty()), Access.READ, caller(REMOTE_ADDRESS, header, value)))
                .isEqualTo("403 foreign-address");
        assertThat(refusedCalls.counts()).containsEntry("foreign_address", 1L);
    }

    @Test
    void remote_callers_need_the_configured_key_except_for_liveness_and_readiness() {
        assertThat(outcome(authenticator(Optional.of(KEY)), Access.ANYONE, caller(REMOTE_ADDRESS)))
                .isEqualTo("ANYONE");
        assertThat(outcome(authenticator(Optional.of(KEY)), Access.READ, caller(REMOTE_ADDRESS)))
                .isEqualTo("401 unauthorized");
        assertThat(outcome(authenticator(Optional.of(KEY)), Access.WRITE, caller(REMOTE_ADDRESS, "X-API-Key", KEY)))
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
    void only_trusted_origins_may_write_when_there_is_no_api_key(
            String allowedOrigin, String origin, Access access, String expected) {
        assertThat(outcome(
                        authenticator(Optional.empty(), allowedOrigin), access, caller("127.0.0.1", "Origin", origin)))
                .isEqualTo(expected);
    }

    @Test
    void an_explicitly_allowed_cors_origin_may_write() {
        Authenticator authenticator = authenticator(Optional.empty(), "*", "https://ops.example");
        assertThat(outcome(authenticator, Access.WRITE, caller("::1", "Origin", "https://ops.example")))
                .isEqualTo("WRITE");
        assertThat(authenticator.mayChange("https://ops.example")).isTrue();
        assertThat(authenticator.mayChange("https://evil.example")).isFalse();
        assertThat(authenticator(Optional.of(KEY), "*").mayChange("https://evil.example"))
                .as("any origin may write if it must send an API key")
                .isTrue();
    }

    @Test
    void too_many_wrong_keys_lock_out_only_the_address_that_sent_them() {
        Authenticator authenticator = authenticator(Optional.of(KEY));
        for (int i = 0; i < KeyLockout.BURST; i++) {
            assertThat(outcome(authenticator, Access.READ, caller(REMOTE_ADDRESS, "X-API-Key", "guess-" + i)))
                    .isEqualTo("401 unauthorized");
        }
        assertThat(outcome(authenticator, Access.READ, caller(REMOTE_ADDRESS, "X-API-Key", KEY)))
                .isEqualTo("429 too-many-wrong-keys");
        assertThat(outcome(authenticator, Access.READ, caller("198.51.100.8", "X-API-Key", KEY)))
                .isEqualTo("WRITE");
        assertThat(refusedCalls.counts()).containsEntry("wrong_key", 10L).containsEntry("too_many_wrong_keys", 1L);
    }

    @Test
    void wrong_keys_from_localhost_do_not_lock_out_the_right_key() {
        Authenticator authenticator = authenticator(Optional.of(KEY));
        for (int i = 0; i < 100; i++) {
            outcome(authenticator, Access.READ, caller("127.0.0.1", "X-API-Key", "guess-" + i));
        }
        assertThat(outcome(authenticator, Access.WRITE, caller("127.0.0.1", "X-API-Key", KEY)))
                .isEqualTo("WRITE");
    }

    @Test
    void the_error_message_does_not_reveal_the_rejected_api_key() {
        Authenticator authenticator = authenticator(Optional.of(KEY));
        assertThatThrownBy(() -> authenticator.authorize(
                        Access.READ, caller(REMOTE_ADDRESS, "X-API-Key", "another-systems-key")))
                .hasMessage("the key is not valid");
    }
}
