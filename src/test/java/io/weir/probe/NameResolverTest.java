package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import io.weir.probe.NameResolver.Result;
import java.util.List;
import org.junit.jupiter.api.Test;

class NameResolverTest {

    private static Result resultOf(String... addresses) {
        return NameResolver.of(List.of(addresses).stream().map(IpAddress::parse).toList(), "none");
    }

    @Test
    void unusable_addresses_are_refused_with_a_reason_and_the_others_are_kept() {
        Result result = resultOf("fe80::2", "2001:db8::1", "ff02::1", "2001:db8::1");
        assertThat(result.addresses()).containsExactly(IpAddress.parse("2001:db8::1"));
        assertThat(result.refused())
                .containsExactlyInAnyOrder(
                        "fe80::2: a link-local address needs an interface, which DNS cannot provide:"
                                + " write the target as :ip \"fe80::2%INTERFACE\"",
                        "ff02::1: this is not a host address");
    }

    @Test
    void a_name_with_only_unusable_addresses_resolves_to_nothing() {
        assertThat(resultOf("fe80::2").addresses()).isEmpty();
        assertThat(resultOf("fe80::2").hasFailed()).isFalse();
        assertThat(resultOf("fe80::2").refused())
                .singleElement()
                .asString()
                .startsWith("fe80::2: a link-local address");
        assertThat(resultOf()).isEqualTo(Result.notFound("none"));
    }
}
